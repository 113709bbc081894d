/** The caches of recent reads, in one budget: half for values, half for short ranges. */
import { RangeCache } from './range-cache.js';
import { type CacheMeter, RecordCache } from './record-cache.js';

export interface ReadCacheMeter {
  readonly values: CacheMeter;
  readonly ranges: CacheMeter;
}

export class ReadCache {
  readonly values: RecordCache;
  readonly ranges: RangeCache;

  constructor(bytesMax: number, meter?: ReadCacheMeter) {
    this.values = new RecordCache(bytesMax / 2, meter?.values);
    this.ranges = new RangeCache(bytesMax / 2, meter?.ranges);
  }

  get bytes(): number {
    return this.values.bytes + this.ranges.bytes;
  }

  /** An operation leaves the pending index: from now on it is the newest on its key. */
  replaced(hash: number, operations: Uint8Array, offset: number, version: number): void {
    this.values.replaced(hash, operations, offset, version);
    this.ranges.replaced(operations, offset, version);
  }

  /** Writes do not go through the pending index from now on: nothing is kept until `resume`. */
  pause(): void {
    this.values.pause();
    this.ranges.pause();
  }

  resume(): void {
    this.values.resume();
    this.ranges.resume();
  }
}
