/** The archive of three nodes in virtual time. */
// The diffs of uvu read the clock, which a simulation refuses.
import assert from 'node:assert/strict';
import { test } from 'uvu';
import { readinessOf } from '../../../src/cluster/member/index.ts';
import { ReplicaService } from '../../../src/cluster/replica/service/replica-service.ts';
import { MiB, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { pause, seededRandom } from '../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import type { Archiver } from '../../../src/store/backup/index.ts';
import { DirectedCluster } from '../nodes/directed-cluster.ts';
import { SimClientProcess } from '../nodes/sim-client-process.ts';
import { SimLife } from '../nodes/sim-life.ts';
import type { SimMachine } from '../nodes/sim-machine.ts';
import type { Scheduler } from '../scheduler.ts';
import { SimClock } from '../sim-clock.ts';
import { ArchiveOracles, contentsOf } from './archive-oracles.ts';
import { SimBucket } from './sim-bucket.ts';

/** One bucket for the nodes of a directed cluster, and their archivers by address. */
function simulatedArchive() {
  let made: SimBucket | undefined;
  const archivers = new Map<string, Archiver>();
  const archiverFor = async (life: SimLife, scheduler: Scheduler): Promise<Archiver> => {
    made ??= new SimBucket(scheduler, seededRandom(1).stream('bucket'));
    const archiver = await made.archiverFor(life);
    archivers.set(life.host, archiver);
    return archiver;
  };
  return { archivers, archiverFor, bucketOf: () => must(made, 'the nodes have started') };
}

test('idle nodes cost under $0.50 a month, and only the writer reports a problem', () => {
  const { archivers, archiverFor, bucketOf } = simulatedArchive();
  const statuses = () => [...archivers.values()].map((archiver) => archiver.status());
  const script = (cluster: DirectedCluster): void => {
    const bucket = bucketOf();
    cluster.wait(cluster.db.put('tea', '3'));
    cluster.pass(500_000);
    bucket.requests.length = 0;
    cluster.pass(600_000);
    const dollars = bucket.dollars * 6 * 24 * 30;
    console.log(`Three idle nodes cost $${dollars.toFixed(2)} a month.`);
    assert.ok(dollars < 0.5);
    assert.deepEqual(
      statuses()
        .map(({ state }) => state)
        .sort(),
      ['shipping', 'standby', 'standby'],
    );
    assert.ok(statuses().every(({ lagMs, problem }) => lagMs < 20_000 && problem === null));

    const writer = cluster.leaderOf(0);
    writer.end('killed');
    archivers.delete(writer.address);
    cluster.pass(10_000);
    assert.deepEqual(
      statuses()
        .map(({ state }) => state)
        .sort(),
      ['shipping', 'standby'],
    );
    bucket.awaySinceMs = cluster.nowMs;
    cluster.pass(40_000);
    const { findings } = cluster.wait(cluster.db.health());
    assert.match(
      findings.filter((one) => one.includes('archive')).join('\n'),
      /^[^\n]* reading \S+ failed[^\n]*$/,
    );
    assert.ok(statuses().every(({ lagMs }) => lagMs > 25_000));
  };
  return DirectedCluster.with(1, script, {}, { isObserved: true, archiverFor });
});

test('the lag does not grow with the number of shards behind slow links', () => {
  const { archivers, archiverFor } = simulatedArchive();
  const script = (cluster: DirectedCluster): void => {
    const { machines, land, db } = cluster;
    for (const from of machines) {
      for (const to of machines) if (to !== from) land.delay(from.address, to.address, 100);
    }
    let puts = 0;
    const stop = cluster.repeat(2, () => db.put(`key ${puts++}`, 'v'));
    const writer = must(archivers.get(cluster.leaderOf(0).address), 'each node has an archiver');
    // The end of the writer would lose the restore points of its lag.
    let lagMs = 0;
    for (let second = 0; second < 15; second++) {
      cluster.pass(1_000);
      lagMs = Math.max(lagMs, writer.status().lagMs);
    }
    console.log(`Behind round trips of 200 ms, 16 shards lag by ${lagMs} ms at most.`);
    assert.ok(lagMs < 7_500);
    stop();
  };
  const layout = { shards: 16, areBusy: true };
  return DirectedCluster.with(1, script, {}, { archiverFor, layout });
});

test('every loaded node limits its writes while the archive lags, and none in its outage', () => {
  const { archivers, archiverFor, bucketOf } = simulatedArchive();
  const script = (cluster: DirectedCluster): void => {
    const { db } = cluster;
    const throttles = [...archivers.values()].map(({ backpressure }) => backpressure.throttle);
    const limited = () => throttles.filter(({ bytesPerMs }) => bytesPerMs !== Infinity).length;
    // The bytes are only counted: long segments would be compressed outside virtual time.
    const loadUntil = (holds: () => boolean): void => {
      for (let second = 0; !holds(); second++) {
        assert.ok(second < 60, `${limited()} nodes have a limit`);
        for (const throttle of throttles) throttle.admit(4 * MiB);
        cluster.wait(db.put('small', `${second}`));
        cluster.pass(1_000);
      }
    };
    bucketOf().delayMaxMs = 3_500;
    loadUntil(() => limited() === 3 && throttles.every(({ hasWaiters }) => hasWaiters));
    const value = 'v'.repeat(limits.archiveLargeWriteBytes);
    const others = [...'bcdefg'].map((key) => ({ type: 'del', key }) as const);
    const calls = [
      db.put('put', value),
      db.batch([{ type: 'put', key: 'batch', value }, ...others]),
      db.transaction((tx) => tx.put('transaction', value)),
    ];
    let ended = 0;
    for (const call of calls) void call.then(() => ended++);
    cluster.pass(300);
    assert.equal(ended, 0);
    bucketOf().awaySinceMs = cluster.nowMs;
    loadUntil(() => limited() === 0 && ended === calls.length);
  };
  return DirectedCluster.with(1, script, {}, { archiverFor });
});

test('the writer may not stop during an outage, and its drain leaves no gap', () => {
  const { archiverFor, bucketOf } = simulatedArchive();
  const script = (cluster: DirectedCluster): void => {
    const operator = new SimLife('operator', new SimClock(cluster.run.scheduler, 1, 0));
    const oracles = new ArchiveOracles(bucketOf(), operator, Number.POSITIVE_INFINITY);
    const times: number[] = [];
    const write = (seconds: number): void => {
      for (let second = 0; second < seconds; second++) {
        cluster.wait(cluster.db.put('n', `${times.length}`));
        oracles.changed({ n: `${times.length}` });
        cluster.pass(1_000);
        times.push(Math.floor(oracles.nowMs));
      }
    };
    cluster.pass(3_000);
    bucketOf().awaySinceMs = cluster.nowMs;
    write(12);
    const writer = cluster.leaderOf(0);
    const node = must(writer.node, 'it runs');
    const { nodes } = cluster.wait(cluster.db.health());
    const needed = nodes.filter(({ whyNotStop }) => whyNotStop !== null);
    assert.deepEqual(
      needed.map((one) => [one.node, /^It writes the archive/.test(`${one.whyNotStop}`)]),
      [[node.status().node, true]],
    );
    cluster.wait(node.drain());
    writer.end('killed');
    writer.start();
    write(8);
    bucketOf().awaySinceMs = null;
    cluster.pass(10_000);
    const events = cluster.machines.flatMap((machine) => machine.events);
    assert.ok(events.every(({ event }) => event !== 'archive gap'));
    for (const atMs of times) {
      assert.ok(cluster.wait(oracles.pointAt(atMs)) !== null);
      cluster.wait(oracles.checkTime(atMs));
    }
  };
  return DirectedCluster.with(1, script, {}, { archiverFor });
});

test('slow cuts leave no gap, and have the writes of their times', async () => {
  const { archiverFor, bucketOf } = simulatedArchive();
  const { prototype } = ReplicaService;
  const pauseShard = prototype.pause;
  const script = (cluster: DirectedCluster): void => {
    const operator = new SimLife('operator', new SimClock(cluster.run.scheduler, 1, 0));
    const oracles = new ArchiveOracles(bucketOf(), operator, Number.POSITIVE_INFINITY);
    cluster.pass(3_000);
    // A long transaction would delay the same step, but is compressed outside virtual time.
    prototype.pause = async function (...given) {
      const paused = await pauseShard.apply(this, given);
      const delay = () => pause(operator.timers, 1.6 * limits.archiveGapMs);
      return { ...paused, resume: () => paused.resume().then(delay) };
    };
    const times: number[] = [];
    for (let second = 0; second < 25; second++) {
      cluster.wait(cluster.db.put('second', `${second}`));
      oracles.changed({ second: `${second}` });
      cluster.pass(1_000);
      times.push(Math.floor(oracles.nowMs));
    }
    prototype.pause = pauseShard;
    cluster.pass(20_000);
    const events = cluster.machines.flatMap((machine) => machine.events);
    assert.ok(events.every(({ event }) => event !== 'archive gap'));
    for (const atMs of times) {
      assert.ok(cluster.wait(oracles.pointAt(atMs)) !== null);
      cluster.wait(oracles.checkTime(atMs));
    }
  };
  try {
    await DirectedCluster.with(1, script, {}, { archiverFor });
  } finally {
    prototype.pause = pauseShard;
  }
});

test('nodes that have lost their disks serve nobody until they get another archive', () => {
  const { archiverFor, bucketOf } = simulatedArchive();
  const script = (cluster: DirectedCluster): void => {
    const { machines } = cluster;
    const bucket = bucketOf();
    const reasons = () => machines.map(({ node }) => readinessOf(node?.checks() ?? []).reasons);
    const restart = (end: (machine: SimMachine) => void): void => {
      for (const machine of machines) end(machine);
      for (const machine of machines) machine.start();
      cluster.whenWhole();
    };
    const connects: string[] = [];
    const connect = (): void => {
      const { scheduler, random } = cluster.run;
      const client = new SimClientProcess({
        ...{ scheduler, land: cluster.land, kernel: loadKernel().kernel, lost: () => undefined },
        ...{ name: `client ${connects.length}`, places: machines.map(({ address }) => address) },
        random: random.stream('later client'),
        note: (what) => connects.push(what),
        fail: () => client.vanish(),
      });
    };
    cluster.wait(cluster.db.put('tea', '3'));
    cluster.pass(3_000);
    cluster.client.vanish();

    bucket.awaySinceMs = cluster.nowMs;
    restart((machine) => machine.retire());
    connect();
    cluster.pass(6_000);
    assert.ok(reasons().every(({ length }) => length > 0));
    assert.deepEqual(connects, []);
    bucket.awaySinceMs = null;
    cluster.pass(8_000);
    assert.match(connects.join(), /cannot connect: .*This cluster is empty/);

    restart((machine) => machine.end('killed'));
    cluster.pass(3_000);
    for (const own of reasons()) assert.match(own.join(), /This cluster is empty/);

    restart((machine) => {
      machine.end('killed');
      bucket.objects.clear();
    });
    cluster.pass(8_000);
    assert.deepEqual(reasons(), [[], [], []]);
    connect();
    cluster.pass(2_000);
    assert.match(connects.at(-1) ?? '', /is connected/);
  };
  return DirectedCluster.with(1, script, {}, { archiverFor, layout: { shards: 2, areBusy: true } });
});

test('a restore has the commits by reference up to its time, and no later ones', () => {
  const { archiverFor, bucketOf } = simulatedArchive();
  const script = (cluster: DirectedCluster): void => {
    const operator = new SimLife('operator', new SimClock(cluster.run.scheduler, 1, 0));
    const oracles = new ArchiveOracles(bucketOf(), operator, Number.POSITIVE_INFINITY);
    const points = ['first', 'second'].map((mark) => {
      const value = mark.padEnd(limits.referencedBytesMin);
      const keys = Array.from({ length: 24 }, (_, at) => `key ${at}`);
      cluster.wait(cluster.db.batch(keys.map((key) => ({ type: 'put', key, value }))));
      cluster.pass(3_000);
      return {
        atMs: oracles.nowMs - 500,
        contents: Object.fromEntries(keys.map((key) => [key, value])),
      };
    });
    for (const [at, { atMs, contents }] of points.entries()) {
      const point = must(cluster.wait(oracles.pointAt(at === 0 ? atMs : null)), 'it is archived');
      assert.deepEqual(cluster.wait(contentsOf(point)), contents);
    }
  };
  return DirectedCluster.with(1, script, {}, { archiverFor });
});

test('the event of a clear names its client', () =>
  DirectedCluster.with(1, (cluster) => {
    cluster.wait(cluster.db.put('tea', '3').then(() => cluster.db.clear()));
    const events = cluster.machines.flatMap((machine) => machine.events);
    const cleared = events.find(({ event, level }) => event === 'keys cleared' && level === 'info');
    assert.match(
      cleared?.message ?? '',
      new RegExp(` by ${cleared?.details['client']}, deleted 1 key`),
    );
  }));

test.run();
