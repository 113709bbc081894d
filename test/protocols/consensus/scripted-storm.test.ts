/**
 * Safety under everything at once: what was committed stays committed, at one place, in every log
 * that leads, although journals lose records; and when nothing was damaged, all recovers.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Storm } from './scripted-storm.ts';

for (let seed = 1; seed <= 500; seed++) {
  const nodes = seed % 4 === 0 ? 5 : 3;
  const damage = seed % 3 === 0 ? 0 : 0.6;
  const changes = seed % 5 === 0 ? 1 : 0;
  test(`seed ${seed}: ${nodes} nodes, damage ${damage}, changes ${changes}`, () => {
    const storm = new Storm({ seed, nodes, steps: 1_200, damage, changes });
    storm.run();
    storm.calm();
    if (damage > 0 || changes > 0) return;
    const indexes = [...storm.world.nodes.values()].map(({ replica }) => replica?.commitIndex);
    assert.is(new Set(indexes).size, 1, `all have everything: ${indexes}`);
    assert.ok(storm.world.chosen.size > 1, `${storm.world.chosen.size} entries`);
  });
}

test.run();
