/**
 * A commit over three shards while its coordinator and any of the shards are lost: before and after
 * each write of a log, alone and in pairs. Whatever happens, all shards write or none does, the
 * caller is told the truth, and no lock and no record is left.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ProtocolName } from '../../../../src/protocols/transaction/index.ts';
import { type Loss, PlayedShards, type Victim } from './played-shards.ts';

const victims: readonly Victim[] = ['coordinator', 0, 1, 2];

/** Returns how the transaction ended. */
async function play(protocol: ProtocolName, losses: readonly Loss[], lateMs = 0): Promise<string> {
  const world = new PlayedShards({ protocol, losses, lateMs });
  const told = await world.run();
  const values = new Set(world.shards.map(({ value }) => value));
  const [value = 'none'] = values;
  const left = world.shards.map(({ participant, locks, records }) => {
    return participant.open + records.length + (locks.isEmpty ? 0 : 1);
  });
  const what = JSON.stringify({ protocol, losses, told, values: [...values], left });
  assert.equal(world.metrics.read('themis_active_transactions').series[0]?.value, 0, what);
  const intents = world.metrics.read('themis_percolator_write_intents').series[0]?.value;
  assert.is(intents, 0, what);
  assert.is(values.size, 1, `all or nothing: ${what}`);
  assert.equal(left, [0, 0, 0], `nothing is left: ${what}`);
  if (told !== null) assert.is(value, told === 'committed' ? 'new' : 'old', what);
  return value;
}

function lossesFrom(first: number, until: number): Loss[] {
  const losses: Loss[] = [];
  for (let write = first; write < until; write++) {
    for (const victim of victims) {
      losses.push({ write, isLogged: false, victim }, { write, isLogged: true, victim });
    }
  }
  return losses;
}

test('two-phase commit takes seven writes, and the caller waits for two rounds', async () => {
  const world = new PlayedShards({ protocol: 'two-phase' });
  assert.equal([await world.run(), world.writes, world.roundsUntilTold], ['committed', 7, 2]);
  const [successes, failures] = world.metrics.read('themis_2pc_transactions_total').series;
  assert.equal([successes?.value, failures?.value], [1, 0]);
});

test('a coordinator without an answer to its commit takes nothing back', async () => {
  const world = new PlayedShards({ protocol: 'two-phase', isCommitAnswered: false });
  await world.run();
  assert.equal(
    world.shards.map(({ value }) => value),
    ['new', 'new', 'new'],
  );
});

test('percolator takes nine writes, and the caller waits for one round', async () => {
  const world = new PlayedShards({ protocol: 'percolator' });
  assert.equal([await world.run(), world.writes, world.roundsUntilTold], ['committed', 9, 1]);
  const valuesOf = (name: string) => world.metrics.read(name).series.map(({ value }) => value);
  assert.equal(valuesOf('themis_percolator_transactions_total'), [1, 0]);
  assert.equal(valuesOf('themis_percolator_lock_releases_total'), [3]);
});

test('a part that comes when the next leader of home has asked for it is refused', async () => {
  const losses = [{ write: 0, isLogged: true, victim: 0 }] as const;
  assert.is(await play('percolator', losses, 1_000), 'old');
});
/** With the writes that a commit takes without a loss, and those between two losses. */
const protocols = [
  ['two-phase', 7, 5],
  ['percolator', 9, 5],
  ['three-phase', 12, 3],
] as const;

test('three-phase commit takes twelve writes', async () => {
  const world = new PlayedShards({ protocol: 'three-phase' });
  assert.equal([await world.run(), world.writes], ['committed', 12]);
  const [successes, failures] = world.metrics.read('themis_3pc_transactions_total').series;
  assert.equal([successes?.value, failures?.value], [1, 0]);
});

for (const [protocol, writes, between] of protocols) {
  test(`one loss under ${protocol} commit`, async () => {
    const outcomes = new Set<string>();
    for (const loss of lossesFrom(0, writes + 1)) outcomes.add(await play(protocol, [loss]));
    assert.equal([...outcomes].sort(), ['new', 'old'], 'some are early enough to end it');
  });

  test(`two losses under ${protocol} commit`, async () => {
    for (const first of lossesFrom(0, writes)) {
      for (const second of lossesFrom(first.write, first.write + between)) {
        await play(protocol, [first, second]);
      }
    }
  });
}

test.run();
