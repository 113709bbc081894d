/**
 * The bytes of every call and answer, which released builds rely on. wire.txt has for each step the
 * calls (`>` method, arguments), their answers (`<`), the calls that reach the stubs behind the
 * other end, and the result (`=`). `--rewrite` writes it anew: the bytes of a call never change.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Caller } from '../../../src/network/frames/index.ts';
import { methods } from '../../../src/network/session/calls/table.ts';
import {
  askNodes,
  givenUpSender,
  RemoteFragments,
  RemoteNode,
  RemoteShard,
  RemoteStore,
} from '../../../src/network/session/index.ts';
import { RelayedPort } from '../../../src/network/session/node-client/relayed-port.ts';
import {
  shardsBehind,
  takeLocalTurn,
} from '../../../src/network/session/store-client/store-connection.ts';
import { DirectLink } from '../../../src/network/session/store-client/store-link.ts';
import { keepProcessAlive, nodeClock } from '../../../src/runtime/io/index.ts';
import {
  asInternal,
  BlobReference,
  JoinedCopies,
  type StoreCursor,
} from '../../../src/storage/state/index.ts';
import type { OpenedRanges, ShardCommand } from '../../../src/store/contract/index.ts';
import type { ChangeFeed } from '../../../src/store/watch/index.ts';
import { StreamSource } from '../../../src/store/writes/index.ts';
import { b, Recorder, shown, stubbedNode, stubbedStore, timers } from './recorded-ends.ts';

type Steps = Readonly<Record<string, () => unknown>>;

const recorder = new Recorder();
const loop = { timers, keepAlive: keepProcessAlive };
const serveNode = stubbedNode(recorder);
const connect = () => recorder.connect(serveNode);
const node = new RemoteNode({ ...loop, number: 1, connect, lost: () => undefined });
const shard = new RemoteShard(node, 130);
const { commits, coordinator, moves, values } = shard;
const command: ShardCommand = {
  wantsVersion: true,
  steps: [
    { type: 'check', key: b('c'), version: 200 },
    { type: 'put', key: b('a'), value: b('1'), expiresMs: 5_000 },
    { type: 'del', key: b('b') },
    {
      type: 'add',
      key: b('n'),
      by: -3,
      min: -9,
      max: Infinity,
      expiresMs: 5_000,
      addsExpiry: true,
    },
    { type: 'assume', key: b('d'), value: b('') },
    { type: 'assume', key: b('e'), value: undefined },
    { type: 'refuse', key: b('r') },
  ],
};
const caller = new Caller(recorder.connect(stubbedStore(recorder)), loop);
const store = new RemoteStore(new DirectLink(caller));
const policy = { clock: nodeClock(), timers } as never;
const peer = { isLeaving: false, lossMark: () => '', isHeard: () => true };
const fragments = new RemoteFragments({ ...peer, remote: node, policy });

const newest = { kind: 'newest' } as const;
const keys = [b('a'), b('none'), b('empty')];
const range = { gte: b('a'), lt: b('z'), reverse: true };
const span = { low: 'a', high: null };
const point = { ballot: 3, version: 300 };
const put = { type: 'put', key: b('a'), value: b('1'), expiresMs: 5_000 } as const;
const operations = [put, asInternal({ type: 'del', key: b('b') } as const)];
const large = { type: 'blob', key: b('c'), value: b('manifest') } as const;
const tracked = { tracked: { ...point, keys: ['a'], spans: [span] } };
const part = { reads: { ...tracked, expiresMs: 7 }, operations, ticket: 6 };
const fragment = { blob: 200, stripe: 1, number: 2 };
const fence = { group: 1, ballot: 3 };
const end = (transaction: string) => ({ transaction, isCommitted: true });

async function turns(): Promise<void> {
  for (let turn = 0; turn < 12; turn++) await new Promise(setImmediate);
}

async function scan(cursor: StoreCursor | null): Promise<unknown> {
  const first = await cursor?.nextv(1);
  cursor?.seek(b('b'));
  const pages = [first, await cursor?.nextv(5), await cursor?.nextv(5)];
  await cursor?.close();
  return pages;
}

async function all(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const read: Uint8Array[] = [];
  for await (const chunk of chunks) read.push(chunk);
  return read;
}

async function follow(feed: ChangeFeed): Promise<unknown> {
  const follower = feed.follow();
  const first = await follower.next({ removed: [], added: [{ number: 1, span }] });
  const second = await follower.next({ removed: [1], added: [] });
  follower.wake();
  follower.close();
  return [first, second];
}

/** The answer with the entries of its cursor. `moveSteps` records `mustMove`. */
async function scanned({ mustMove: _, ...one }: Pick<OpenedRanges, 'cursor' | 'mustMove'>) {
  return { ...one, cursor: await scan(one.cursor) };
}

