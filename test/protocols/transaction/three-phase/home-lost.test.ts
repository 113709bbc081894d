/** Three shards, of which the first loses its leader for good while a transaction commits. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ProtocolName } from '../../../../src/protocols/transaction/index.ts';
import { PlayedShards } from '../two-phase/played-shards.ts';

/** The coordinator and home are lost when so many writes were logged. */
async function losesHome(protocol: ProtocolName, write: number): Promise<PlayedShards> {
  const losses = [
    { write, isLogged: false, victim: 'coordinator' },
    { write, isLogged: false, victim: 0 },
  ] as const;
  const world = new PlayedShards({ protocol, losses, away: 0 });
  await world.run();
  return world;
}

const others = ({ shards }: PlayedShards) =>
  shards.slice(1).map(({ value, locks }) => [value, locks.areHeld]);

test('under two-phase commit the others wait for home', async () => {
  const world = await losesHome('two-phase', 2);
  assert.equal(others(world), [
    ['old', true],
    ['old', true],
  ]);
  await world.back();
  assert.equal(others(world), [
    ['old', false],
    ['old', false],
  ]);
});

test('under three-phase commit they go on, and home follows', async () => {
  const outcomes = new Set<string>();
  for (let write = 1; write < 12; write++) {
    const world = await losesHome('three-phase', write);
    const [first, second] = others(world);
    assert.equal(first, second, `after ${write} writes`);
    assert.is(first?.[1], false, `no lock is left after ${write} writes`);
    await world.back();
    const all = world.shards.map(({ value, records }) => [value, records.length]);
    assert.equal(all, Array(3).fill([first?.[0], 0]), `after ${write} writes`);
    outcomes.add(String(first?.[0]));
  }
  assert.equal([...outcomes], ['old', 'new'], 'early enough, or committed');
});

test.run();
