/** Conditional writes and increments that leaders check, through lost answers and failovers. */
import assert from 'node:assert/strict';
import { test } from 'uvu';
import type { NodeProcess } from '../../../src/cluster/member/start/node-process.ts';
import { CallCheck } from '../../../src/network/session/access/session-guard.ts';
import { TransactionRunner } from '../../../src/protocols/transaction/index.ts';
import { RetryTurns } from '../../../src/protocols/transaction/retry-turns.ts';
import { codeOf, KiB, must } from '../../../src/runtime/base/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import type { ShardCommand, ShardService } from '../../../src/store/contract/index.ts';
import { testProbes } from '../probe-table.ts';
import { spyOn } from './call-counts.ts';
import { DirectedCluster } from './directed-cluster.ts';
import { publicStoreOf } from './isolation-user.ts';
import { SimClientProcess } from './sim-client-process.ts';
import type { SimMachine } from './sim-machine.ts';

const { kernel } = loadKernel();
const layout = { shards: 1, snapshotLogBytes: 64 * KiB, segmentBytes: 64 * KiB };
const withOneShard = (script: (cluster: DirectedCluster) => void) =>
  DirectedCluster.with(1, script, {}, { layout });
const outcomeOf = (call: Promise<unknown>) => call.catch(codeOf);
const ifAbsent = { ifAbsent: true };
const add = (key: string, by: number) => ({ type: 'increment', key, by }) as const;
const unbounded = { min: -Infinity, max: Infinity, expiresMs: undefined };
const increment: ShardCommand = {
  steps: [{ type: 'add', key: Buffer.from('count'), by: 1, ...unbounded }],
  wantsVersion: false,
};

function secondClient(cluster: DirectedCluster, name = 'writer') {
  const { land, machines, run } = cluster;
  const { scheduler, note, fail } = run;
  const places = machines.map(({ address }) => address);
  const own = { name, places, kernel, random: run.random.stream(name) };
  const client = new SimClientProcess({ ...own, scheduler, land, note, fail, lost: () => null });
  run.until(10_000, 'it connects', () => (client.store === null ? 'it does not' : null));
  return cluster.wait(publicStoreOf(must(client.store, 'it is connected'), scheduler));
}

/** The first client's connection to the leader. */
function leaderService(cluster: DirectedCluster): ShardService {
  return must(cluster.client.store?.leaders[0]?.current, 'the client knows the leader');
}

function isolate(cluster: DirectedCluster, leader: SimMachine): void {
  for (const { address } of cluster.machines.filter((one) => one !== leader)) {
    cluster.land.cut(leader.address, address);
    cluster.land.cut(address, leader.address);
  }
}

/** The calls that nodes answer while `work` runs. */
function callsOf(cluster: DirectedCluster, work: () => Promise<unknown>): number {
  let calls = 0;
  const end = spyOn(CallCheck.prototype, 'check', () => calls++);
  try {
    cluster.wait(work());
  } finally {
    end();
  }
  return calls;
}

/** Writes until the logs have dropped their start, and then fills the first window of a search. */
function compactLog(cluster: DirectedCluster): void {
  const writer = secondClient(cluster);
  const history = () => outcomeOf(leaderService(cluster).history(10, {}));
  for (let at = 0; cluster.wait(history()) !== 'THEMIS_REVISION_COMPACTED'; at++) {
    assert.ok(at < 500, 'the log is compacted');
    cluster.wait(Promise.all([1, 2, 3, 4].map((key) => writer.put(`${key}`, 'x'.repeat(4 * KiB)))));
    cluster.pass(50);
  }
  for (let at = 0; at < 32; at++) cluster.wait(writer.put('small', ''));
}

test('a command is one call, also if it is refused, and after a long pause', () =>
  withOneShard((cluster) => {
    const { db } = cluster;
    let version = cluster.wait(db.putVersioned('key', '1'));
    const commands = [
      async () => {
        version = await db.putVersioned('key', '2', { ifVersion: version });
      },
      () => assert.rejects(db.put('key', '3', ifAbsent), { message: /"key" has a value of/ }),
      () => db.del('key', { ifVersion: version }),
      () => db.batch(['a', 'b'].map((key) => ({ type: 'put', key, value: key, ...ifAbsent }))),
      () => db.increment('count'),
      () => db.commit([add('count', 1), add('other', 2), { type: 'del', key: 'b' }]),
      () => assert.rejects(db.commit([{ ...add('count', 1), max: 0 }])),
      () => assert.rejects(db.increment('a'), { code: 'THEMIS_VALUE_NOT_INTEGER' }),
    ];
    for (const [at, command] of commands.entries()) {
      cluster.pass(7_000);
      assert.equal(callsOf(cluster, command), 1, `command ${at}`);
    }
  }));

