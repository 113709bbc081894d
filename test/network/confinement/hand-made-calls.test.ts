/** The node decides: calls of a confined client that no router has checked. */
// real-time: nodes on sockets, with TLS

import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Themis } from '../../../src/index.ts';
import { type Caller, done } from '../../../src/network/frames/index.ts';
import { LeaseServiceDefinition } from '../../../src/network/rpc/generated/themis/v1/lease.ts';
import { ShardingServiceDefinition } from '../../../src/network/rpc/generated/themis/v1/sharding.ts';
import { TransactionServiceDefinition } from '../../../src/network/rpc/generated/themis/v1/transaction.ts';
import { urisOf } from '../../../src/network/security/index.ts';
import { lastView } from '../../../src/network/session/calls/codecs.ts';
import {
  confinementRules,
  methodOf,
  methods,
  targetsOf,
} from '../../../src/network/session/calls/table.ts';
import { directoryKey } from '../../../src/protocols/metadata/index.ts';
import { type ProtocolName, receiptKey } from '../../../src/protocols/transaction/index.ts';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { bodyReader } from '../../../src/runtime/codec/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { noListener } from '../../../src/runtime/io/index.ts';
import { BlobReference } from '../../../src/storage/state/index.ts';
import { commitsOf } from '../../../src/store/watch/index.ts';
import type { Step } from '../../../src/store/writes/index.ts';
import { eventually } from '../../deploy/eventually.ts';
import { identities, ownerOf, TwoApplications } from './two-applications.ts';

const cluster = new TwoApplications();
let admin: Themis;
const b = (text: string): Buffer => Buffer.from(text, 'latin1');
const newest = { kind: 'newest' } as const;
const denied = 'THEMIS_PERMISSION_DENIED';
const outcomeOf = (call: Promise<unknown>) => call.then(() => 'served', codeOf);
const put = (key: string) => ({ type: 'put', key: b(key), value: b('mine') }) as const;

test.before(async () => {
  admin = await (await cluster.start()).connect('admin');
});
test.after(() => cluster.stop());

/** Rows whose recorded targets are no reason for a refusal; each has a test below, or a reason. */
const unrefused = new Set([
  // Their range selects no data at a node, and a seek cannot leave its filtered cursor.
  ...['version', 'nextChanges', 'nextEntries', 'openCut'],
  ...['attachSession', 'leaveTurn', 'unfinishedCommits'],
  // Their recorded manifests are malformed.
  ...['readValue', 'continueValue', 'keepValues', 'abandonValue'],
]);

test('every row has a rule, and refuses each recorded call that names data outside', async () => {
  const caller = await cluster.caller('shop');
  const wire = new URL('../session/wire.txt', import.meta.url);
  const seen = new Set<string>();
  for (const [, number, hex = ''] of readFileSync(wire, 'utf8').matchAll(/^> (\d+) ?(\w*)$/gm)) {
    const method = must(methodOf(Number(number)), 'the call has a row');
    const { name, confined, right } = method;
    assert.ok(confinementRules.includes(confined), `${name} has a rule`);
    seen.add(name);
    const body = Buffer.from(hex, 'hex');
    const namesData = targetsOf(method, bodyReader(body)).length > 0 && !unrefused.has(name);
    if (confined !== 'refused' && !namesData) continue;
    const raw = { ...method, takes: [lastView], gives: done, isWrite: false, usesPin: false };
    const outcome = await outcomeOf(caller.call(raw, body));
    // A node has no handler for most calls of a whole store.
    if (right !== null || outcome !== 'THEMIS_CALL_UNKNOWN') assert.is(outcome, denied, name);
  }
  assert.equal([...seen].sort(), Object.keys(methods).sort());
});

