/** LevelDB's log format, written byte by byte. */
import { tableKernel } from '../wal/table-kernel.ts';

export const blockBytes = 32_768;

export function mask(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}

export function fragment(type: number, data: Uint8Array): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(6), Buffer.of(type), data]);
  bytes.writeUInt32LE(mask(tableKernel.crc32c(bytes, 6, bytes.length - 6, 0)), 0);
  bytes.writeUInt16LE(data.length, 4);
  return bytes;
}

/** A log of these records, fragmented and padded as LevelDB's writer does. */
export function logOf(records: readonly Uint8Array[]): Buffer {
  const parts: Buffer[] = [];
  let length = 0;
  const put = (part: Buffer) => {
    parts.push(part);
    length += part.length;
  };
  for (const record of records) {
    let rest = record;
    let isFirst = true;
    do {
      const left = blockBytes - (length % blockBytes);
      if (left < 7) {
        put(Buffer.alloc(left));
        continue;
      }
      const data = rest.subarray(0, left - 7);
      rest = rest.subarray(data.length);
      const isLast = rest.length === 0;
      put(fragment(isFirst ? (isLast ? 1 : 2) : isLast ? 4 : 3, data));
      isFirst = false;
    } while (rest.length > 0 || isFirst);
  }
  return Buffer.concat(parts);
}