test('increments of one key by two clients never run again', () =>
  withOneShard((cluster) => {
    const clients = [cluster.db, secondClient(cluster)];
    for (const db of clients) cluster.wait(db.increment('count', 0));
    const sums: number[] = [];
    const loops = () =>
      clients.map(async (db) => {
        for (let at = 0; at < 20; at++) sums.push(await db.increment('count'));
      });
    assert.equal(
      callsOf(cluster, () => Promise.all(loops())),
      40,
    );
    assert.equal(new Set(sums).size, 40);
    assert.equal(cluster.wait(cluster.db.get('count')), '40');
  }));

test('increments that wait for a turn on their key all count', () =>
  withOneShard((cluster) => {
    const clients = [cluster.db, secondClient(cluster)];
    for (const db of clients) cluster.wait(db.increment('count', 0));
    const { commits } = leaderService(cluster);
    const ticket = cluster.wait(commits.takeTurn({ keys: ['count'], spans: [] }));
    const sums = Promise.all(clients.map((db) => db.increment('count')));
    cluster.pass(20);
    // No further call shows that neither has fallen back to a transaction.
    const leave = () => commits.leaveTurn(must(ticket, 'it has a turn')).then(() => sums);
    assert.equal(callsOf(cluster, leave), 1);
    assert.deepEqual(cluster.wait(sums).sort(), [1, 2]);
  }));

/** Each loses the answer to the next command, or the command itself. */
const faults: Record<string, (cluster: DirectedCluster, call: () => void) => void> = {
  'the leader dies after the commit': (cluster, call) => {
    const leader = cluster.leaderOf(1);
    cluster.land.cut(leader.address, cluster.client.name);
    call();
    cluster.pass(50);
    leader.end('power');
  },
  'the leader dies before the commit': (cluster, call) => {
    const leader = cluster.leaderOf(1);
    isolate(cluster, leader);
    call();
    cluster.pass(50);
    leader.end('power');
  },
  'the answer is lost, and the leader stays': (cluster, call) => {
    cluster.land.cut(cluster.leaderOf(1).address, cluster.client.name);
    call();
  },
  'the leader freezes with the command in its socket': (cluster, call) => {
    cluster.pause(cluster.leaderOf(1), 5_000);
    call();
  },
};

for (const [fault, strike] of Object.entries(faults)) {
  for (const isOld of [false, true]) {
    const when = `${fault}${isOld ? ', in a session older than the log' : ''}`;
    test(`commands take effect once, with their results, if ${when}`, () =>
      withOneShard((cluster) => {
        const { db } = cluster;
        cluster.wait(db.increment('count', 40));
        if (isOld) compactLog(cluster);
        const calls: Promise<unknown>[] = [];
        strike(cluster, () => {
          calls.push(db.increment('count', 2), db.putVersioned('versioned', '', ifAbsent));
          calls.push(db.commit([add('x', 5), add('y', -1), add('x', 2)]));
          calls.push(db.put('plain', '', ifAbsent));
        });
        const [sum, version, committed] = cluster.wait(Promise.all(calls));
        cluster.land.heal();
        cluster.pass(6_000);
        assert.deepEqual(committed, { sums: [5, -1, 7] });
        assert.deepEqual(cluster.wait(db.getMany(['x', 'y'])), ['7', '-1']);
        assert.equal(sum, 42);
        assert.equal(cluster.wait(db.get('count')), '42');
        assert.equal(version, cluster.wait(db.getEntry('versioned'))?.version);
      }));
  }
}

test('a refused command stays refused, though a later one of its session is in the log', () =>
  withOneShard((cluster) => {
    const { db } = cluster;
    cluster.wait(db.put('taken', 'first', ifAbsent));
    const calls: Promise<unknown>[] = [];
    faults['the leader dies after the commit']?.(cluster, () => {
      calls.push(...['taken', 'free'].map((key) => outcomeOf(db.put(key, 'second', ifAbsent))));
    });
    assert.deepEqual(cluster.wait(Promise.all(calls)), ['THEMIS_VERSION_CONFLICT', undefined]);
  }));

test('a command that arrives after its session was attached is not written', () =>
  withOneShard((cluster) => {
    cluster.wait(cluster.db.put('key', ''));
    const service = leaderService(cluster);
    const { session } = cluster.wait(service.openCommands());
    const send = (sequence: number) =>
      service.command({ session, sequence, name: `n${sequence}` }, increment);
    // A turn on the key makes the first command wait at the leader.
    const ticket = cluster.wait(service.commits.takeTurn({ keys: ['count'], spans: [] }));
    const waiting = send(1);
    cluster.pass(20);
    assert.equal(cluster.wait(service.attachSession(session)).newest, 0);
    cluster.wait(service.commits.leaveTurn(must(ticket, 'it has a turn')));
    for (const answer of [waiting, send(2)])
      assert.equal(cluster.wait(answer).outcome.kind, 'closed');
    assert.equal(cluster.wait(cluster.db.get('count')), undefined);
  }));

