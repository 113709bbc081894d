/** A commit over shards logs its writes once, and a long one holds up nobody. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.
import assert from 'node:assert/strict';
import { test } from 'uvu';
import { PreparedWrites } from '../../../src/cluster/replica/apply/prepared-writes.ts';
import { MetadataClient, RpcClient } from '../../../src/network/rpc/index.ts';
import { entryKinds, readRecord } from '../../../src/protocols/consensus/index.ts';
import { Participant } from '../../../src/protocols/transaction/index.ts';
import { Deferred, KiB, MiB, must, viewOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { pause } from '../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { isShortCommand } from '../../../src/storage/state/index.ts';
import { superblockPath } from '../../../src/storage/wal/index.ts';
import { Log } from '../../../src/storage/wal/log.ts';
import { location } from '../engine/engine-disk.ts';
import { SimClock } from '../sim-clock.ts';
import { DirectedCluster } from './directed-cluster.ts';
import { SimLife } from './sim-life.ts';
import type { SimMachine } from './sim-machine.ts';
import { whyNotWhole } from './whole-nodes.ts';

const keys = Array.from({ length: 32 }, (_, at) => `key ${100 + at}`);
const protocols = ['two-phase', 'three-phase', 'percolator'] as const;

function commit(
  { db }: DirectedCluster,
  protocol: (typeof protocols)[number],
  valueBytes: number,
): Promise<void> {
  const value = (key: string) => `${protocol} ${key}`.padEnd(valueBytes, '.');
  const puts = keys.map((key) => ({ type: 'put', key, value: value(key) }) as const);
  return db.transaction((tx) => tx.batch(puts), { protocol });
}

/** Runs `work` while a method is wrapped. */
function wrapping<T extends object, Name extends keyof T>(
  owner: T,
  name: Name,
  wrap: (method: T[Name]) => T[Name],
  work: () => void,
): void {
  const method = owner[name];
  owner[name] = wrap(method);
  try {
    work();
  } finally {
    owner[name] = method;
  }
}

function whenEqual({ run, machines }: DirectedCluster, shards: number): void {
  run.until(60_000, 'all have everything', () => whyNotWhole(machines));
  for (let shard = 1; shard <= shards; shard++) {
    const [first, ...others] = machines.map(({ disk }) => {
      const all = disk.stores.entries(`${location}/shards/group-${shard}/state`);
      return all
        .filter(([key]) => key[0] !== 0xff)
        .map((entry) => Buffer.concat(entry).toString('latin1'));
    });
    for (const state of others) assert.deepEqual(state, first);
  }
}

for (const [protocol, compression, least, most] of [
  ...protocols.map((protocol) => [protocol, true, 1, 1.9] as const),
  ['two-phase', false, 2, 3],
] as const) {
  test(`${protocol}, compression ${compression}: logged and sent ${least} to ${most} times`, () =>
    DirectedCluster.with(
      1,
      (cluster) => {
        const { machines } = cluster;
        let loggedBytes = 0;
        const counting = (append: Log['append']): Log['append'] =>
          function (this: Log, stream, index, ballot, bytes) {
            loggedBytes += bytes;
            return append.call(this, stream, index, ballot, bytes);
          };
        const packetBytes = () => machines.reduce((sum, one) => sum + one.packetBytes, 0);
        const sentBefore = packetBytes();
        // So short that no journal is written again to free a segment.
        const valueBytes = 400;
        wrapping(Log.prototype, 'append', counting, () => {
          cluster.wait(commit(cluster, protocol, valueBytes));
          cluster.pass(100);
          whenEqual(cluster, 4);
        });
        const sentBytes = (packetBytes() - sentBefore) / (machines.length - 1);
        for (const bytes of [loggedBytes / machines.length, sentBytes]) {
          const times = bytes / (keys.length * valueBytes);
          assert.ok(times >= least && times <= most, `${times} times`);
        }
      },
      { compression },
    ));
}

/** Writes so much to each shard that the prepares leave the journals and the memory. */
function pushOut(cluster: DirectedCluster, rounds: number): void {
  const write = (round: number): void => {
    const puts = keys.map((key) => cluster.db.put(`other ${key}`, `${round}`.padEnd(KiB)));
    cluster.wait(Promise.all(puts));
  };
  for (let round = 0; round < rounds; round++) write(round);
  cluster.wait(must(cluster.client.store, 'it is connected').takeSnapshot());
  // Entries leave the memory at an apply.
  write(rounds);
}

function followerOf(cluster: DirectedCluster): SimMachine {
  return must(
    cluster.machines.find((one) => one !== cluster.leaderOf(2)),
    'a follower',
  );
}

function restart(cluster: DirectedCluster, machines: readonly SimMachine[]): void {
  for (const machine of machines) machine.end('power');
  for (const machine of machines) machine.start();
  cluster.whenWhole();
}

