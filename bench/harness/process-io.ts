/** The I/O of this process with all its threads, as Linux counts it. */
import fs from 'node:fs';

const file = '/proc/self/io';

/** Totals since the start of the process; NaN where the system does not report them. */
export interface ProcessIo {
  /** Returned by read calls, from the system's cache or not. Mapped files do not count. */
  readonly readBytes: number;
  /** Sent to the disk, or left for it in the system's cache. */
  readonly writtenBytes: number;
}

export function processIo(): ProcessIo {
  const text = fs.existsSync(file) ? fs.readFileSync(file, 'latin1') : '';
  return {
    readBytes: Number(/^rchar: (\d+)$/m.exec(text)?.[1]),
    writtenBytes: Number(/^write_bytes: (\d+)$/m.exec(text)?.[1]),
  };
}