test('a session stays closed when its leader leads again', () =>
  withOneShard((cluster) => {
    cluster.wait(cluster.db.put('key', ''));
    const [leader, service] = [cluster.leaderOf(1), leaderService(cluster)];
    const other = must(
      cluster.machines.find((one) => one !== leader),
      'there are three',
    );
    const { session } = cluster.wait(service.openCommands());
    for (const [from, to] of [
      [leader, other],
      [other, leader],
    ] as const) {
      from.handOver(1, to);
      cluster.pass(300);
      assert.equal(cluster.leaderOf(1), to);
    }
    assert.equal(
      cluster.wait(service.command({ session, sequence: 1, name: 'late' }, increment)).outcome.kind,
      'closed',
    );
  }));

test('a deposed leader refuses no write for a value that its successor has deleted', () =>
  withOneShard((cluster) => {
    const writer = secondClient(cluster);
    cluster.wait(cluster.db.put('key', 'old', ifAbsent));
    const [leader, service] = [cluster.leaderOf(1), leaderService(cluster)];
    isolate(cluster, leader);
    // The pause hides the election from the leader. The calls keep the connection open.
    cluster.pause(leader, 1_500);
    const resumesMs = cluster.nowMs + 1_500;
    let isDeleted = false;
    writer.del('key').then(() => (isDeleted = true), cluster.run.fail);
    while (cluster.nowMs < resumesMs - 100) {
      service.witness?.([]).catch(cluster.run.fail);
      cluster.pass(100);
    }
    cluster.pass(Math.max(0, resumesMs - cluster.nowMs - 10));
    assert.ok(isDeleted);
    assert.equal(cluster.wait(outcomeOf(cluster.db.put('key', 'new', ifAbsent))), undefined);
  }));

test('a refusal waits for the commit of the value that it has read', () =>
  withOneShard((cluster) => {
    const writer = secondClient(cluster);
    cluster.wait(Promise.all([cluster.db, writer].map((db, at) => db.put(`${at}`, '', ifAbsent))));
    // Confirmations need no disk, so they overtake the write.
    for (const machine of cluster.machines) machine.slowDown(100);
    const written = writer.put('key', 'first', ifAbsent);
    cluster.pass(4);
    const refused = outcomeOf(cluster.db.put('key', 'second', ifAbsent));
    assert.equal(cluster.wait(refused), 'THEMIS_VERSION_CONFLICT');
    const [value] = cluster.wait(
      leaderService(cluster).getMany([Buffer.from('key')], { kind: 'applied', from: 0 }),
    );
    assert.equal(value?.toString(), 'first');
    cluster.wait(written);
  }));

test('a command waits for the lock of a prepared transaction, and then sees its write', () =>
  withOneShard((cluster) => {
    const { db } = cluster;
    cluster.wait(db.increment('count'));
    const { calls: commits } = (cluster.leaderOf(1).node as NodeProcess).store().routeTo(1);
    const operations = ['count', 'key'].map((key) => {
      return { type: 'put', key: Buffer.from(key), value: Buffer.from('10') } as const;
    });
    const reads = { tracked: null };
    cluster.wait(commits.prepare('locking', { home: null, reads, operations, ticket: null }));
    const calls = Promise.all([db.increment('count'), outcomeOf(db.put('key', '', ifAbsent))]);
    cluster.pass(200);
    cluster.wait(commits.decide('locking', []));
    cluster.wait(commits.finishAll([{ transaction: 'locking', isCommitted: true }]));
    assert.deepEqual(cluster.wait(calls), [11, 'THEMIS_VERSION_CONFLICT']);
  }));

test('a counter gets its TTL by one call', () =>
  withOneShard((cluster) => {
    const { db } = cluster;
    cluster.wait(db.increment('count'));
    // A client's first TTL may make it ask for the nodes' time.
    cluster.wait(db.put('other', '', { ttlMs: 60_000 }));
    const calls = callsOf(cluster, () => db.increment('count', 1, { ttlMs: 60_000 }));
    assert.equal(calls, 1);
    assert.ok(cluster.wait(db.getEntry('count'))?.expiresMs);
  }));