function shardsOf(shards: readonly number[], confirms: boolean) {
  return shards.map((one) => ({ shard: one, since: point, confirms }));
}

function openRanges(count: number, shards: readonly number[]): Promise<OpenedRanges> {
  const request = { range, count, leadsAll: false, shards: shardsOf(shards, true), promisesOf: [] };
  return shard.openRanges(request);
}

const shardSteps: Steps = {
  get: () => Promise.all(keys.map((key) => shard.getMany([key], newest))),
  getMany: () => shard.getMany(keys, { kind: 'applied', from: 200 }),
  'keys only': () => shard.getMany([b('a')], newest, true),
  'no keys': () => shard.getMany([], newest),
  'no such shard': () => new RemoteShard(node, 9).mark(),
  stat: () => Promise.all([shard.stat(b('a')), shard.stat(b('none'))]),
  scan: () => scan(shard.iterate(asInternal({ gt: b('a'), lte: b('z') }), newest)),
  hold: async () => {
    const at = { kind: 'held', version: await shard.hold() } as const;
    const read = [await shard.getMany(keys, at), await scan(shard.iterate(range, at))];
    shard.release(at.version);
    return read;
  },
  pause: async () => {
    const paused = await shard.pause(250);
    await paused.resume();
    paused.close();
    return paused;
  },
  size: () => shard.space.approximateSize(b('a'), b('z')),
  compact: () => shard.space.compact(b('a'), b('z')),
  totals: () => shard.space.totals(),
  feed: async () => {
    const feed = await shard.changes(range);
    const page = await feed.read({ after: 200, position: 0 }, { gte: b('b') });
    return [feed.version, page, await feed.areGone(keys)];
  },
  follow: async () => follow(await shard.changes({})),
  history: () => shard.history(200, range),
  origin: () => shard.origin(),
  attach: () => Promise.all([shard.attachSession(null), shard.attachSession(200)]),
  write: () => shard.write({ client: 200, sequence: 4, after: 3, operations }),
  'write a manifest': () => {
    return shard.write({ client: 200, sequence: 5, after: 4, operations: [put, large] });
  },
  mark: () => shard.mark(),
  confirm: () => shard.confirm(),
  clear: () => Promise.all([shard.clear(300, range), shard.clear(300, keys)]),
  'unnamed values': () => Promise.all([shard.unnamedValues([1, 200]), shard.unnamedValues([1])]),
  'repair values': () => shard.repairValues('scrub', { after: 1, value: 2, stripes: 3 }),
  'end a generation': () => moves.end(2, [1, 4_000]),
  'entries of slots': () => moves.entries(b('a'), [1, 4_000]),
  'changes of slots': () => moves.changes(null),
  'clear slots': () => moves.clear(b('a')),
};

