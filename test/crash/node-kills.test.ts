/** Nodes in processes of their own; `npm run test:cluster` plays all scenarios. */
// real-time: node processes must elect leaders before their clients' deadlines
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { killsBetweenTransfers, play } from './node-scenarios.js';

test('clients and leaders are killed between puts and transfers, and nothing is lost', async () => {
  const threePhase = killsBetweenTransfers('three-phase', [1]);
  const percolator = killsBetweenTransfers('percolator', [2]);
  // One cluster serves both: founding it takes as long as a scenario.
  const writes = await play({
    ...threePhase,
    run: async (scene) => {
      await threePhase.run(scene);
      await scene.writers.more(200);
      await percolator.run(scene);
    },
  });
  assert.ok(writes > 200);
});

test.run();