test('a signal aborts a command until it is sent', () =>
  withOneShard((cluster) => {
    const abortedAfter = (ms: number, key: string) => {
      const controller = new AbortController();
      const put = outcomeOf(cluster.db.put(key, '', { ...ifAbsent, signal: controller.signal }));
      cluster.pass(ms);
      controller.abort();
      cluster.pass(1_000);
      return cluster.wait(Promise.all([put, cluster.db.has(key)]));
    };
    cluster.land.delay(cluster.leaderOf(1).address, cluster.client.name, 50);
    assert.deepEqual(abortedAfter(20, 'while its session opens'), ['THEMIS_ABORTED', false]);
    assert.deepEqual(abortedAfter(20, 'on its way'), ['THEMIS_OUTCOME_UNKNOWN', true]);
  }));

/** Eight workers of each client add to the same counters in all shards, `rounds` times each. */
function countTogether(cluster: DirectedCluster, rounds: number) {
  const clients = [cluster.db, secondClient(cluster), secondClient(cluster, 'third')];
  const keys = Array.from({ length: 12 }, (_, at) => `count${at}`);
  const sums: number[] = [];
  const workers = Array.from({ length: 24 }, async (_, worker) => {
    const db = must(clients[worker % 3], 'there are three');
    for (let round = 0; round < rounds; round++) {
      const result = await db.commit(keys.map((key) => add(key, 1)));
      assert.equal(new Set(result.sums).size, 1);
      sums.push(...result.sums.slice(0, 1));
    }
  });
  return (): void => {
    cluster.wait(Promise.all(workers));
    const total = 24 * rounds;
    const wanted = Array.from({ length: total }, (_, at) => at + 1);
    assert.deepEqual(
      sums.sort((one, other) => one - other),
      wanted,
    );
    assert.deepEqual(new Set(cluster.wait(cluster.db.getMany(keys))), new Set([`${total}`]));
  };
}

test('the commits of three clients over shards share transactions, which seldom conflict', () =>
  DirectedCluster.with(1, (cluster) => {
    let [commits, conflicts] = [0, 0];
    const ends = [
      spyOn(TransactionRunner.prototype, 'run', () => commits++),
      spyOn(RetryTurns.prototype, 'take', () => conflicts++),
    ];
    try {
      countTogether(cluster, 20)();
    } finally {
      for (const end of ends) end();
    }
    assert.ok(commits <= 480 / 3, `${commits} transactions`);
    assert.ok(conflicts <= commits / 10, `${conflicts} conflicts`);
  }));

test('a lease that ends during a conflict fails no commit of its group', () =>
  DirectedCluster.with(1, (cluster) => {
    const operations = Array.from({ length: 12 }, (_, at) => add(`count${at}`, 1));
    const lease = cluster.wait(cluster.db.lease('l'));
    const { run } = TransactionRunner.prototype;
    let commits = 0;
    // The first commit runs alone. That of the group is refused, and the lease ends meanwhile.
    const refusing: typeof run = function (this: TransactionRunner, work, budget) {
      const commit: typeof work.commit = async (attempt) => {
        if (++commits !== 2) return work.commit(attempt);
        await lease.release();
        attempt.runAgain();
        return work.commit(attempt);
      };
      return run.call(this, { ...work, commit }, budget) as never;
    };
    TransactionRunner.prototype.run = refusing;
    const calls = Array.from({ length: 9 }, (_, at) => {
      return outcomeOf(cluster.db.commit(operations, at === 4 ? { lease } : {}));
    });
    try {
      assert.equal(cluster.wait(Promise.all(calls))[4], 'THEMIS_FENCED');
    } finally {
      TransactionRunner.prototype.run = run;
    }
    assert.equal(cluster.wait(cluster.db.get('count0')), '8');
  }));

test('an aborted commit leaves its group, and the others still share one transaction', () =>
  DirectedCluster.with(1, (cluster) => {
    const operations = Array.from({ length: 12 }, (_, at) => add(`count${at}`, 1));
    const stop = new AbortController();
    let commits = 0;
    // The first commit runs alone, and the signal fires when the second group begins.
    const end = spyOn(TransactionRunner.prototype, 'run', () => ++commits === 2 && stop.abort());
    const calls = Array.from({ length: 9 }, (_, at) => {
      return outcomeOf(cluster.db.commit(operations, at === 4 ? { signal: stop.signal } : {}));
    });
    try {
      assert.equal(cluster.wait(Promise.all(calls))[4], 'THEMIS_ABORTED');
    } finally {
      end();
    }
    assert.deepEqual([commits, cluster.wait(cluster.db.get('count0'))], [3, '8']);
  }));

test('commits that share transactions take effect once if a leader dies', () =>
  DirectedCluster.with(1, (cluster) => {
    const check = countTogether(cluster, 6);
    cluster.pass(150);
    cluster.leaderOf(1).end('power');
    check();
  }));

testProbes(test, import.meta.url);
test.run();
