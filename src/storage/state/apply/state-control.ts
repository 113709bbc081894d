/**
 * Words in shared memory between the main loop and the state thread.
 *
 * The main loop publishes `committed` (a position of the ring) and reads back how far the state is.
 * Words that different threads write lie a cache line apart. As in the ring, a wake-up costs a
 * system call only when a thread sleeps.
 *
 * The state thread stores the applied index before the applied position; a reader that loads them
 * in reverse order gets an index that covers everything before the position.
 */
const words = {
  committed: 0,
  wake: 16,
  sleeping: 32,
  applied: 48,
  signal: 64,
  syncWanted: 80,
  purgeWanted: 81,
  durableWanted: 82,
  syncDone: 96,
  stop: 112,
  failed: 128,
  pruned: 129,
  stalled: 130,
  purgeDone: 131,
} as const;
const longs = { appliedIndex: 72, syncedIndex: 80 } as const;
const controlBytes = 88 * 8;

export class StateControl {
  readonly buffer: SharedArrayBuffer;
  /**
   * For waiting on `signalWord`, which changes whenever the state thread publishes progress or a
   * failure.
   */
  readonly words: Int32Array;
  readonly #longs: BigInt64Array;
  readonly signalWord: number = words.signal;

  constructor(buffer: SharedArrayBuffer = new SharedArrayBuffer(controlBytes)) {
    this.buffer = buffer;
    this.words = new Int32Array(buffer);
    this.#longs = new BigInt64Array(buffer);
  }

  /** Sets the starting point of both sides; call it before the state thread starts. */
  reset(position: number, appliedIndex: number): void {
    Atomics.store(this.words, words.committed, position | 0);
    Atomics.store(this.words, words.applied, position | 0);
    Atomics.store(this.#longs, longs.appliedIndex, BigInt(appliedIndex));
    Atomics.store(this.#longs, longs.syncedIndex, BigInt(appliedIndex));
  }

  // The main loop's side.

  /** Everything before this position of the ring is committed and may be applied; then `wake`. */
  publishCommitted(position: number): void {
    Atomics.store(this.words, words.committed, position | 0);
  }

  /** Asks for everything committed so far to be applied, and perhaps durable; see `syncDone`. */
  requestSync(isDurable = true): number {
    if (isDurable) Atomics.store(this.words, words.durableWanted, this.#syncWanted + 1);
    const wanted = Atomics.add(this.words, words.syncWanted, 1) + 1;
    this.wake();
    return wanted | 0;
  }

  /** The number of the last request that is done; `syncedIndex` is the durable index. */
  get syncDone(): number {
    return Atomics.load(this.words, words.syncDone);
  }

  /** Asks for a pass that removes the stale entries of the expiry list; see `purgeDone`. */
  requestPurge(): number {
    return (Atomics.add(this.words, words.purgeWanted, 1) + 1) | 0;
  }

  /** The number of the last request before the start of the last complete pass. */
  get purgeDone(): number {
    return Atomics.load(this.words, words.purgeDone);
  }

  /** Ends the state thread once all committed records are applied. */
  requestStop(): void {
    Atomics.store(this.words, words.stop, 1);
    this.wake();
  }

  /** Wakes the state thread; also called after a snapshot is closed, to prune its history. */
  wake(): void {
    if (Atomics.load(this.words, words.sleeping) === 0) return;
    Atomics.add(this.words, words.wake, 1);
    Atomics.notify(this.words, words.wake);
  }

  /** Call before restarting the state thread. */
  clearFailure(): void {
    Atomics.store(this.words, words.failed, 0);
  }

  get signal(): number {
    return Atomics.load(this.words, words.signal);
  }

  get appliedPosition(): number {
    return Atomics.load(this.words, words.applied) >>> 0;
  }

  /** Load it after `appliedPosition`. */
  get appliedIndex(): number {
    return Number(Atomics.load(this.#longs, longs.appliedIndex));
  }

  get syncedIndex(): number {
    return Number(Atomics.load(this.#longs, longs.syncedIndex));
  }

  /** The count of released snapshots at the start of the last complete pass of pruning. */
  get pruned(): number {
    return Atomics.load(this.words, words.pruned);
  }

  get failed(): boolean {
    return Atomics.load(this.words, words.failed) !== 0;
  }

  /** Called by the state thread, or by the main loop when it finds damage, to end that thread. */
  publishFailure(): void {
    Atomics.store(this.words, words.failed, 1);
    this.#report();
  }

  /** Whether a batch has been waiting for disk space. */
  get stalled(): boolean {
    return Atomics.load(this.words, words.stalled) !== 0;
  }

  // The state thread's side.

  publishStalled(isStalled: boolean): void {
    const word = Number(isStalled);
    if (Atomics.exchange(this.words, words.stalled, word) !== word) this.#report();
  }

  get committedPosition(): number {
    return Atomics.load(this.words, words.committed) >>> 0;
  }

  get syncWanted(): number {
    return this.#syncWanted;
  }

  get #syncWanted(): number {
    return Atomics.load(this.words, words.syncWanted);
  }

  /** Whether a request that is not done asks for durability. Load it after `syncWanted`. */
  get isDurableWanted(): boolean {
    return ((Atomics.load(this.words, words.durableWanted) - this.syncDone) | 0) > 0;
  }

  get purgeWanted(): number {
    return Atomics.load(this.words, words.purgeWanted);
  }

  get stopWanted(): boolean {
    return Atomics.load(this.words, words.stop) !== 0;
  }

  publishApplied(position: number, index: number): void {
    Atomics.store(this.#longs, longs.appliedIndex, BigInt(index));
    Atomics.store(this.words, words.applied, position | 0);
    this.#report();
  }

  publishPruned(released: number): void {
    Atomics.store(this.words, words.pruned, released);
  }

  publishPurged(request: number): void {
    Atomics.store(this.words, words.purgeDone, request);
  }

  publishSynced(index: number): void {
    Atomics.store(this.#longs, longs.syncedIndex, BigInt(index));
  }

  publishDone(request: number): void {
    Atomics.store(this.words, words.syncDone, request);
    this.#report();
  }

  /**
   * Waits until woken, unless there is work already (checked after announcing the sleep). The
   * thread's event loop keeps running meanwhile.
   */
  async sleep(hasWork: () => boolean): Promise<void> {
    const before = Atomics.load(this.words, words.wake);
    Atomics.store(this.words, words.sleeping, 1);
    if (!hasWork()) {
      const waiting = Atomics.waitAsync(this.words, words.wake, before);
      if (waiting.async) await waiting.value;
    }
    Atomics.store(this.words, words.sleeping, 0);
  }

  #report(): void {
    Atomics.add(this.words, words.signal, 1);
    Atomics.notify(this.words, words.signal);
  }
}
