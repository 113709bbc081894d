/** A call that the store refuses counts once, and as failed, however often it was tried. */
// virtual-time: whole stores and clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ReplicaService } from '../../../src/cluster/replica/service/replica-service.ts';
import { routeOf } from '../../../src/cluster/router/routes/shard-route.ts';
import { timedCommit } from '../../../src/cluster/router/transactions/coordinated-commit.ts';
import { Themis } from '../../../src/index.ts';
import {
  codeOf,
  type ErrorCode,
  KiB,
  MiB,
  must,
  ThemisError,
} from '../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../src/runtime/io/index.ts';
import { CallMeter } from '../../../src/runtime/slo/index.ts';
import { columns, shardAt, shardColumns } from '../../../src/runtime/slo/tally.ts';
import { finished, newMachine, openOn } from '../../crash/memory-machine.ts';
import { FaultyFileSystem, MemoryFileSystem, MemoryStores } from '../../doubles/index.ts';
import { virtualClock, virtualTimers } from '../../fixtures/virtual-runtime.ts';
import { bytes, clusterOptions, openOnDisk } from '../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

const outcome = (call: Promise<unknown>) => call.then(() => 'ok', codeOf);
const large = 'x'.repeat(2 * KiB);

async function* chunks(text: string) {
  yield Buffer.from(text);
}

type Calls = Readonly<Record<string, (db: Themis) => Promise<unknown>>>;

const growing: Calls = {
  put: (db) => db.put('a', '1'),
  batch: (db) => db.batch().put('a', '1').write(),
  'conditional put': (db) => db.put('new', '1', { ifAbsent: true }),
  update: (db) => db.update('a', () => '2'),
  transaction: (db) => db.transaction((tx) => tx.put('a', '2')),
  putStream: (db) => db.putStream('a', chunks('1')),
  'large put': (db) => db.put('a', large),
  'large update': (db) => db.update('a', () => large),
  'large stream': (db) => db.putStream('a', chunks(large)),
};
const deleting: Calls = {
  del: (db) => db.del('a'),
  clear: (db) => db.clear(),
  'deleting transaction': (db) => db.transaction((tx) => tx.del('a')),
};

function fill(files: MemoryFileSystem): void {
  const create = files.stat('/other') === null;
  const other = files.open('/other', { access: 'read-write', create });
  other.truncate(other.size() + files.space('/').freeBytes);
  other.close();
}

async function plainStore() {
  const machine = newMachine(64 * MiB);
  const faulty = new FaultyFileSystem(machine.files);
  const { store, clock, backend } = await openOn(machine, { inlineBytesMax: KiB }, faulty);
  const db = new Themis('/data', {}, async () => store, clock);
  await db.put('a', '0');
  const tick = (): void => {
    backend.tick();
    clock.advance(1_000);
  };
  const ended = (call: Promise<unknown>) => finished(outcome(call), tick);
  /** Each call has to end with the code, and to count as one failed call. */
  const assertRefused = async (calls: Calls, code: ErrorCode): Promise<void> => {
    const meter = must(store.calls, 'it is measured');
    const wrong: string[] = [];
    for (const [name, call] of Object.entries(calls)) {
      const before = meter.total();
      const result = await ended(call(db));
      const added = meter.total().include(before, -1);
      const found = `${result} ${added.calls} ${added.get(columns.failedCalls)}`;
      if (found !== `${code} 1 1`) wrong.push(`${name}: ${found}`);
    }
    assert.equal(wrong, []);
  };
  return { db, files: machine.files, faulty, tick, ended, assertRefused };
}

test('a plain store on a full disk refuses and counts every write, and then goes on', async () => {
  const { db, files, tick, ended, assertRefused } = await plainStore();
  do {
    fill(files);
    tick();
  } while ((await ended(db.put('b', 'b'.repeat(KiB)))) === 'ok');
  fill(files);
  await assertRefused(growing, 'THEMIS_DISK_FULL');
  const failed = async () => (await db.slo()).failed_calls;
  const before = await failed();
  for (const other of [() => db.lease('l', { ttlMs: 5_000 }), () => db.takeSnapshot()]) {
    assert.is(await ended(other()), 'THEMIS_DISK_FULL');
  }
  assert.is(await failed(), before, 'they are not calls');
  files.unlink('/other');
  while ((await ended(db.put('b', 'b'))) !== 'ok') tick();
  assert.is(await ended(db.put('a', large)), 'ok');
  await ended(db.close());
});

