/**
 * Decompression of one Snappy block, as tables, large values and the log's history store it.
 *
 *   varint length, then elements; the low two bits of an element's first byte give its type:
 *   00 literal   length - 1 in the upper six bits, or 60..63: in the 1..4 bytes that follow
 *   01 copy      length - 4 in bits 2..4, offset in bits 5..7 (high) and the next byte
 *   10 copy      length - 1 in the upper six bits, offset in the next two bytes
 *   11 copy      length - 1 in the upper six bits, offset in the next four bytes
 */
import { type ByteReader, tryRead } from '../base/index.ts';
import type { Kernel } from './kernel.ts';

/** False unless the block is sound and fills `target` exactly. */
export function decompressInto(kernel: Kernel, block: Uint8Array, target: Uint8Array): boolean {
  if (kernel.snappy !== undefined) return kernel.snappy.decompress(block, target);
  return (
    tryRead(block, (reader) => reader.varint() === target.length && fill(reader, target)) === true
  );
}

/** The decompressed bytes, or null when the input is malformed or gives more than `most` bytes. */
export function snappyDecompress(
  kernel: Kernel,
  input: Uint8Array,
  most: number,
): Uint8Array | null {
  const length = tryRead(input, (reader) => reader.varint());
  if (length === undefined || length > most) return null;
  const output = new Uint8Array(length);
  return decompressInto(kernel, input, output) ? output : null;
}

function fill(reader: ByteReader, output: Uint8Array): boolean {
  const { length } = output;
  let filled = 0;
  while (reader.left > 0) {
    const tag = reader.u8();
    if ((tag & 3) === 0) {
      const short = tag >>> 2;
      const count = (short < 60 ? short : littleEndian(reader.take(short - 59))) + 1;
      if (filled + count > length) return false;
      output.set(reader.take(count), filled);
      filled += count;
      continue;
    }
    const count = (tag & 3) === 1 ? ((tag >>> 2) & 7) + 4 : (tag >>> 2) + 1;
    const offset =
      (tag & 3) === 1
        ? ((tag >>> 5) << 8) | reader.u8()
        : littleEndian(reader.take((tag & 3) === 2 ? 2 : 4));
    if (offset === 0 || offset > filled || filled + count > length) return false;
    // Byte by byte: a copy may overlap its own output, which repeats a pattern.
    for (let i = 0; i < count; i++, filled++) output[filled] = output[filled - offset] as number;
  }
  return filled === length;
}

function littleEndian(bytes: Uint8Array): number {
  let value = 0;
  for (let i = bytes.length - 1; i >= 0; i--) value = value * 256 + (bytes[i] as number);
  return value;
}
