/**
 * Keeps a caller's later writes out of a read that has no moment yet. They wait for it, but for
 * `limits.readOrderMs` at most, and only until a shard has been silent for longer than an election:
 * it must not stop the writes to others. A read of several shards that they have overtaken is
 * refused.
 *
 * A cut holds back writes from its call on. Reads of keys are many, and few meet a write: they are
 * only noted, and the first write of such a key holds itself back.
 */

import {
  type Attempt,
  isInRange,
  keyOf,
  nameOf,
  type TransactionWork,
} from '../../protocols/transaction/index.js';
import { limits } from '../../runtime/config/index.js';
import { RunDeadline, type Timers } from '../../runtime/io/index.js';
import type { KeyRange } from '../../storage/state/index.js';
import { cutOvertaken } from './cut-errors.js';
import { KeyReads, type ReadsOfKey } from './key-reads.js';
import type { SilentShards } from './silent-shards.js';

type Keys = KeyRange | readonly Uint8Array[];

/**
 * Milliseconds after which a read is late: the shards are probed then, and writes pass a cut that
 * follows one that they have passed.
 */
const lateMs = 250;

export interface ReadOrderDeps {
  readonly timers: Timers;
  readonly silent: Pick<SilentShards, 'areElsewhere'>;
  /** Holds back later writes until its result is called. Null where callers have no order. */
  readonly holdWrites: ((keys: Keys) => () => void) | null;
}

interface Hold {
  readonly keys: Keys;
  /** Whether a transaction that writes these keys has to wait. */
  readonly concerns: (written: readonly Uint8Array[]) => boolean;
  /** The count of transactions when its first read was called. */
  readonly since: number;
  readonly limitMs: number;
  readonly expired: () => void;
}

export class ReadOrder {
  readonly #deps: ReadOrderDeps;
  readonly #reads = new KeyReads();
  /** Each resolves when its hold has ended. */
  readonly #holding = new Map<Hold, Promise<void>>();
  /** The ranges of cuts that have no moment yet, and none of whose keys was written since. */
  readonly #unwritten = new Set<{ readonly range: KeyRange }>();
  #writes = 0;
  #transactions = 0;
  #isFailing = false;

  constructor(deps: ReadOrderDeps) {
    this.#deps = deps;
  }

  /** Call it before a write of these keys is queued. */
  write(keys: Keys): void {
    this.#writes++;
    if (this.#unwritten.size > 0) this.#noteWritten(keys);
    if (!this.#reads.isEmpty) this.#holdFor(this.#reads.of(keys));
  }

  /** The result tells whether a write was called since. */
  watch(): () => boolean {
    const writes = this.#writes;
    return () => this.#deps.holdWrites !== null && writes !== this.#writes;
  }

  /** The same transaction, which commits after the reads that were called before it. */
  afterReads<T>(work: TransactionWork<T>): TransactionWork<T> {
    const number = ++this.#transactions;
    const isEarlier = ({ since }: { readonly since: number }): boolean => since < number;
    const commitNow = (attempt: Attempt): Promise<void> => {
      this.#writes++;
      if (this.#unwritten.size > 0) this.#noteWritten(attempt.operations.map(({ key }) => key));
      return work.commit(attempt);
    };
    if (this.#reads.isEmpty && this.#holding.size === 0) return { ...work, commit: commitNow };
    const commit = (attempt: Attempt): Promise<void> => {
      const keys = attempt.operations.map(({ key }) => key);
      this.#holdFor(this.#reads.of(keys).filter(isEarlier));
      const held = [...this.#holding].flatMap(([hold, ended]) => {
        return isEarlier(hold) && hold.concerns(keys) ? [ended] : [];
      });
      if (held.length === 0) return commitNow(attempt);
      return Promise.all(held).then(() => commitNow(attempt));
    };
    return { ...work, commit };
  }

  /** The same read, which later writes of its keys wait for. */
  async forKeys<T>(keys: readonly Uint8Array[], isOfShards: boolean, read: Promise<T>): Promise<T> {
    if (this.#deps.holdWrites === null) return read;
    const all = keys.map((key) => this.#reads.begin(key, this.#transactions));
    try {
      const values = await read;
      if (isOfShards && all.some(({ isOvertaken }) => isOvertaken)) throw cutOvertaken();
      return values;
    } finally {
      for (const reads of all) this.#reads.end(reads);
    }
  }

  /**
   * Call the result when the cut is taken, or has failed. For one that was taken it throws
   * THEMIS_UNAVAILABLE if writes have overtaken it.
   */
  forCut(range: KeyRange): (isTaken: boolean) => void {
    const cut = { range };
    if (this.#deps.holdWrites !== null) this.#unwritten.add(cut);
    let hasExpired = false;
    const release = this.#hold({
      keys: range,
      concerns: (written) => written.some((key) => isInRange(nameOf(key), range)),
      since: this.#transactions,
      limitMs: this.#isFailing ? lateMs : limits.readOrderMs,
      expired: () => {
        this.#isFailing = true;
        hasExpired = true;
      },
    });
    return (isTaken) => {
      release();
      const wasWritten = !this.#unwritten.delete(cut);
      if (!isTaken) return;
      this.#isFailing = false;
      if (hasExpired && wasWritten) throw cutOvertaken();
    };
  }

  /** A range that is cleared counts as a write of every cut. */
  #noteWritten(keys: Keys): void {
    const names = 'length' in keys ? keys.map(nameOf) : null;
    for (const cut of this.#unwritten) {
      if (names?.some((name) => isInRange(name, cut.range)) ?? true) this.#unwritten.delete(cut);
    }
  }

  #holdFor(all: readonly ReadsOfKey[]): void {
    if (all.length === 0) return;
    const names = new Set(all.map(({ name }) => name));
    const release = this.#hold({
      keys: Array.from(names, keyOf),
      concerns: (written) => written.some((key) => names.has(nameOf(key))),
      since: all.reduce((first, { since }) => Math.min(first, since), this.#transactions),
      limitMs: limits.readOrderMs,
      expired: () => {
        for (const reads of all) reads.isOvertaken = true;
      },
    });
    this.#reads.take(all, release);
  }

  /** Holds back writes until the result is called, the time has passed, or a shard is lost. */
  #hold(hold: Hold): () => void {
    const { timers, holdWrites, silent } = this.#deps;
    if (holdWrites === null) return () => undefined;
    const releaseWrites = holdWrites(hold.keys);
    let resolve: () => void = () => undefined;
    const ended = new Promise<void>((done) => {
      resolve = done;
    });
    this.#holding.set(hold, ended);
    const release = (): void => {
      deadline.cancel();
      late.cancel();
      this.#holding.delete(hold);
      releaseWrites();
      resolve();
    };
    const expire = (): void => {
      if (!this.#holding.has(hold)) return;
      hold.expired();
      release();
    };
    const deadline = new RunDeadline(timers, hold.limitMs, expire);
    const late = timers.after(lateMs, async () => {
      if (await silent.areElsewhere(hold.keys)) expire();
    });
    return release;
  }
}
