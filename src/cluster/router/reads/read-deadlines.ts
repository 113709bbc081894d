/**
 * Deadlines for the latches of a router's reads. Later writes wait for a read until it has its
 * version (store/writes/ordered-writes.ts), but a lost shard must not stop the writes to other
 * shards. So a read's latch expires after `limits.readOrderMs`; in a read of several shards, also
 * when one has been silent for longer than an election. A read that a write overtakes fails.
 */

import type { KeyRange } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { RunDeadline, type TimerHandle, type Timers } from '../../../runtime/io/index.ts';
import type { Latch, OrderedWrites } from '../../../store/writes/index.ts';
import { cutOvertaken } from './cut-errors.ts';
import type { SilentShards } from './silent-shards.ts';

/** The shards are probed after this many milliseconds. */
const lateMs = 250;

export interface ReadDeadlinesDeps {
  readonly timers: Timers;
  readonly silent: Pick<SilentShards, 'areElsewhere'>;
  readonly order: OrderedWrites;
  /** False at a node, whose callers send independent calls. */
  readonly latchesReads: boolean;
}

export class ReadDeadlines {
  readonly #deps: ReadDeadlinesDeps;
  /** The latch of a cut has expired, and no cut was taken since: the next expire after `lateMs`. */
  #isFailing = false;

  constructor(deps: ReadDeadlinesDeps) {
    this.#deps = deps;
  }

  /** The returned function returns true once a write was called that the read must not show. */
  trackWrites(): () => boolean {
    const { order, latchesReads } = this.#deps;
    return latchesReads ? order.trackWrites() : () => false;
  }

  /** Latches each key on its own, because only the keys of healthy shards expire early. */
  async forKeys<T>(keys: readonly Uint8Array[], isOfShards: boolean, read: Promise<T>): Promise<T> {
    const { order, latchesReads } = this.#deps;
    if (!latchesReads) return read;
    const deadline = isOfShards ? this.#deadlineAcrossShards : this.#deadlineInShard;
    const latches = keys.map((key) => order.latchRead([key], deadline));
    try {
      const values = await read;
      if (latches.some(({ isOvertaken }) => isOvertaken)) throw cutOvertaken();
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
    const latch = this.#deps.order.latchRead(range);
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
  readonly #deadlineInShard = (latch: Latch): TimerHandle => {
    return new RunDeadline(this.#deps.timers, limits.readOrderMs, () => latch.expire());
  };

  readonly #deadlineAcrossShards = (latch: Latch): TimerHandle => {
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