test('a plain store whose log has failed counts every write', async () => {
  const { db, faulty, ended, assertRefused } = await plainStore();
  await db.put('large', large);
  faulty.inject({ operation: 'write', path: '/data/log', error: 'EIO' });
  assert.is(await ended(db.put('b', 'b')), 'THEMIS_LOG_FAILED');
  await assertRefused({ ...growing, ...deleting }, 'THEMIS_LOG_FAILED');
  await ended(db.close());
});

function countsOf(calls: CallMeter): [calls: number, failed: number] {
  const total = calls.total();
  return [total.calls, total.get(columns.failedCalls)];
}

test('a node counts each of many puts once, although its session repeats them', async () => {
  const fileSystem = new MemoryFileSystem({ capacityBytes: 128 * MiB });
  const options = clusterOptions({ shards: 1, segmentBytes: 512 * KiB });
  const disk = { fileSystem, stores: new MemoryStores() };
  const store = await openOnDisk(disk, options, fileSystem, true);
  const calls = new CallMeter({ clock: virtualClock, timers: virtualTimers }, 'followed');
  const services = store.cluster.nodes.map((node, at) => {
    const host = must(node?.hosts[1], 'the node has the shard');
    return new ReplicaService(host, at + 1, 0, { calls, timedAt: 'replicas' });
  });
  const deps = { timers: virtualTimers, keepAlive: keepProcessAlive, services: () => services };
  const { writer, leader } = routeOf(1, deps, { moved: () => undefined });
  const put = () => outcome(writer.write([{ type: 'put', key: bytes('k'), value: bytes('v') }]));
  const operations = async () => {
    return Number(
      /^themis_engine_operations_total.*"put"} (\d+)/m.exec(await store.metrics())?.[1],
    );
  };
  try {
    while ((await put()) === 'ok') fill(fileSystem);
    const [before, operationsBefore] = [calls.total(), await operations()];
    const codes = await Promise.all(Array.from({ length: 20 }, put));
    assert.equal([...new Set(codes)], ['THEMIS_DISK_FULL']);
    // A follower sends a read on to the leader.
    const ahead = { kind: 'applied', from: 2 ** 40 } as const;
    for (const service of services) await outcome(service.getMany([bytes('k')], ahead));
    const added = calls.total().include(before, -1);
    assert.equal([added.calls, added.get(columns.failedCalls)], [20, 20]);
    assert.is(added.get(shardAt(1) + shardColumns.calls), 23);
    assert.is((await operations()) - operationsBefore, 20);
  } finally {
    writer.close();
    leader.close();
    await store.close();
  }
});

test('a commit counts unless its router repeats it, or counts it as given up', async () => {
  const operations = [{ type: 'del', key: bytes('k') }] as const;
  const reads = { tracked: null };
  const commit = { parts: [{ shard: 1, reads, operations, ticket: null }] };
  const cases: [ErrorCode | null, calls: number, failed: number][] = [
    [null, 1, 0],
    ['THEMIS_DISK_FULL', 1, 1],
    ['THEMIS_FENCED', 1, 0],
    ['THEMIS_NOT_LEADER', 0, 0],
    ['THEMIS_SLOT_MOVED', 0, 0],
    ['THEMIS_TRANSACTION_CONFLICT', 0, 0],
    ['THEMIS_OUTCOME_UNKNOWN', 0, 0],
    ['THEMIS_OVERLOADED', 0, 0],
  ];
  for (const [code, ...counts] of cases) {
    const calls = new CallMeter({ clock: virtualClock, timers: virtualTimers }, 'followed');
    await timedCommit(calls, commit, async () => code && new ThemisError(code, 'refused'));
    assert.equal(countsOf(calls), counts, `${code}`);
  }
  const calls = new CallMeter({ clock: virtualClock, timers: virtualTimers }, 'followed');
  assert.throws(() => {
    return timedCommit(calls, commit, () => {
      throw new ThemisError('THEMIS_NOT_LEADER', 'refused');
    });
  });
  assert.equal(countsOf(calls), [0, 0]);
});

test.run();
