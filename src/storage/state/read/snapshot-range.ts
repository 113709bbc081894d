/**
 * A range of stored keys at a snapshot of LevelDB. The event loop reads it as long as memory can
 * answer, and a thread reads the rest.
 */
import { keyAfter } from '../../../runtime/base/index.ts';
import type { KeyValueIterator, KeyValueSnapshot } from '../kv/key-value-store.ts';
import type { SliceSource } from '../kv/loop-reader.ts';
import { lastKeyOf, nextPacked } from '../kv/packed-entries.ts';
import { costOfValue, type LoopBudget } from './loop-budget.ts';
import type { RangeSlices } from './range-slices.ts';

export class SnapshotRange {
  readonly #snapshot: KeyValueSnapshot;
  readonly #slices: RangeSlices;
  readonly #budget: LoopBudget;
  #iterator: KeyValueIterator | null = null;

  constructor(snapshot: KeyValueSnapshot, slices: RangeSlices, budget: LoopBudget) {
    this.#snapshot = snapshot;
    this.#slices = slices;
    this.#budget = budget;
  }

  get isDone(): boolean {
    return this.#slices.isDone;
  }

  /** Null if a thread must read. */
  onLoop<T>(read: (slices: RangeSlices, source: SliceSource) => T | null): T | null {
    const source = this.#snapshot.slices;
    return source === undefined || this.#iterator !== null ? null : read(this.#slices, source);
  }

  /** Packed entries; none only at the end. Later reads stay with the thread. */
  async inThread(count: number): Promise<Buffer> {
    this.#iterator ??= this.#snapshot.iterate(this.#slices.rest);
    const packed = await nextPacked(this.#iterator, count);
    this.#slices.isDone = packed.length === 0;
    // The loop decodes the entries, and a store in memory answers without a turn of the loop.
    // Readers that resumed from threads outside the groups would overdraw the budget again.
    this.#budget.charge(costOfValue(packed));
    if (this.#budget.turn !== null) await this.#budget.pause();
    return packed;
  }

  /** Like `inThread`, but lets the event loop try again, which counts many times as fast. */
  async onceInThread(count: number): Promise<Buffer> {
    const packed = await this.inThread(count);
    if (this.isDone || this.#snapshot.slices === undefined || this.#slices.rest.reverse)
      return packed;
    this.#slices.next = keyAfter(lastKeyOf(packed));
    await this.close();
    return packed;
  }

  async close(): Promise<void> {
    const iterator = this.#iterator;
    this.#iterator = null;
    await iterator?.close();
  }
}