test('ranges and keys beside the sublevel are refused, directly and through relays', async () => {
  const shard = cluster.shardOf('!shop"');
  await admin.put('!shop"', 'secret');
  const leader = await cluster.leaderOf(shard);
  const other = must(
    cluster.nodes.find((one) => one !== leader),
    'there are three',
  );
  for (const caller of [
    await cluster.caller('shop', leader),
    await cluster.relayed('shop', other, leader),
    await cluster.relayed('shop', leader, leader),
  ]) {
    const scan = (range: object) => {
      return outcomeOf(
        caller.call(methods.openCursor, shard, caller.newResource(), newest, range, undefined),
      );
    };
    const [start, end] = [b('!shop!'), b('!shop"')];
    assert.is(await scan({ gte: start, lt: end }), 'served');
    for (const range of [
      { gte: start },
      { lt: end },
      { gt: b('!shop'), lt: end },
      { gte: start, lte: b('!shop"\0') },
      { gte: start, gt: b(''), lt: end },
      { gte: start, lt: end, lte: b('z') },
      { gte: b('!catalog!'), lt: end },
    ]) {
      assert.is(await scan(range), denied, JSON.stringify(Object.entries(range).map(String)));
    }
    assert.is(await outcomeOf(caller.call(methods.get, shard, newest, end)), denied);
    assert.is(
      await outcomeOf(caller.call(methods.get, shard, newest, directoryKey('slots'))),
      denied,
    );
    assert.is(await outcomeOf(caller.call(methods.get, 0, newest, directoryKey('node/1'))), denied);
    assert.is(await outcomeOf(caller.call(methods.pause, shard, caller.newResource(), 1)), denied);
    const cursor = caller.newResource();
    await caller.call(
      methods.openCursor,
      shard,
      cursor,
      newest,
      { gte: b('!shop!~'), lte: end },
      undefined,
    );
    assert.equal(await caller.call(methods.nextEntries, cursor, 10, end), []);
  }
});

test('no row that scans sends the key after the sublevel', async () => {
  const shard = cluster.shardOf('!shop"');
  await admin.put('!shop"', 'secret');
  const caller = await cluster.atLeader('shop', shard);
  const range = { gte: b('!shop!~'), lte: b('!shop"') };
  const start = { range, count: 10, since: null, confirms: true };
  const ranges = { ...start, leadsAll: true, promisesOf: [], shards: [{ ...start, shard }] };
  const firstPage = async (answer: Promise<{ state: string; page: unknown[] }>) => {
    const { state, page } = await answer;
    assert.is(state, 'whole');
    return page;
  };
  const next = (cursor: number) => caller.call(methods.nextEntries, cursor, 10, undefined);
  const scans: Record<string, (cursor: number) => Promise<unknown>> = {
    openCursor: async (cursor) => {
      await caller.call(methods.openCursor, shard, cursor, newest, range, undefined);
      return next(cursor);
    },
    cursorInCut: async (cursor) => {
      const cut = caller.newResource();
      await caller.call(methods.openCut, cut, range);
      await caller.call(methods.cursorInCut, cut, cursor, range);
      return next(cursor);
    },
    scanShards: (cursor) => firstPage(caller.call(methods.scanShards, shard, cursor, ranges)),
    trackScan: (cursor) => {
      const scan = { range, count: 10, version: null };
      return firstPage(caller.call(methods.trackScan, shard, cursor, 0, null, scan));
    },
  };
  for (const [name, { confined }] of Object.entries(methods)) {
    if (confined !== 'scan') continue;
    const scan = must(scans[name], `the test has a scan by ${name}`);
    assert.equal(await scan(caller.newResource()), [], name);
  }
});

test('only a node may relay for a client', async () => {
  const port = (await cluster.channel('shop')).openSession(
    undefined,
    urisOf(identities.blog).join(' '),
  );
  const error = await new Promise((ended) => {
    port.listener = { ...noListener, ended };
  });
  assert.is(codeOf(error), denied);
});

test('the log shows no other key of a command', async () => {
  const shard = cluster.shardOf('{tag}');
  const caller = await cluster.atLeader('shop', shard);
  const after = await caller.call(methods.confirm, shard);
  const keys = ['!blog!{tag}', '!shop!{tag}', '!news!{tag}'];
  await admin.batch(keys.map((key) => ({ type: 'put', key, value: key })));
  // The range covers two sublevels of the client, and `news` between them.
  const range = { gte: b('!catalog!'), lte: b('!shop"') };
  const page = await caller.call(methods.changes, shard, range, { after, position: null });
  const changed = [...commitsOf(page)].flatMap(({ changes }) =>
    changes.map(({ key }) => `${Buffer.from(key)}`),
  );
  assert.equal(changed, ['!shop!{tag}']);
  assert.not.match(Buffer.from(page.memory).toString('latin1'), /blog|news/);
});

