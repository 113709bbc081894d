/**
 * Latches the keys of a read until it has its version, so that it shows no later write of the same
 * caller. A lost shard must not stop the writes to other shards, so the latch expires: after
 * `limits.readOrderMs`, or when a shard has been silent for longer than an election. A read of
 * several shards fails if a write has then overtaken it.
 */

import type { Attempt, TransactionWork } from '../../protocols/transaction/index.js';
import type { KeyRange } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { RunDeadline, type TimerHandle, type Timers } from '../../runtime/io/index.js';
import { keysOf, type Latch, type OrderedWrites } from '../../store/writes/index.js';
import { cutOvertaken } from './cut-errors.js';
import type { SilentShards } from './silent-shards.js';

/** The shards are probed after this many milliseconds. */
const lateMs = 250;

export interface ReadOrderDeps {
  readonly timers: Timers;
  readonly silent: Pick<SilentShards, 'areElsewhere'>;
  readonly order: OrderedWrites;
  /** False at a node, whose callers send independent calls. */
  readonly latchesReads: boolean;
}

export class ReadOrder {
  readonly #deps: ReadOrderDeps;
  /** The latch of a cut has expired, and no cut was taken since: the next expire after `lateMs`. */
  #isFailing = false;

  constructor(deps: ReadOrderDeps) {
    this.#deps = deps;
  }

  /** The returned function tells whether a write was called since. */
  trackWrites(): () => boolean {
    const { order, latchesReads } = this.#deps;
    const { writesCalled } = order;
    return () => latchesReads && writesCalled !== order.writesCalled;
  }

  /** Makes a transaction commit after the reads that were called before it, and after watches. */
  afterReads<T>(work: TransactionWork<T>): TransactionWork<T> {
    const { order } = this.#deps;
    const { latches } = order;
    const before = latches.nextNumber;
    const commit = (attempt: Attempt): Promise<void> => {
      order.writesCalled++;
      if (latches.writeBlockers === 0) return work.commit(attempt);
      const keys = keysOf(attempt.operations);
      const reads = latches.whenReleased('read', keys, before);
      const watches = latches.whenReleased('watch', keys);
      if (reads === null && watches === null) return work.commit(attempt);
      return Promise.all([reads, watches]).then(() => work.commit(attempt));
    };
    return { ...work, commit };
  }

  /** Latches each key on its own, because only the keys of healthy shards expire early. */
  async forKeys<T>(keys: readonly Uint8Array[], isOfShards: boolean, read: Promise<T>): Promise<T> {
    const { order, latchesReads } = this.#deps;
    if (!latchesReads) return read;
    const latches = keys.map((key) => order.latches.acquire('read', [key], this.#keyDeadline));
    try {
      const values = await read;
      if (isOfShards && latches.some(({ isOvertaken }) => isOvertaken)) throw cutOvertaken();
      return values;
    } finally {
      for (const latch of latches) latch.release();
    }
  }

  /**
   * Call the returned function when the cut is taken, or has failed. It throws THEMIS_UNAVAILABLE
   * for a cut that was taken after a write had overtaken it.
   */
  forCut(range: KeyRange): (isTaken: boolean) => void {
    if (!this.#deps.latchesReads) return () => undefined;
    const latch = this.#deps.order.latches.acquire('read', range);
    const deadline = this.#deadline(range, this.#isFailing ? lateMs : limits.readOrderMs, () => {
      if (latch.expire()) this.#isFailing = true;
    });
    return (isTaken) => {
      const { isOvertaken } = latch;
      deadline.cancel();
      latch.release();
      if (!isTaken) return;
      this.#isFailing = false;
      if (isOvertaken) throw cutOvertaken();
    };
  }

  /** Few reads of keys meet a write, so their deadline starts with the first write that waits. */
  readonly #keyDeadline = (latch: Latch): TimerHandle => {
    const keys = latch.scope as readonly Uint8Array[];
    return this.#deadline(keys, limits.readOrderMs, () => latch.expire());
  };

  /** Calls `expire` after `limitMs`, or when another shard is lost; perhaps also after `cancel`. */
  #deadline(
    scope: KeyRange | readonly Uint8Array[],
    limitMs: number,
    expire: () => void,
  ): TimerHandle {
    const { timers, silent } = this.#deps;
    let timer: TimerHandle = timers.after(lateMs, async () => {
      if (limitMs <= lateMs) return expire();
      timer = new RunDeadline(timers, limitMs - lateMs, expire);
      if (await silent.areElsewhere(scope)) expire();
    });
    return { cancel: () => timer.cancel() };
  }
}
