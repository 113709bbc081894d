/**
 * Keeps the commits of a handle apart from its clears of their keys. A clear spares a key that is
 * written after it began, so a commit during the clear would carry a value over it.
 */
import { WriteOrder } from '../shard/index.js';
import type { KeyRange } from '../state/index.js';
import { isInRange, nameOf, type Transactions } from '../transaction/index.js';

type Writes = readonly { readonly key: Uint8Array }[];

const gates = new WeakMap<Transactions, ClearGate>();

export function clearGateOf(transactions: Transactions): ClearGate {
  let gate = gates.get(transactions);
  if (gate === undefined) {
    gate = new ClearGate();
    gates.set(transactions, gate);
  }
  return gate;
}

class ClearGate {
  readonly #clears = new WriteOrder();
  #clearing = 0;
  readonly #commits = new Map<Promise<void>, Writes>();

  /** Sends a commit after the clears of its keys; its validation then finds what they deleted. */
  commit(writes: Writes, send: () => Promise<void>): Promise<void> {
    const clears = this.#clearing === 0 ? null : this.#clears.before(writes.map(({ key }) => key));
    const sent = clears === null ? send() : clears.then(send);
    const ended = (): void => void this.#commits.delete(sent);
    this.#commits.set(sent, writes);
    sent.then(ended, ended);
    return sent;
  }

  /** Holds back later commits in a range. `commits` resolves when the earlier ones have ended. */
  clear(range: KeyRange, run: (commits: Promise<unknown> | null) => Promise<void>): Promise<void> {
    const earlier = [...this.#commits]
      .filter(([, writes]) => writes.some(({ key }) => isInRange(nameOf(key), range)))
      .map(([sent]) => sent);
    const cleared = run(earlier.length === 0 ? null : Promise.allSettled(earlier));
    const end = this.#clears.enterRange(range);
    this.#clearing++;
    return cleared.finally(() => {
      this.#clearing--;
      end();
    });
  }
}