test("another client's write session can be neither attached nor written", async () => {
  const shard = cluster.shardOf('!blog!a');
  const [blog, shop] = [
    await cluster.atLeader('blog', shard),
    await cluster.atLeader('shop', shard),
  ];
  const { client } = await blog.call(methods.attachSession, shard, null);
  assert.is(
    await outcomeOf(shop.call(methods.attachSession, shard, client)),
    'THEMIS_SESSION_EXPIRED',
  );
  const taken = shop.call(methods.writeInSession, shard, client, 1, 0, [put('!shop!a')]);
  assert.is(await outcomeOf(taken), 'THEMIS_SESSION_GAP');
  await blog.call(methods.writeInSession, shard, client, 1, 0, [put('!blog!a')]);
  assert.is(await admin.get('!blog!a'), 'mine');
});

test("another client's transactions cannot be named, and a receipt is only deleted", async () => {
  const shard = cluster.shardOf('!shop!t');
  const shop = await cluster.atLeader('shop', shard);
  const reads = { tracked: null };
  const commit = (name: string, ...operations: ReturnType<typeof put>[]) => {
    const parts = [{ shard, reads, operations, ticket: null }];
    return outcomeOf(shop.call(methods.commit, { name, protocol: 'two-phase', parts }));
  };
  const [own, foreign] = [`${ownerOf('shop')}1`, `${ownerOf('blog')}1`];
  assert.is(await commit(own, put('!shop!t')), 'served');
  assert.is(await commit(foreign, put('!shop!t')), denied);
  assert.is(await commit(own, put('!catalog!t')), denied);
  assert.is(await commit(own, put(Buffer.from(receiptKey(own)).toString('latin1'))), denied);
  assert.is(await outcomeOf(shop.call(methods.commitOutcome, foreign)), denied);
  assert.is(await outcomeOf(shop.call(methods.resolveCommit, shard, foreign)), denied);
  const receipt = { gte: receiptKey(foreign), lte: receiptKey(foreign) };
  assert.is(await outcomeOf(shop.call(methods.history, shard, 0, receipt)), denied);
});

for (const who of ['admin', 'shop'] as const) {
  test(`a key or a lease is written in no shard but its own: ${who}`, async () => {
    const key = '!shop!{twice}';
    const home = cluster.shardOf(key);
    const shard = (home % 3) + 1;
    const caller = await cluster.atLeader(who, shard);
    const [name, operations] = [`${ownerOf('shop')}${who}`, [put(key)]];
    const { client } = await caller.call(methods.attachSession, shard, null);
    const { session } = await caller.call(methods.openCommands, shard);
    const part = {
      shard,
      reads: { tracked: null },
      operations,
      ticket: null,
    };
    const commit = async (protocol: ProtocolName, ...parts: (typeof part)[]) => {
      const named = { name: `${name}-${protocol}-${parts.length}`, protocol, parts };
      const failure = await caller.call(methods.commit, named);
      if (failure !== null) throw failure;
    };
    const increment = { key: b(key), by: 1, expiresMs: undefined };
    const steps: Step[] = [
      { ...increment, type: 'add', min: -Infinity, max: Infinity },
      { type: 'put', key: b(key), value: b('1') },
      { type: 'del', key: b(key) },
      { type: 'check', key: b(key), version: 0 },
      { type: 'assume', key: b(key), value: undefined },
    ];
    const number = { session, sequence: 1, name };
    const calls = [
      caller.call(methods.writeInSession, shard, client, 1, 0, operations),
      caller.call(methods.writeInSession, shard, client, 1, 0, [{ type: 'del', key: b(key) }]),
      caller.call(methods.clearUpTo, shard, 1, [b(key)]),
      commit('two-phase', part),
      ...steps.map((step) => {
        return caller.call(methods.command, shard, number, { steps: [step], wantsVersion: false });
      }),
      caller.call(methods.lease, shard, { kind: 'release', name: key, token: 1 }),
    ];
    const outcomes = await Promise.all(calls.map(outcomeOf));
    for (const protocol of ['two-phase', 'percolator', 'three-phase'] as const) {
      outcomes.push(await outcomeOf(commit(protocol, { ...part, shard: home }, part)));
    }
    assert.equal(outcomes, Array(outcomes.length).fill('THEMIS_MESSAGE_INVALID'));
    assert.equal(await admin.keys({ gte: key, lte: `${key}~` }).all(), []);
  });
}