/** What happens between the prepares and the commits, and where followers then find the writes. */
const interleavings: Record<
  string,
  [(cluster: DirectedCluster) => void, 'memory' | 'state' | 'commit']
> = {
  'a follower loses power': [(cluster) => restart(cluster, [followerOf(cluster)]), 'memory'],
  'the journals are truncated, and a follower loses power': [
    (cluster) => {
      pushOut(cluster, 8);
      restart(cluster, [followerOf(cluster)]);
    },
    'state',
  ],
  'a follower loses its disk, and gets a copy': [
    (cluster) => {
      pushOut(cluster, 8);
      const follower = followerOf(cluster);
      follower.retire();
      follower.start();
      cluster.whenWhole();
    },
    'state',
  ],
  'the leader loses power': [(cluster) => restart(cluster, [cluster.leaderOf(2)]), 'commit'],
  'a split begins': [
    (cluster) => {
      const life = new SimLife('operator', new SimClock(cluster.run.scheduler, 1, 0));
      const rpc = new RpcClient({
        certificates: null,
        timers: life.timers,
        dial: cluster.land.dialOf(life),
      });
      const metadata = new MetadataClient(rpc.channel(cluster.leaderOf(0).address));
      cluster.wait(metadata.change({ kind: 'split', shard: 2 }));
      cluster.pass(1_500);
    },
    'memory',
  ],
};

/** Runs `between` while the commits wait; then adds to `sources` until `after` has returned. */
function pauseCommits(
  cluster: DirectedCluster,
  between: () => void,
  after: () => void,
): Set<string> {
  const [held, sources] = [new Deferred(), new Set<string>()];
  const gate = (finishAll: Participant['finishAll']): Participant['finishAll'] =>
    function (this: Participant, ends) {
      return held.promise.then(() => finishAll.call(this, ends));
    };
  const spy = (recordsFor: PreparedWrites['recordsFor']): PreparedWrites['recordsFor'] =>
    function (this: PreparedWrites, short) {
      assert.ok(isShortCommand(short));
      const records = recordsFor.call(this, short);
      sources.add(records === null ? 'state' : 'memory');
      return records;
    };
  wrapping(PreparedWrites.prototype, 'recordsFor', spy, () => {
    wrapping(Participant.prototype, 'finishAll', gate, () => {
      cluster.wait(commit(cluster, 'two-phase', KiB));
      between();
    });
    held.resolve();
    after();
  });
  return sources;
}

for (const [name, [between, source]] of Object.entries(interleavings)) {
  test(`states, watches and a restart get a commit if before it ${name}`, () =>
    DirectedCluster.with(1, (cluster) => {
      const { db } = cluster;
      const range = { gte: 'key', lt: 'kez' };
      const live = db.watch(range);
      const since = cluster.wait(live.started());
      const check = (watch: typeof live): void => {
        const [commits, seen] = [watch[Symbol.asyncIterator](), [] as string[]];
        while (seen.length < keys.length) {
          for (const one of cluster.wait(commits.next()).value?.changes ?? []) {
            seen.push(one.type === 'put' ? `${one.value}` : '');
          }
        }
        assert.deepEqual(seen.sort(), cluster.wait(db.getMany(keys)));
        cluster.wait(must(commits.return, 'it can end').call(commits));
      };
      const sources = pauseCommits(
        cluster,
        () => between(cluster),
        () => {
          check(live);
          whenEqual(cluster, 4);
        },
      );
      assert.ok(source === 'commit' ? sources.size === 0 : sources.has(source), `${[...sources]}`);
      // New processes have the history only in their logs.
      restart(cluster, cluster.machines);
      check(db.watch({ ...range, since }));
      whenEqual(cluster, 4);
    }));
}

test('no node logs a short command, or sends one, where 0.2.0 would read it', () =>
  DirectedCluster.with(1, (cluster) => {
    const { machines } = cluster;
    const versions = () =>
      machines.map(({ disk }) =>
        viewOf(disk.files.bytesOf(superblockPath(location))).getUint32(8, true),
      );
    cluster.wait(commit(cluster, 'two-phase', 20));
    whenEqual(cluster, 4);
    const sent = () => new Set(machines.flatMap(({ packetVersions }) => [...packetVersions]));
    assert.deepEqual([versions(), sent()], [[2, 2, 2], new Set([1])]);
    const [raised, appended] = [new Set<Log>(), new Set<Log>()];
    const noting = (raise: Log['raiseInSuperblock']): Log['raiseInSuperblock'] =>
      async function (this: Log, field, value) {
        const durable = await raise.call(this, field, value);
        if (field === 'version') raised.add(this);
        return durable;
      };
    let offset = 0;
    const reserving = (reserve: Log['reserve']): Log['reserve'] =>
      function (this: Log, ...parameters) {
        offset = reserve.apply(this, parameters);
        return offset;
      };
    const early: number[] = [];
    const checking = (append: Log['append']): Log['append'] =>
      function (this: Log, stream, index, ballot, bytes) {
        const record = readRecord(this.memory.subarray(offset, offset + bytes), portableKernel);
        if ('block' in record && record.block.hasKind(entryKinds.command, isShortCommand)) {
          appended.add(this);
          if (!raised.has(this)) early.push(index);
        }
        return append.call(this, stream, index, ballot, bytes);
      };
    wrapping(Log.prototype, 'raiseInSuperblock', noting, () =>
      wrapping(Log.prototype, 'reserve', reserving, () =>
        wrapping(Log.prototype, 'append', checking, () => {
          cluster.wait(commit(cluster, 'two-phase', 400));
          cluster.pass(100);
          whenEqual(cluster, 4);
        }),
      ),
    );
    assert.deepEqual([appended.size, early, sent()], [3, [], new Set([1, 2])]);
    restart(cluster, machines);
    assert.deepEqual(versions(), [3, 3, 3]);
  }));