const commitSteps: Steps = {
  track: () => commits.track({ keys, span, withVersions: true, keepMs: 2_000 }),
  turn: async () => commits.leaveTurn((await commits.takeTurn({ keys: ['a'], spans: [] })) ?? 0),
  check: () => commits.checkReads(tracked),
  prepare: () => commits.prepare('a', { ...part, home: 1 }),
  decide: () => commits.decide('a', [2, 130]),
  stage: () => commits.stage('a', 1, [2, 130]),
  forget: () => commits.forget('a'),
  committed: () => commits.areCommitted(['a', 'b']),
  staged: () => commits.areStaged(['a', 'b']),
  finish: () => commits.finishAll(['a', 'b'].map(end)),
  vote: () => commits.ask('a', { kind: 'attempt', number: 2, verdict: 'commit' }),
  parts: () => commits.parts({ id: 'a' } as never),
  resolve: () => commits.resolve('a'),
  commit: () => {
    const parts = [1, 130].map((number) => ({ ...part, shard: number }));
    return coordinator.commit({ name: 'a', protocol: 'three-phase', parts });
  },
  'commit a manifest': () => {
    const parts = [{ ...part, shard: 1, operations: [large] }];
    return coordinator.commit({ name: 'b', protocol: 'percolator', parts });
  },
  'commit under a ballot': () => {
    const parts = [{ ...part, shard: 1 }];
    return coordinator.commit({ name: 'c', protocol: 'two-phase', parts, ballot: 300 });
  },
  outcome: () => Promise.all([coordinator.outcomeOf('a'), coordinator.outcomeOf('b')]),
  cut: async () => {
    const cut = coordinator.cut(null);
    const ofRange = coordinator.cut(range);
    await Promise.all([cut.taken, ofRange.taken]);
    const read = [await cut.getMany(keys), await scan(cut.iterate(range)), await cut.shardCuts()];
    cut.release();
    ofRange.release();
    return read;
  },
  lease: () => coordinator.arbiterOf(130).ask({ kind: 'acquire' } as never),
  'record a clear': () => {
    const marks = [130, 2].map((number) => ({ shard: number, upTo: 300 + number }));
    return coordinator.recordClear(marks, range);
  },
  'status of a lease': () => coordinator.arbiterOf(130).statusOf('job'),
};

function readFragment(bytes: number): Promise<unknown> {
  const slab = { bytes: b('......') };
  const use = (sealed: Uint8Array) => slab.bytes.set(sealed, 1);
  return fragments.read({ ...fragment, digest: 300 }, bytes, use).then((isRead) => [isRead, slab]);
}

const nodeSteps: Steps = {
  'stage a value': () => values.stage([b('one'), b('two')]),
  'continue a value': () => values.stage(Object.assign([b('one')], { isCut: true }), b('begun')),
  'keep values': () => Promise.all([values.keep(keys, false), values.keep(keys, true)]),
  'abandon a value': () => values.abandon(b('manifest')),
  'read a value': () => all(values.read(b('manifest'), { start: 2, end: 200 })),
  'append a fragment': () => {
    const memory = { bytes: b('.frag.') };
    return fragments.append(fragment, { memory, offset: 1, bytes: 4 } as never);
  },
  'read a fragment': () => Promise.all([readFragment(4), readFragment(3)]),
  'find fragments': () => Promise.all([fragments.find(keys), fragments.find(keys, fence)]),
  'verify fragments': () => fragments.verify(1, 200, b('manifest')),
  'has a snapshot': () => fragments.hasSnapshot(130),
  'space for fragments': () => fragments.space(),
  'drop a fragment': () => fragments.drop(fragment, fence),
  'remove fragments': () => fragments.remove([{ blob: 200, stripes: 2, width: 6 }]),
  report: () => node.report(),
  events: () => node.events({ level: 'info' }),
  clock: () => node.wallClock(),
  snapshot: () => node.takeSnapshot(),
  observe: () => askNodes([node], { sums: [60], slotSeconds: 0 }, { timers }),
  'observe calls': () =>
    askNodes([node], { sums: [], slotSeconds: 0, withCalls: true }, { timers }),
  'count sagas': () => node.countSagas([['called', 'running', true]]),
  'count abandoned calls': () => givenUpSender(() => [node])(),
  relay: async () => {
    const port = new RelayedPort(node.caller(), 2);
    const echoed = new Promise((received) => {
      port.listener = { received, drained: () => undefined, ended: () => undefined };
    });
    port.send(Buffer.from('01000000020100000022', 'hex'));
    const frame = await echoed;
    await turns();
    port.end();
    return frame;
  },
};