test('a client records no clear of reserved keys, of shard 0, or of a shard twice', async () => {
  const own = { gte: b('!shop!a'), lt: b('!shop!b') };
  for (const who of ['admin', 'shop'] as const) {
    const caller = await cluster.atLeader(who, 1);
    const record = (shards: readonly number[], range: typeof own) => {
      const marks = shards.map((shard) => ({ shard, upTo: 1 }));
      return outcomeOf(caller.call(methods.recordClear, marks, range));
    };
    assert.is(await record([1, 2], { ...own, lt: Buffer.alloc(20, 0xff) }), denied);
    assert.is(await record([1, 0], own), denied);
    assert.is(await record([1, 1], own), 'THEMIS_MESSAGE_INVALID');
    assert.is(await record([1, 2], own), 'served');
  }
});

test('a part whose last write would exceed a limit is refused before the commit', async () => {
  const keyAt = (shard: number, suffix = '') => {
    const tags = Array.from({ length: 64 }, (_, at) => `!shop!{limit${at}}`);
    return (
      must(
        tags.find((tag) => cluster.shardOf(tag) === shard),
        'a tag fits',
      ) + suffix
    );
  };
  const partOf = (shard: number, operations: ReturnType<typeof put>[]) => {
    return { shard, reads: { tracked: null }, operations, ticket: null };
  };
  const [tag, length] = [keyAt(2), limits.batchOperationsMax + 1];
  const beyond = {
    THEMIS_KEY_TOO_LARGE: [put(keyAt(2, 'k'.repeat(limits.keyBytesMax)))],
    THEMIS_BATCH_TOO_LARGE: Array.from({ length }, (_, at) => put(tag + at)),
  };
  const caller = await cluster.atLeader('shop', 1);
  for (const [code, operations] of Object.entries(beyond)) {
    for (const protocol of ['two-phase', 'percolator', 'three-phase'] as const) {
      const parts = [partOf(1, [put(keyAt(1))]), partOf(2, operations)];
      const name = `${ownerOf('shop')}${protocol}-${operations.length}`;
      const refusal = await caller.call(methods.commit, { name, protocol, parts }).catch((e) => e);
      assert.is(codeOf(refusal), code, protocol);
    }
  }
  assert.equal(await admin.keys({ prefix: '!shop!{limit' }).all(), []);
});

async function stage(caller: Caller, value: Buffer): Promise<Buffer> {
  const number = caller.newResource();
  const staged = caller.call(methods.stageValue, number);
  await caller.call(methods.addChunk, number, value);
  await caller.call(methods.addChunk, number, Buffer.alloc(0));
  return Buffer.from(await staged);
}

test('a finished value cannot be continued', async () => {
  const shop = await cluster.caller('shop');
  const manifest = await stage(shop, randomBytes(100_000));
  const continued = shop.call(methods.continueValue, shop.newResource(), manifest);
  assert.is(await outcomeOf(continued), 'THEMIS_MESSAGE_INVALID');
});

async function firstChunk(caller: Caller, manifest: Uint8Array): Promise<unknown> {
  const number = caller.newResource();
  await caller.call(methods.readValue, number, {}, manifest);
  return caller.call(methods.nextChunk, number);
}

