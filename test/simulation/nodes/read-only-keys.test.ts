/**
 * Commits in one round of transactions with keys that they only read, beside failovers and cuts.
 * `THEMIS_TEST_SEED` chooses other schedules.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Participant } from '../../../src/protocols/transaction/participant/participant.ts';
import { Deferred, must, type Probe, reachedProbes } from '../../../src/runtime/base/index.ts';
import { type RandomStream, seededRandom } from '../../../src/runtime/io/index.ts';
import { shuffled } from '../../../src/tools/chaos/workloads/reads.ts';
import { ArchiveOracles, contentsOf } from '../archive/archive-oracles.ts';
import { SimBucket } from '../archive/sim-bucket.ts';
import { testProbes } from '../probe-table.ts';
import type { Scheduler } from '../scheduler.ts';
import { SimClock } from '../sim-clock.ts';
import { DirectedCluster } from './directed-cluster.ts';
import {
  clientsOf,
  failovers,
  type RacePlan,
  ReadOnlyRace,
  readWays,
  type Step,
  shards,
} from './read-only-race.ts';
import { SimLife } from './sim-life.ts';

/** The read shard has no write, alone or beside a third shard; or it has a write of another key. */
const shapes = [[], [2], [3]] as const;
const randomRaces = 40;

/** Runs races on one cluster, and counts their probes and the calls that succeeded. */
async function counted(
  races: number,
  scheduleOf: (random: RandomStream) => readonly Step[],
  waysOf = (_race: number): RacePlan['ways'] => readWays,
) {
  const counts = new Map<unknown, number>();
  const count = (name: unknown) => counts.set(name, 1 + (counts.get(name) ?? 0));
  const script = (cluster: DirectedCluster): void => {
    const clients = clientsOf(cluster);
    const random = cluster.run.random.stream('races');
    for (let race = 0; race < races; race++) {
      const alsoWritten = must(shapes[race % shapes.length], 'it is an index');
      const plan = { prefix: `${race}/`, schedule: scheduleOf(random), alsoWritten, random };
      new ReadOnlyRace(cluster, clients, { ...plan, ways: waysOf(race) }).run().forEach(count);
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

/**
 * `refused`: a pause refuses a part. A pause before the lock costs no attempt. It is absent where a
 * read runs beside the commit, since that read may pause a shard at any moment.
 */
const directed: Record<string, { schedule: Step[]; refused?: boolean }> = {
  'a write before the commit': {
    schedule: ['overwrite', 'read', 'commit'],
    refused: false,
  },
  'a leader that is deposed in the read shard': {
    schedule: ['depose the leader of the read shard', 'overwrite', 'read', 'commit', 'read'],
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
    if (refused !== undefined) assert.is(countOf('staging refused after a pause') > 0, refused);
  });
}

/** The read key changes at its next leader while the transaction is undecided, and yet it commits. */
const undecided = (change: Step): Step[] => [
  'commit',
  'delay the successor',
  'hand over the read shard',
  change,
  'read',
  'log the late part',
];
/** Other reads may take a cut. It refuses the late part, and the next attempt may be fenced. */
const unpaused = ['get', 'getMany'] as const;

for (const change of ['overwrite', 'expire', 'release the lease'] as const) {
  test(`no read misses an undecided transaction after the step '${change}'`, async () => {
    const ways = change === 'release the lease' ? unpaused : readWays;
    // A transaction that needs a second attempt has lost its lease, so that case gets more races.
    const races = ways.length * (change === 'release the lease' ? 5 : 1);
    const wayOf = (race: number) => ways.filter((_, at) => at === race % ways.length);
    const countOf = await counted(races, () => undecided(change), wayOf);
    assert.ok(countOf('transaction') >= ways.length);
    assert.ok(countOf('read-only keys staged') >= unpaused.length);
  });
}

const splits: Record<string, Step[]> = {
  'waits for an empty part': [
    'commit',
    'split the read shard',
    'find the split waiting',
    'overwrite',
    'log the late part',
    'read',
  ],
  'after a failover': [
    ...undecided('overwrite').slice(0, -2),
    'split the read shard',
    'log the late part',
    'read',
  ],
};

for (const [name, schedule] of Object.entries(splits)) {
  test(`a split of the read shard ${name}`, async () => {
    const countOf = await counted(
      1,
      () => schedule,
      () => ['snapshot'],
    );
    assert.is(countOf('transaction'), 1);
    assert.is(countOf('read-only keys staged'), 1);
  });
}

test('a restore point has a commit with an empty part that no shard has applied', async () => {
  let bucket: SimBucket | undefined;
  const archiverFor = (life: SimLife, scheduler: Scheduler) => {
    bucket ??= new SimBucket(scheduler, seededRandom(1).stream('bucket'));
    return bucket.archiverFor(life);
  };
  const { finish } = Participant.prototype;
  const mayFinish = new Deferred<void>();
  let restored: unknown;
  const script = (cluster: DirectedCluster): void => {
    const { db, run } = cluster;
    const operator = new SimLife('operator', new SimClock(run.scheduler, 1, 0));
    const oracles = new ArchiveOracles(
      must(bucket, 'the nodes run'),
      operator,
      Number.POSITIVE_INFINITY,
    );
    const read = Array.from({ length: 32 }, (_, at) => `read ${at}`);
    for (const shard of shards) cluster.leaderOf(shard).handOver(shard, cluster.leaderOf(1));
    cluster.pass(1_000);
    Participant.prototype.finish = function (...all) {
      return mayFinish.promise.then(() => finish.apply(this, all));
    };
    cluster.wait(db.transaction((tx) => tx.getMany(read).then(() => tx.put('written', '1'))));
    // Longer than the interval of restore points; shorter than the wait for an abandoned commit.
    cluster.pass(1_500);
    const atMs = oracles.nowMs;
    mayFinish.resolve();
    cluster.pass(3_000);
    restored = cluster.wait(
      contentsOf(must(cluster.wait(oracles.pointAt(atMs)), 'it is archived')),
    );
  };
  const reached = new Set<unknown>();
  const note = (probe: unknown) => reached.add(probe);
  reachedProbes.subscribe(note);
  try {
    await DirectedCluster.with(1, script, {}, { archiverFor, layout: { shards: shards.length } });
  } finally {
    Participant.prototype.finish = finish;
    reachedProbes.unsubscribe(note);
  }
  assert.ok(reached.has('read-only keys staged'));
  assert.equal(restored, { written: '1' });
});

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
