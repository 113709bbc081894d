/** Transactions that commit together get their results in groups. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ResultGroups } from '../../../src/protocols/transaction/index.ts';
import { atEndOfTick } from '../../../src/runtime/io/index.ts';

for (const count of [1, 32, 33, 64, 100]) {
  test(`${count} results arrive in groups, each after the work of the one before`, async () => {
    const groups = new ResultGroups(atEndOfTick);
    const numbers = Array.from({ length: count }, (_, number) => number);
    // The second round finds the groups as the first one has left them.
    for (let round = 0; round < 2; round++) {
      let ended = 0;
      const endedBefore = numbers.map(async (number) => {
        assert.is(await new Promise<number>((resolve) => groups.pass({ resolve }, number)), number);
        const before = ended;
        for (let step = 0; step < 20; step++) await null;
        ended++;
        return before;
      });
      assert.equal(
        await Promise.all(endedBefore),
        numbers.map((number) => number - (number % 32)),
      );
      await new Promise(setImmediate);
    }
  });
}

test.run();