const storeSteps: Steps = {
  put: () => store.put(b('a'), b('1')),
  delete: () => store.delete(b('a')),
  batch: () => store.write(operations),
  'get from a store': () => Promise.all(keys.map((key) => store.get(key))),
  has: () => Promise.all(keys.map((key) => store.has(key))),
  'clear a store': () => Promise.all([store.clear(range, 200), store.clear({}, 1 / 0)]),
  'at a snapshot': async () => {
    const snapshot = store.acquireSnapshot();
    const backup = store.acquireSnapshot('backup');
    const read = [await store.has(b('a'), snapshot), await store.getMany(keys, snapshot)];
    await store.clear(range, 0, snapshot);
    store.releaseSnapshot(snapshot);
    store.releaseSnapshot(backup);
    return read;
  },
  'put a stream': () => store.putStream(b('a'), new StreamSource([b('one')]), { ttlMs: 5_000 }),
  'restore a stream': () => store.putStream(b('a'), new StreamSource([b('one')], {}, 'owner')),
  'get a stream': () => all(store.getStream(b('a'), {})),
  'get a large value': () => store.whole(new BlobReference(b('manifest'))),
  repair: () => {
    const repaired = store.blobs.repair({ kind: 'key', key: b('a') }, () => undefined);
    return repaired.finally(() => store.blobs.askDevices?.());
  },
  metrics: () => store.metrics(),
  'lease of a store': () => store.arbitration.statusOf('job'),
  transaction: async () => {
    const leaders = shardsBehind(caller);
    const leave = await takeLocalTurn(caller, ['a']);
    const turn = await leaders.takeTurn(0, { keys: ['a'], spans: [span] });
    await leaders.confirmReads(0, tracked);
    await leaders.commit({ protocol: 'percolator', parts: [{ ...part, shard: 0 }], hasTurn: true });
    turn?.leave();
    leave();
    return turn?.ticket;
  },
  'scan of keys': () => scan(store.iterate({ keysOnly: true })),
};

const rangesSteps: Steps = {
  'refused ranges': () => openRanges(0, [130]).then(scanned),
  'open ranges': () => openRanges(1, [130]).then(scanned),
  'whole ranges': () => openRanges(5, [130]).then(scanned),
  'ranges of a missing shard': () => openRanges(5, [130, 9]).then(scanned),
  'ranges of one shard twice': () => openRanges(5, [130, 130]).then(scanned),
};

const held = { spans: [span], expiresMs: 7 };

const expirySteps: Steps = {
  'track at a time': () => {
    return commits.track({ keys, span: null, withVersions: false, keepMs: 2_000, wallMs: 5 });
  },
  'scan at a time': async () => {
    const version = await shard.hold();
    const read = await scan(shard.iterate(range, { kind: 'held', version, wallMs: 5 }));
    shard.release(version);
    return read;
  },
  'commit with held expiries': () => {
    const deadlines = { beforeMs: 9, held: new Map([[1, held]]) };
    const parts = [{ ...part, shard: 1 }];
    return coordinator.commit({ name: 'd', protocol: 'two-phase', parts, deadlines });
  },
  outlast: () => commits.outlast(held),
  'track a scan': async () => {
    const scanned = { span, scan: { range, count: 1, version: 300 } };
    const request = { ...scanned, keys: [], withVersions: false, keepMs: 2_000, wallMs: 5 };
    const { cursor, ...read } = await commits.track(request);
    return [read, cursor && (await scan(cursor))];
  },
};

const versionSteps: Steps = {
  'commit for the version': async () => {
    const answers: unknown[] = [];
    const onVersion = (version: number) => answers.push(version);
    const commit = { protocol: 'two-phase', parts: [{ ...part, shard: 1 }], onVersion } as const;
    answers.push(await coordinator.commit({ ...commit, name: 'a', ballot: 300 }));
    answers.push(await coordinator.commit({ ...commit, name: 'b' }));
    return answers;
  },
  'commit at the owner for the version': async () => {
    const versions: number[] = [];
    const onVersion = (version: number) => versions.push(version);
    const parts = [{ ...part, shard: 0 }];
    await shardsBehind(caller).commit({ protocol: 'two-phase', parts, onVersion });
    return versions;
  },
};

const moveSteps: Steps = {
  'must a cut move': async () => {
    const cut = coordinator.cut(null);
    return cut.mustMove?.().finally(() => cut.release());
  },
  'must a cursor move': async () => {
    const opened = await openRanges(1, [130]);
    return opened.mustMove?.().finally(() => opened.cursor?.close());
  },
};

