/**
 * The caches of one state, in one budget. With the addon, most of it holds the blocks of tables.
 * Hot keys may be scattered over far more blocks than fit, so a part holds single values.
 * Large values take up to a quarter, as they need it.
 */
import { assert, KiB, MiB } from '../../../runtime/base/index.ts';
import type { CacheCalls } from '../../../runtime/kernel/index.ts';
import type { LoopReader } from '../kv/loop-reader.ts';
import { KeyGaps } from './key-gaps.ts';
import { LargeValueCache } from './large-value-cache.ts';
import { type CacheMeter, RecordCache } from './record-cache.ts';

/** Beside blocks, values get an eighth; of a small budget, up to half. */
const valueBytesMin = 32 * MiB;
/** Blocks leave room for the values that are added before they are next evicted. */
const valueGrowthBytes = 128 * KiB;

export interface ReadCacheMeter {
  readonly values: CacheMeter;
  /** Counts slices of ranges. A hit needed no block that was not cached. */
  readonly ranges: CacheMeter;
}

export class ReadCache {
  readonly values: RecordCache;
  readonly large = new LargeValueCache(() => this.resize(this.#bytesMax));
  readonly gaps = new KeyGaps();
  readonly rangeMeter: CacheMeter | undefined;
  #bytesMax: number;
  #valueBytesMax: number;
  #largeBytesMax = 0;
  #blocks: LoopReader | undefined;

  constructor(bytesMax: number, meter?: ReadCacheMeter, calls?: CacheCalls) {
    this.#bytesMax = bytesMax;
    this.#valueBytesMax = bytesMax;
    this.values = new RecordCache(bytesMax, meter?.values, calls);
    this.rangeMeter = meter?.ranges;
  }

  get bytes(): number {
    return this.values.bytes + this.large.bytes + (this.#blocks?.cachedBytes ?? 0);
  }

  /** Blocks also get the part that values do not use. */
  get blockBytesMax(): number {
    const valueBytes = Math.min(this.#valueBytesMax, this.values.bytes + valueGrowthBytes);
    return this.#bytesMax - this.#largeBytesMax - valueBytes;
  }

  /** Gives the room for blocks to this reader. A rebuilt state has another one. */
  useBlocksOf(reader: LoopReader | undefined): void {
    const former = this.#blocks;
    if (reader === former) return;
    if (former !== undefined) {
      former.room = { blockBytesMax: 0 };
      former.reset();
    }
    if (reader !== undefined) reader.room = this;
    this.#blocks = reader;
    this.gaps.clear();
    this.resize(this.#bytesMax);
  }

  resize(bytesMax: number): void {
    const blocks = this.#blocks;
    const besideBlocks = Math.max(bytesMax / 8, Math.min(bytesMax / 2, valueBytesMin));
    this.#bytesMax = bytesMax;
    this.#largeBytesMax = Math.min(Math.floor(bytesMax / 4), this.large.wantedBytes);
    this.#valueBytesMax = blocks === undefined ? bytesMax - this.#largeBytesMax : besideBlocks;
    this.large.resize(this.#largeBytesMax);
    this.values.resize(this.#valueBytesMax);
    if (blocks !== undefined && blocks.cachedBytes > this.blockBytesMax) blocks.reset();
  }

  /** Call it while writes bypass the pending index. Blocks stay, since no write changes one. */
  pause(): void {
    this.values.pause();
    this.gaps.clear();
  }

  checkInvariants(): void {
    this.gaps.checkInvariants();
    assert(this.values.bytes <= this.#valueBytesMax, 'cached values stay within their budget');
    assert(!this.values.isPaused || this.values.bytes === 0, 'a paused cache is empty');
  }

  resume(): void {
    this.values.resume();
  }
}
