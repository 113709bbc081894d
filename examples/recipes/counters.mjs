// counters.mjs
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