async function count(): Promise<unknown> {
  const cursor = shard.iterate(range, newest);
  const counts = [await cursor.skip?.(), await cursor.skip?.()];
  await cursor.close();
  return counts;
}

const countSteps: Steps = {
  'count at the node': count,
};

const join = { prefix: b('r'), pointerAt: 1, stampAt: 2 };

const joinSteps: Steps = {
  'join at a node': () => {
    const shards = shardsOf([130], true);
    const ranges = { range, count: 5, leadsAll: false, shards, promisesOf: [130] };
    const joined = [b('1'), b('changed')].map((value) => {
      return node.caller().call(methods.joinShards, 130, {
        ranges,
        join,
        recordsMax: 3,
        condition: { shard: 130, key: b('a'), value },
      });
    });
    return Promise.all(joined);
  },
  'join at the owner': async () => {
    const copies = new JoinedCopies();
    const query = { ...range, limit: 5, join };
    const condition = { key: b('a'), value: b('1') };
    return [
      await store.query({ ...query, condition }, copies),
      await store.query(query, copies),
      copies.entries,
    ];
  },
};

const comparisonSteps: Steps = {
  'compare replicas': () => Promise.all([node.compareReplicas(null), node.compareReplicas(2)]),
  'request of a comparison': () => node.comparisonRequest({ kind: 'digest', group: 2, id: 7 }),
};

test('every call and its answer have the recorded bytes, and arrive as sent', async () => {
  const lines: string[] = [];
  const steps = {
    ...shardSteps,
    ...commitSteps,
    ...nodeSteps,
    ...storeSteps,
    ...rangesSteps,
    ...expirySteps,
    ...comparisonSteps,
    ...versionSteps,
    ...moveSteps,
    ...countSteps,
    'progress of the archive': () => node.archiveProgress(),
    ...joinSteps,
    'a step of an erasure': () => node.erase({ step: 'begin' }),
    'named values': () => shard.namedValues([1, 200]),
    'read an entry': () => shard.readKey({ isEntry: true, confirms: false }, b('key')),
    'read a missing key': () => shard.readKey({ isEntry: false, confirms: true }, b('key')),
    witness: () => shard.witness([130, 9]),
    'read keys': () => shard.readKeys({ keysOnly: false, confirms: false }, keys),
    'scan shards': () => {
      const shards = shardsOf([130], false);
      const request = { range, count: 5, leadsAll: false, shards, promisesOf: [130, 9] };
      return shard.openRanges(request).then(scanned);
    },
    'join shards': () => {
      const shards = shardsOf([130], false);
      const ranges = { range, count: 5, leadsAll: false, shards, promisesOf: [130] };
      const condition = { shard: 130, key: b('a'), value: b('1') };
      return shard.joinRanges({ ranges, join, recordsMax: 3, condition });
    },
    'open commands': () => shard.openCommands(),
    'the key of a value': () => node.keyOfValue(b('manifest')),
    commands: () => {
      const send = (sequence: number) =>
        shard.command({ session: 200, sequence, name: 'a' }, command);
      return Promise.all([1, 2, 3, 4, 5, 8].map(send));
    },
    'a stream of 0.6.0': () => {
      const number = caller.newResource();
      const written = caller.call(methods.writeValue, number, 5_000, b('a'));
      return Promise.all([written, caller.call(methods.addChunk, number, b(''))]);
    },
    'a command at the owner': () => caller.call(methods.commandAtOwner, command),
  };
  const release = keepProcessAlive();
  try {
    for (const [name, step] of Object.entries(steps)) {
      const result = await (async () => step())().catch((error: unknown) => error);
      await turns();
      lines.push(`# ${name}`, ...recorder.take(), `= ${shown(result)}`, '');
    }
  } finally {
    node.close();
    caller.close();
    release();
  }
  const file = new URL('wire.txt', import.meta.url);
  if (process.argv.includes('--rewrite')) writeFileSync(file, lines.join('\n'));
  assert.fixture(lines.join('\n'), readFileSync(file, 'utf8'));
  const missing = Object.entries(methods).filter(([, { number }]) => !recorder.methods.has(number));
  assert.equal(missing, []);
});

test.run();
