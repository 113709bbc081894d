/** Orders in which three nodes start, meet, crash and lose their folders. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import { firstWorld, settled, type World, worldsAfter } from './handshake-world.ts';

/** No two folders voted under one name, and without further faults all nodes come to run. */
function check(world: World, name: string): void {
  assert.is(world.violation, null, name);
  const { processes, violation } = settled(world);
  assert.is(violation, null, name);
  const phases = processes.map((process) => process?.phase);
  assert.equal(phases, ['running', 'running', 'running'], `${name}: ${JSON.stringify(world)}`);
}

function everyWorld(first: World): World[] {
  const seen = new Map([[JSON.stringify(first), first]]);
  for (const world of seen.values()) {
    for (const after of worldsAfter(world, 'rounds')) {
      const name = JSON.stringify(after);
      if (!seen.has(name)) seen.set(name, after);
    }
  }
  return [...seen.values()];
}

test('every order of starts, and every place for one crash or lost folder', () => {
  const worlds = everyWorld(firstWorld(1));
  assert.ok(worlds.length > 4_500);
  // Where each leads costs more than to find it.
  for (const [i, world] of worlds.entries()) {
    assert.is(world.violation, null);
    if (i % 20 === 0) check(world, `world ${i}`);
  }
});

test('at random: three faults, and decisions on answers of different ages', () => {
  for (let seed = 1; seed <= 150; seed++) {
    const random = seededRandom(seed).stream('handshake');
    let world = firstWorld(3);
    for (let step = 0; step < 60; step++) {
      const next = worldsAfter(world, 'single');
      world = must(next[random.below(next.length)], 'a world has a next one');
    }
    check(world, `seed ${seed}`);
  }
});

test.run();