test('a long commit that overruns its grace gets more at its next run', () =>
  DirectedCluster.with(1, (cluster) => {
    const { timers } = new SimLife('delays', new SimClock(cluster.run.scheduler, 1, 0));
    const length = limits.commitWaveBytes / limits.keyWeightBytes;
    const deletes = Array.from({ length }, (_, at) => ({ type: 'del', key: `${at}` }) as const);
    const slow = (decide: Participant['decide']): Participant['decide'] =>
      function (this: Participant, ...parameters) {
        return pause(timers, 5_000).then(() => decide.apply(this, parameters));
      };
    let runs = 0;
    wrapping(Participant.prototype, 'decide', slow, () => {
      const options = { protocol: 'two-phase', attemptsMax: 3 } as const;
      cluster.wait(
        cluster.db.transaction((tx) => {
          runs++;
          return tx.batch(deletes);
        }, options),
      );
    });
    assert.equal(runs, 2);
  }));

test('followers that stall on the entries of a long write cost no leader', () =>
  DirectedCluster.with(
    1,
    (cluster) => {
      const { db, machines } = cluster;
      const seen = machines.map(({ events }) => events.length);
      const leader = cluster.leaderOf(2);
      const keyOf = (at: number) => `{one shard} ${at}`;
      const value = 'v'.repeat(KiB);
      const length = limits.longWriteBytes / KiB;
      cluster.wait(
        db.batch(
          Array.from({ length }, (_, at) => ({ type: 'put', key: keyOf(at), value }) as const),
        ),
      );
      cluster.pass(500);
      for (const machine of machines) if (machine !== leader) cluster.pause(machine, 2_000);
      cluster.pass(3_000);
      const events = machines.flatMap(({ events }, at) => events.slice(seen[at]));
      assert.deepEqual(
        events.filter(({ event }) => event === 'leader lost'),
        [],
      );
    },
    {},
    { layout: { shards: 2, areBusy: false, segmentBytes: MiB, ringBytes: 4 * MiB } },
  ));

const shards = 16;

for (const protocol of protocols) {
  test(`a long commit by ${protocol} that stalls its leader runs once, beside other writes`, () =>
    DirectedCluster.with(
      1,
      (cluster) => {
        const { db, machines } = cluster;
        const seen = machines.map(({ events }) => events.length);
        const length = (2 * limits.commitWaveBytes) / limits.keyWeightBytes;
        const deletes = Array.from({ length }, (_, at) => ({ type: 'del', key: `${at}` }) as const);
        const [leader, stallMs] = [cluster.leaderOf(1), 120];
        let [runs, longestMs] = [0, 0];
        // Each part stalls the leader when it is prepared, and again when it is written.
        const stalling = (shorten: PreparedWrites['shorten']): PreparedWrites['shorten'] =>
          function (this: PreparedWrites, command, index) {
            const stalledMs = Math.max(0, (leader.clock?.pausedUntilMs ?? 0) - cluster.nowMs);
            if (command.length > 16 * KiB) cluster.pause(leader, stalledMs + stallMs);
            return shorten.call(this, command, index);
          };
        const endPuts = cluster.repeat(1, async () => {
          const beganMs = cluster.nowMs;
          await db.put('beside', 'v');
          longestMs = Math.max(longestMs, cluster.nowMs - beganMs);
        });
        wrapping(PreparedWrites.prototype, 'shorten', stalling, () => {
          const work = (tx: Parameters<Parameters<typeof db.transaction>[0]>[0]) => {
            runs++;
            return tx.batch(deletes);
          };
          cluster.wait(db.transaction(work, { protocol }));
          cluster.wait(db.getMany(deletes.slice(0, 200).map(({ key }) => key)));
        });
        endPuts();
        const events = machines.flatMap(({ events }, at) => events.slice(seen[at]));
        assert.deepEqual([runs, events.filter(({ event }) => event === 'leader lost')], [1, []]);
        assert.ok(longestMs < shards * stallMs, `a put waited ${longestMs} ms`);
      },
      {},
      { layout: { shards, areBusy: false } },
    ));
}

test.run();