test("another client's large value cannot be read, named, continued or deleted", async () => {
  const shard = cluster.shardOf('!blog!large');
  const [blog, shop] = [
    await cluster.atLeader('blog', shard),
    await cluster.atLeader('shop', shard),
  ];
  const manifest = await stage(blog, randomBytes(100_000));
  const write = async (caller: Caller, key: string) => {
    const { client } = await caller.call(methods.attachSession, shard, null);
    const operation = { type: 'blob', key: b(key), value: manifest } as const;
    return caller.call(methods.writeValuesInSession, shard, client, 1, 0, [operation]);
  };
  assert.is(await outcomeOf(shop.call(methods.abandonValue, manifest)), denied);
  assert.is(await outcomeOf(shop.call(methods.keepValues, [manifest], true)), denied);
  assert.is(
    await outcomeOf(shop.call(methods.continueValue, shop.newResource(), manifest)),
    denied,
  );
  assert.is(await outcomeOf(write(shop, '!shop!large')), 'THEMIS_SESSION_GAP');
  await write(blog, '!blog!large');
  const [cursor, range] = [blog.newResource(), { gte: b('!blog!large'), lte: b('!blog!large') }];
  await blog.call(methods.openCursor, shard, cursor, newest, range, undefined);
  assert.instance(
    (await blog.call(methods.nextEntries, cursor, 1, undefined))[0]?.[1],
    BlobReference,
  );
  for (const at of cluster.nodes) {
    assert.is(await outcomeOf(firstChunk(await cluster.caller('shop', at), manifest)), denied);
    const owner = await cluster.caller('blog', at);
    assert.is(await outcomeOf(firstChunk(owner, manifest)), 'served');
    assert.equal(await owner.call(methods.keepValues, [manifest], false), [true]);
    await owner.call(methods.abandonValue, manifest);
  }
  assert.is((await admin.get('!blog!large', { valueEncoding: 'view' }))?.length, 100_000);
});

test('a commit names only a large value of its client, and only once', async () => {
  const key = b('!shop!committed');
  const shard = cluster.shardOf('!shop!committed');
  const shop = await cluster.atLeader('shop', shard);
  const commit = (value: Uint8Array) => {
    const operations = [{ type: 'blob', key, value }] as never;
    const parts = [{ shard, reads: { tracked: null }, operations, ticket: null }];
    const name = `${ownerOf('shop')}staged`;
    return outcomeOf(shop.call(methods.commit, { name, protocol: 'two-phase', parts }));
  };
  const foreign = await stage(await cluster.atLeader('blog', shard), randomBytes(100_000));
  assert.is(await commit(foreign), denied);
  const own = await stage(shop, randomBytes(100_000));
  assert.equal([await commit(own), await commit(own)], ['served', denied]);
});

test('a large value is named by one write only', async () => {
  const key = '!shop!{once}';
  const others = Array.from({ length: 32 }, (_, at) => `!shop!once-${at}`);
  const far = must(
    others.find((one) => cluster.shardOf(one) !== cluster.shardOf(key)),
    'keys spread',
  );
  const shop = await cluster.atLeader('shop', cluster.shardOf(key));
  const value = randomBytes(100_000);
  const manifest = await stage(shop, value);
  /** Returns a function that sends the write, each time with the same number. */
  const writeOf = async (keys: string[], shard = cluster.shardOf(keys[0] ?? '')) => {
    const { client } = await shop.call(methods.attachSession, shard, null);
    const named = keys.map((one) => ({ type: 'blob', key: b(one), value: manifest }) as const);
    return async () => {
      await shop.call(methods.keepValues, [manifest], false);
      return outcomeOf(shop.call(methods.writeValuesInSession, shard, client, 1, 0, named));
    };
  };
  assert.is(await (await writeOf([key, `${key}2`]))(), denied);
  // A write that the shard refuses leaves the value free, as the retry after a split needs it.
  assert.is(await (await writeOf([key], cluster.shardOf(far)))(), 'THEMIS_MESSAGE_INVALID');
  const rivals = [await writeOf([key]), await writeOf([far])];
  const outcomes = await Promise.all(rivals.map((send) => send()));
  assert.equal(outcomes.toSorted(), [denied, 'served']);
  assert.equal(await Promise.all(rivals.map((send) => send())), outcomes);
  for (const one of [key, `${key}2`, far]) assert.is(await (await writeOf([one]))(), denied, one);
  const [named, other] = outcomes[0] === 'served' ? [key, far] : [far, key];
  await admin.del(other);
  assert.ok(
    value.equals(
      must(await admin.get<string, Buffer>(named, { valueEncoding: 'buffer' }), 'it is there'),
    ),
  );
});

