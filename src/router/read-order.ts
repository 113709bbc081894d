/**
 * Keeps a caller's later writes out of a read that has no moment yet. They wait for it, but for
 * `limits.readOrderMs` at most, and much less while cuts take that long: a lost shard must not stop
 * the writes to others. A cut that they have overtaken is refused.
 */
import { limits } from '../config/index.js';
import { RunDeadline, type Timers } from '../io/index.js';
import type { KeyRange } from '../state/index.js';
import type { Attempt, TransactionWork } from '../transaction/index.js';
import { cutOvertaken } from './cut-errors.js';

type Keys = KeyRange | readonly Uint8Array[];

/** How long writes wait for a cut after one that took too long, in milliseconds. */
const failingMs = 250;

export interface ReadOrderDeps {
  readonly timers: Timers;
  /** Holds back later writes until its result is called. Null where callers have no order. */
  readonly holdWrites: ((keys: Keys) => () => void) | null;
}

export class ReadOrder {
  /** Writes that were called; the owner counts them. */
  writes = 0;
  readonly #deps: ReadOrderDeps;
  /** Each resolves when a read stops holding back writes. */
  readonly #holding = new Set<Promise<void>>();
  #isFailing = false;

  constructor(deps: ReadOrderDeps) {
    this.#deps = deps;
  }

  /** The result tells whether a write was called since. */
  watch(): () => boolean {
    const { writes } = this;
    return () => this.#deps.holdWrites !== null && writes !== this.writes;
  }

  /** The same transaction, which commits after the reads that were called before it. */
  afterReads<T>(work: TransactionWork<T>): TransactionWork<T> {
    const reads = this.#holding.size === 0 ? null : Promise.all(this.#holding);
    const commit = (attempt: Attempt): Promise<void> => {
      this.writes++;
      return work.commit(attempt);
    };
    if (reads === null) return { ...work, commit };
    return { ...work, commit: (attempt) => reads.then(() => commit(attempt)) };
  }

  /**
   * Call the result when the cut is taken, or has failed. For one that was taken it throws
   * THEMIS_UNAVAILABLE if writes have overtaken it.
   */
  forCut(range: KeyRange): (isTaken: boolean) => void {
    const wasWritten = this.watch();
    let hasExpired = false;
    const release = this.forRead(range, this.#isFailing ? failingMs : limits.readOrderMs, () => {
      this.#isFailing = true;
      hasExpired = true;
    });
    return (isTaken) => {
      release();
      if (!isTaken) return;
      this.#isFailing = false;
      if (hasExpired && wasWritten()) throw cutOvertaken();
    };
  }

  /** Holds back writes until the result is called, or for `limitMs`. */
  forRead(keys: Keys, limitMs: number = limits.readOrderMs, expired?: () => void): () => void {
    const { timers, holdWrites } = this.#deps;
    if (holdWrites === null) return () => undefined;
    const release = this.#hold(holdWrites(keys));
    const deadline = new RunDeadline(timers, limitMs, () => {
      expired?.();
      release();
    });
    return () => {
      deadline.cancel();
      release();
    };
  }

  #hold(releaseWrites: () => void): () => void {
    let resolve: () => void = () => undefined;
    const released = new Promise<void>((done) => {
      resolve = done;
    });
    this.#holding.add(released);
    return () => {
      this.#holding.delete(released);
      releaseWrites();
      resolve();
    };
  }
}
