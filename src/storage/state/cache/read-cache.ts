/** The caches of recent reads, in one budget: an eighth for short ranges, the rest for values. */
import { limits } from '../../../runtime/config/index.js';
import { RangeCache } from './range-cache.js';
import { type CacheMeter, RecordCache } from './record-cache.js';

/** A small cache gives ranges up to half of its budget, so that several full pages fit. */
const rangeBytesMin = 16 * limits.rangePageBytes;

export interface ReadCacheMeter {
  readonly values: CacheMeter;
  readonly ranges: CacheMeter;
}

export class ReadCache {
  readonly values: RecordCache;
  readonly ranges: RangeCache;

  constructor(bytesMax: number, meter?: ReadCacheMeter) {
    const forRanges = rangeBytesOf(bytesMax);
    this.values = new RecordCache(bytesMax - forRanges, meter?.values);
    this.ranges = new RangeCache(forRanges, meter?.ranges);
  }

  get bytes(): number {
    return this.values.bytes + this.ranges.bytes;
  }

  resize(bytesMax: number): void {
    const forRanges = rangeBytesOf(bytesMax);
    this.values.resize(bytesMax - forRanges);
    this.ranges.resize(forRanges);
  }

  /** Called when an operation leaves the pending index; it is then the newest on its key. */
  replaced(hash: number, operations: Uint8Array, offset: number, version: number): void {
    this.values.replaced(hash, operations, offset, version);
    this.ranges.replaced(operations, offset, version);
  }

  /** Disables caching until `resume`, for as long as writes bypass the pending index. */
  pause(): void {
    this.values.pause();
    this.ranges.pause();
  }

  resume(): void {
    this.values.resume();
    this.ranges.resume();
  }
}

function rangeBytesOf(bytesMax: number): number {
  return Math.max(bytesMax / 8, Math.min(bytesMax / 2, rangeBytesMin));
}
