/** Reads: each waits for a round that began behind it; a round is never used again. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ReadIndex } from '../../../src/protocols/consensus/leadership.ts';
import * as fc from '../../fixtures/properties.ts';

test('reads that arrive during a round share the next one', () => {
  const reads = new ReadIndex();
  reads.add(1, 10);
  assert.ok(reads.begin());
  reads.add(2, 11);
  reads.add(3, 11);
  assert.not(reads.begin(), 'one round at a time');
  assert.equal(ids(reads.confirmed(1)), [1]);
  assert.ok(reads.begin());
  assert.is(reads.round, 2);
  assert.equal(reads.confirmed(1), []);
  assert.equal(reads.confirmed(2), [
    { id: 2, index: 11, round: 2 },
    { id: 3, index: 11, round: 2 },
  ]);
  assert.is(reads.size, 0);
  assert.not(reads.begin(), 'nobody waits');
});

test('an answer to an earlier round confirms no later read (etcd #20418)', () => {
  const reads = new ReadIndex();
  reads.add(1, 5);
  reads.begin();
  reads.confirmed(1);
  reads.add(2, 6);
  reads.begin();
  assert.equal(reads.confirmed(1), []);
  assert.is(reads.size, 1);
});

test('whatever the order, a read is confirmed once, by a round that began behind it', async () => {
  const steps = fc.array(fc.constantFrom('add', 'begin', 'confirm'), { maxLength: 60 });
  await fc.assert(
    fc.property(steps, (list) => {
      const reads = new ReadIndex();
      const addedIn = new Map<number, number>();
      let next = 1;
      for (const step of list) {
        if (step === 'add') {
          addedIn.set(next, reads.round);
          reads.add(next++, 0);
        } else if (step === 'begin') reads.begin();
        else {
          const { round } = reads;
          for (const { id } of reads.confirmed(round)) {
            assert.ok((addedIn.get(id) as number) < round);
            assert.ok(addedIn.delete(id));
          }
        }
      }
      assert.equal(reads.takeAll(), [...addedIn.keys()]);
    }),
  );
});

function ids(reads: readonly { readonly id: number }[]): number[] {
  return reads.map(({ id }) => id);
}

test.run();
