/**
 * Decompression of one Snappy block, as LevelDB stores its index blocks and Themis large values.
 *
 *   varint length, then elements; the low two bits of an element's first byte give its type:
 *   00 literal   length - 1 in the upper six bits, or 60..63: in the 1..4 bytes that follow
 *   01 copy      length - 4 in bits 2..4, offset in bits 5..7 (high) and the next byte
 *   10 copy      length - 1 in the upper six bits, offset in the next two bytes
 *   11 copy      length - 1 in the upper six bits, offset in the next four bytes
 */
import { type ByteReader, tryRead } from '../../runtime/base/index.js';

/** The decompressed bytes, or null when the input is malformed or gives more than `most` bytes. */
export function snappyDecompress(input: Uint8Array, most: number): Uint8Array | null {
  return tryRead(input, (reader) => decompress(reader, most)) ?? null;
}

function decompress(reader: ByteReader, most: number): Uint8Array | null {
  const length = reader.varint();
  if (length > most) return null;
  const output = new Uint8Array(length);
  let filled = 0;
  while (reader.left > 0) {
    const tag = reader.u8();
    if ((tag & 3) === 0) {
      const short = tag >>> 2;
      const count = (short < 60 ? short : littleEndian(reader.take(short - 59))) + 1;
      if (filled + count > length) return null;
      output.set(reader.take(count), filled);
      filled += count;
      continue;
    }
    const count = (tag & 3) === 1 ? ((tag >>> 2) & 7) + 4 : (tag >>> 2) + 1;
    const offset =
      (tag & 3) === 1
        ? ((tag >>> 5) << 8) | reader.u8()
        : littleEndian(reader.take((tag & 3) === 2 ? 2 : 4));
    if (offset === 0 || offset > filled || filled + count > length) return null;
    // Byte by byte: a copy may overlap its own output, which repeats a pattern.
    for (let i = 0; i < count; i++, filled++) output[filled] = output[filled - offset] as number;
  }
  return filled !== length ? null : output;
}

function littleEndian(bytes: Uint8Array): number {
  let value = 0;
  for (let i = bytes.length - 1; i >= 0; i--) value = value * 256 + (bytes[i] as number);
  return value;
}
