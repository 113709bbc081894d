/** Nodes in processes of their own; `npm run test:cluster` plays all scenarios. */
// real-time: node processes must elect leaders before their clients' deadlines
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../src/base/index.js';
import { killsBetweenTransfers, play, scenarios } from './node-scenarios.js';

test('a leader is killed under load, and nothing is lost', async () => {
  const scenario = must(scenarios['kill the leader of a shard'], 'it is in the table');
  assert.ok((await play(scenario)) > 200);
});

for (const protocol of ['three-phase', 'percolator'] as const) {
  test(`a client and a leader are killed between transfers under ${protocol}`, async () => {
    await play(killsBetweenTransfers(protocol, [1]));
  });
}

test.run();
