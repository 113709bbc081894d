/** The queues of local turns, one for each key: see retry-turns.ts. */
import { Deferred } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Timers } from '../../runtime/io/index.ts';
import { nameOf } from './common/key-span.ts';

type Keyed = readonly { readonly key: Uint8Array }[];

interface QueuedTurn {
  readonly ended: Promise<void>;
  isGranted: boolean;
}

/** Invariant: a turn joins the queues of all its keys at once, so turns cannot deadlock. */
export class TurnQueues {
  readonly #timers: Timers;
  /** The last turn of each key's queue. */
  readonly #tails = new Map<string, QueuedTurn>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get isEmpty(): boolean {
    return this.#tails.size === 0;
  }

  hasTurnOn(operations: Keyed): boolean {
    return !this.isEmpty && operations.some(({ key }) => this.#tails.has(nameOf(key)));
  }

  /** Whether a transaction waits for its turn on one of these keys. */
  hasWaiterOn(operations: Keyed): boolean {
    return operations.some(({ key }) => this.#tails.get(nameOf(key))?.isGranted === false);
  }

  /** Resolves after the earlier turns on these keys, with the function that ends this turn. */
  async take(names: readonly string[]): Promise<() => void> {
    const earlier = this.whenEnded(names);
    const { promise: ended, resolve: end } = new Deferred();
    const turn = { ended, isGranted: false };
    for (const name of names) this.#tails.set(name, turn);
    void ended.then(() => {
      for (const name of names) if (this.#tails.get(name) === turn) this.#tails.delete(name);
    });
    await earlier;
    turn.isGranted = true;
    const timer = this.#timers.after(limits.transactionTurnMs, end);
    return () => {
      timer.cancel();
      end();
    };
  }

  /** Resolves when the current turns on these keys have ended; null if there are none. */
  whenEnded(names: readonly string[]): Promise<unknown> | null {
    const tails: Promise<void>[] = [];
    for (const name of names) {
      const tail = this.#tails.get(name);
      if (tail !== undefined) tails.push(tail.ended);
    }
    return tails.length === 0 ? null : Promise.all(tails);
  }
}
