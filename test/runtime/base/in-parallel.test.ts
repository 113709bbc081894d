/** Work a few at a time: in order, bounded, and over only when nothing runs any more. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { inParallel, must } from '../../../src/runtime/base/index.ts';

/** Work that ends when the test says so. */
class Held {
  readonly begun: number[] = [];
  readonly #ends = new Map<number, { resolve: () => void; reject: (error: unknown) => void }>();

  readonly work = (index: number): Promise<void> => {
    this.begun.push(index);
    return new Promise((resolve, reject) => {
      this.#ends.set(index, { resolve, reject });
    });
  };

  async end(index: number, error?: unknown): Promise<void> {
    const { resolve, reject } = must(this.#ends.get(index), 'it was begun');
    if (error === undefined) resolve();
    else reject(error);
    for (let i = 0; i < 10; i++) await Promise.resolve();
  }
}

test('so many at once, in order, the next when any of them ended', async () => {
  const held = new Held();
  let isOver = false;
  const all = inParallel(5, 2, held.work).then(() => {
    isOver = true;
  });
  assert.equal(held.begun, [0, 1]);
  await held.end(1);
  assert.equal(held.begun, [0, 1, 2]);
  await held.end(2);
  await held.end(0);
  assert.equal(held.begun, [0, 1, 2, 3, 4]);
  await held.end(3);
  assert.not(isOver);
  await held.end(4);
  await all;
});

test('after a failure nothing begins; what runs is waited for; the first one is told', async () => {
  const held = new Held();
  let told: unknown = null;
  const all = inParallel(9, 3, held.work).catch((error: unknown) => {
    told = error;
  });
  await held.end(1, 'first');
  await held.end(0, 'second');
  assert.is(told, null, 'one runs yet');
  await held.end(2);
  await all;
  assert.is(told, 'first');
  assert.equal(held.begun, [0, 1, 2]);
});

test('none at all is over at once', async () => {
  await inParallel(0, 3, async () => assert.unreachable());
});

test.run();
