// counters.mjs
import { randomInt } from 'node:crypto';

/** Returns a function that gives unique ids, with one write for each block of them. */
export function idGenerator(db, name, blockSize = 100) {
  const sequences = db.sublevel('sequences', { valueEncoding: 'json' });
  let [next, last] = [1, 0];
  let reserving;
  async function reserve() {
    last = await sequences.increment(name, blockSize);
    next = last - blockSize + 1;
  }
  return async () => {
    while (next > last) {
      reserving ??= reserve().finally(() => {
        reserving = undefined;
      });
      await reserving;
    }
    return next++;
  };
}

/** A counter for many transactions: each adds to one of several keys, so they seldom conflict. */
export function busyCounter(db, name, stripes = 32) {
  const counts = db.sublevel('counts', { keyEncoding: 'tuple', valueEncoding: 'json' });
  return {
    add: (tx, amount) => tx.in(counts).increment([name, randomInt(stripes)], amount),
    async total() {
      const parts = await counts.values({ prefix: [name] }).all();
      return parts.reduce((sum, part) => sum + part, 0);
    },
  };
}
