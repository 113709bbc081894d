/**
 * Commits in one round of transactions with keys that they only read, beside failovers and cuts.
 * `THEMIS_TEST_SEED` chooses other schedules.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must, type Probe, reachedProbes } from '../../../src/runtime/base/index.js';
import type { RandomStream } from '../../../src/runtime/io/index.js';
import { shuffled } from '../../../src/tools/chaos/workloads/reads.js';
import { testProbes } from '../probe-table.js';
import { DirectedCluster } from './directed-cluster.js';
import { clientsOf, failovers, ReadOnlyRace, type Step, shards } from './read-only-race.js';

/** The read shard has no write, alone or beside a third shard; or it has a write of another key. */
const shapes = [[], [2], [3]] as const;
const randomRaces = 40;

/** Runs races on one cluster, and counts their probes and the calls that succeeded. */
async function counted(races: number, scheduleOf: (random: RandomStream) => readonly Step[]) {
  const counts = new Map<unknown, number>();
  const count = (name: unknown) => counts.set(name, 1 + (counts.get(name) ?? 0));
  const script = (cluster: DirectedCluster): void => {
    const clients = clientsOf(cluster);
    const random = cluster.run.random.stream('races');
    for (let race = 0; race < races; race++) {
      const alsoWritten = must(shapes[race % shapes.length], 'it is an index');
      const plan = { prefix: `${race}/`, schedule: scheduleOf(random), alsoWritten, random };
      new ReadOnlyRace(cluster, clients, plan).run().forEach(count);
    }
  };
  reachedProbes.subscribe(count);
  try {
    await DirectedCluster.with(1, script, {}, { layout: { shards: shards.length } });
  } finally {
    reachedProbes.unsubscribe(count);
  }
  return (name: Probe | 'cut' | 'transaction') => counts.get(name) ?? 0;
}

/** `refused`: a pause refuses a part. A pause before the lock costs no attempt. */
const directed: Record<string, { schedule: Step[]; refused: boolean }> = {
  'a write before the commit': {
    schedule: ['overwrite', 'read', 'commit'],
    refused: false,
  },
  'a leader that is deposed in the read shard': {
    schedule: ['depose the leader of the read shard', 'overwrite', 'read', 'commit', 'read'],
    refused: false,
  },
  'a cut that began before the commit': {
    schedule: [
      'pause the other shards',
      'commit',
      'hand over the read shard',
      'overwrite',
      'pause the read shard',
    ],
    refused: false,
  },
  'a cut that passes a late part': {
    schedule: [
      'commit',
      'delay the successor',
      'hand over the read shard',
      'overwrite',
      'pause the other shards',
      'pause the read shard',
      'log the late part',
    ],
    refused: true,
  },
};

for (const [name, { schedule, refused }] of Object.entries(directed)) {
  test(`${name} leaves the history strictly serializable`, async () => {
    const races = 2 * shapes.length;
    const countOf = await counted(races, () => schedule);
    assert.is(countOf('transaction'), races);
    assert.is(countOf('cut') > 0, schedule.includes('pause the read shard'));
    assert.is(countOf('staging refused after a pause') > 0, refused);
  });
}

function randomSchedule(random: RandomStream): Step[] {
  const sometimes = (step: Step): Step[] => (random.chance(0.4) ? [step] : []);
  const steps: Step[] = [
    'commit',
    must(failovers[random.below(failovers.length)], 'it is an index'),
    random.chance(0.7) ? 'overwrite' : 'read and overwrite',
    ...(['read', 'read', 'pause the read shard', 'pause the other shards'] as const),
    ...sometimes('log the late part'),
    ...sometimes('delay the successor'),
  ];
  const schedule = shuffled(steps, random);
  // After a failover no node leads all shards, so most commits come first.
  return random.chance(0.5)
    ? ['commit', ...schedule.filter((step) => step !== 'commit')]
    : schedule;
}

test('random schedules leave the history strictly serializable', async () => {
  const countOf = await counted(randomRaces, randomSchedule);
  const [staged, cuts] = [countOf('read-only keys staged'), countOf('cut')];
  console.log(`${randomRaces} races: ${staged} commits in one round, ${cuts} cuts`);
  assert.ok(staged >= randomRaces / 8 && cuts >= randomRaces / 8);
});

testProbes(test, import.meta.url);
test.run();
