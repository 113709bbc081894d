/**
 * The writes of one handle, in the order of their calls. A conditional write is a transaction,
 * which bypasses the queues of the store: it begins after the earlier writes of its keys, and later
 * ones wait here until it has ended. While none waits, writes go straight to the store.
 */

import type { TransactionOperation } from '../../protocols/transaction/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Timers } from '../../runtime/io/index.js';
import type { KeyRange } from '../../storage/state/index.js';
import {
  copyOf,
  type PublicStore,
  payloadBytes,
  type StreamSource,
  WaitingWrites,
  WriteOrder,
} from '../../store/contract/index.js';
import type { CheckedWrite } from './checked-write.js';
import { clearGateOf } from './clear-gate.js';
import { writeUnder } from './conditional-writes.js';
import type { BeforeSend } from './signals.js';

/** Longer than a write waits for a leader. */
export const drainStalledMs = limits.leaderWaitMs + limits.closeStalledMs;

export class OrderedWrites {
  readonly #store: PublicStore;
  readonly #timers: Timers;
  readonly #order = new WriteOrder();
  readonly #waiting = new WaitingWrites();

  constructor(store: PublicStore, timers: Timers) {
    this.#store = store;
    this.#timers = timers;
  }

  /** True while the store may be called directly. */
  get isIdle(): boolean {
    return this.#waiting.count === 0;
  }

  /** Holds back the next writes of these keys until the promise resolves. */
  holdUntil(keys: readonly Uint8Array[], until: Promise<void>): void {
    const leave = this.#waiting.enter(0);
    const before = this.#order.before(keys);
    const end = this.#order.enter(
      keys.map((key) => Uint8Array.from(key)),
      before,
    );
    void later(Promise.all([before, until]), end, leave, async () => undefined);
  }

  /** `send` hands the operations, or copies of them, to the store. */
  write(
    operations: readonly TransactionOperation[],
    send: (own: readonly TransactionOperation[]) => Promise<void>,
  ): Promise<void> {
    const before = this.isIdle ? null : this.#order.before(keysOf(operations));
    if (before === null) return send(operations);
    const leave = this.#waiting.enter(payloadBytes(operations));
    const own = operations.map((one) => copyOf(one));
    return later(before, this.#order.enter(keysOf(own), before), leave, () => send(own));
  }

  /** Throws as `writeUnder`. `timed` gives the operations their final expiries. */
  async writeIf(
    { operations, conditions, fences }: CheckedWrite,
    sending: BeforeSend,
    timed: (own: readonly TransactionOperation[]) => readonly TransactionOperation[],
  ): Promise<void> {
    const store = this.#store;
    const fencing = { fences, arbitration: store.arbitration };
    const leave = this.#waiting.enter(payloadBytes(operations));
    const own = operations.map((one) => copyOf(one));
    const keys = keysOf(own);
    const before = this.#order.before(keys);
    const end = this.#order.enter(keys, before);
    try {
      if (before !== null) await before;
      const write = () => writeUnder(store.transactions, conditions, timed(own), sending, fencing);
      await store.afterWrites(keys, write);
    } finally {
      end();
      leave();
    }
  }

  /** The caller must not reuse the key. */
  putStream(
    key: Uint8Array,
    source: StreamSource,
    expiry: () => number | undefined,
  ): Promise<void> {
    const send = () => this.#store.putStream(key, source, expiry());
    const before = this.isIdle ? null : this.#order.before([key]);
    if (before === null) return send();
    const leave = this.#waiting.enter(key.length);
    return later(before, this.#order.enter([key], before), leave, send);
  }

  /** `send` hands the clear of this range to the store, and does not throw. */
  async clear(range: KeyRange, send: () => Promise<void>): Promise<void> {
    const gate = clearGateOf(this.#store.transactions);
    const leave = this.#waiting.enter(0);
    const writes = this.#order.beforeRange(range);
    const release = this.#order.enterRange(range);
    if (writes !== null) await writes;
    const turns = gate.turnsIn(range, this.#timers);
    if (turns !== null) await turns;
    const { commits, end } = gate.begin(range);
    if (commits !== null) await commits;
    try {
      return send().finally(end);
    } finally {
      release();
      leave();
    }
  }

  /**
   * Resolves when the store may be closed without giving up a write, or when none has ended for
   * `drainStalledMs`: a log on a full disk may never answer.
   */
  async drain(): Promise<void> {
    const none = this.#waiting.none();
    let count = Number.POSITIVE_INFINITY;
    while (this.#waiting.count > 0 && this.#waiting.count < count) {
      count = this.#waiting.count;
      await new Promise<void>((resolve) => {
        const timer = this.#timers.after(drainStalledMs, resolve);
        void none.then(() => {
          timer.cancel();
          resolve();
        });
      });
    }
    await this.#store.drain?.();
  }
}

/** Once the store has a write, it keeps later ones after it. */
async function later(
  before: Promise<unknown>,
  end: () => void,
  leave: () => void,
  send: () => Promise<void>,
): Promise<void> {
  await before;
  try {
    return send();
  } finally {
    end();
    leave();
  }
}

function keysOf(operations: readonly TransactionOperation[]): Uint8Array[] {
  return operations.map(({ key }) => key);
}