test('gRPC serves a confined client inside its sublevels alone', async () => {
  const channel = await cluster.channel('shop');
  const [sharding, leases, transactions] = [
    ShardingServiceDefinition,
    LeaseServiceDefinition,
    TransactionServiceDefinition,
  ];
  const ask = async (
    service: { fullName: string; methods: object },
    name: string,
    request: object,
  ) => {
    const method = Reflect.get(service.methods, name);
    const defaults = method.requestType.decode(new Uint8Array(0));
    const answers = channel.list(
      service as never,
      method,
      { ...defaults, ...request },
      { timeoutMs: 60_000 },
    );
    for await (const answer of answers) return answer;
    return null;
  };
  const requestsFor = (name: string) => {
    const [key, value] = [b(name), b('1')];
    const operations = [{ operation: { $case: 'put', value: { key, value, ttlMs: 0 } } }];
    // Each follows an operation inside the client's sublevel.
    const commits = [
      { $case: 'put', value: { key, value, ttlMs: 0 } },
      { $case: 'increment', value: { key, ttlMs: 0 } },
      { $case: 'check', value: { key: b(`${name}-absent`), version: 0 } },
      { $case: 'delete', value: key },
    ].map((operation) => {
      const own = { operation: { $case: 'delete', value: b('!shop!own') } };
      return [sharding, 'commit', { operations: [own, { operation }] }] as const;
    });
    return [
      ...commits,
      [sharding, 'put', { key, value }],
      [sharding, 'get', { key }],
      [sharding, 'increment', { key }],
      [sharding, 'scan', { range: { start: key, end: b(`${name}~`) } }],
      [sharding, 'watch', { range: { start: key, end: b(`${name}~`) } }],
      [sharding, 'batch', { operations }],
      [sharding, 'delete', { key }],
      [transactions, 'read', { keys: [key] }],
      [transactions, 'write', { operations }],
      [transactions, 'write', { conditions: [{ key: b(`${name}-absent`), version: 0 }] }],
      [leases, 'acquire', { name }],
      [leases, 'release', { lease: { name, token: 1 } }],
    ] as const;
  };
  for (const [key, expected] of [
    ['!shop!g', 'served'],
    ['!blog!g', denied],
  ] as const) {
    for (const [service, name, request] of requestsFor(key)) {
      assert.is(await outcomeOf(ask(service, name, request)), expected, `${name} ${key}`);
    }
  }
  assert.is(await outcomeOf(ask(sharding, 'scan', {})), denied);
  assert.is(await outcomeOf(ask(transactions, 'listUnfinished', {})), denied);
  const foreign = await admin.lease('!blog!held');
  const lease = { name: foreign.name, token: foreign.token };
  for (const name of ['renew', 'write', 'commit'])
    assert.is(await outcomeOf(ask(leases, name, { lease })), denied);
  const own = await admin.lease('!shop!held');
  for (const [key, expected] of [
    ['!shop!n', 'served'],
    ['!blog!n', denied],
  ] as const) {
    const operations = [{ operation: { $case: 'increment', value: { key: b(key), ttlMs: 0 } } }];
    const fenced = { lease: { name: own.name, token: own.token }, operations };
    assert.is(await outcomeOf(ask(leases, 'commit', fenced)), expected);
  }
  await own.release();
  assert.not.match(JSON.stringify(await ask(leases, 'list', {})), 'blog');
  await foreign.release();
  await eventually(() => assert.ok(cluster.audited().some(({ what }) => what.endsWith('/Put'))));
});

// The last test, because it drains a node.
test("a client's write session outlives its leader", async () => {
  const shard = cluster.shardOf('!blog!a');
  const leader = await cluster.leaderOf(shard);
  const blog = await cluster.caller('blog', leader);
  const { client } = await blog.call(methods.attachSession, shard, null);
  await blog.call(methods.writeInSession, shard, client, 1, 0, [put('!blog!a')]);
  const others = cluster.nodes.filter((one) => one !== leader);
  const callers = await Promise.all(others.map((one) => cluster.caller('blog', one)));
  await leader.drain();
  const attach = (caller: Caller) => caller.call(methods.attachSession, shard, client);
  assert.equal(await eventually(() => Promise.any(callers.map(attach))), { client, newest: 1 });
});

test.run();
