/** No body of any call trips an assertion of a node, looks like damage, or stops the node. */
// real-time: nodes on sockets, with TLS
import { randomBytes } from 'node:crypto';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Themis } from '../../../src/index.ts';
import { type Caller, done } from '../../../src/network/frames/index.ts';
import { lastView } from '../../../src/network/session/calls/codecs.ts';
import { methodOf, methods, type NamedMethod } from '../../../src/network/session/calls/table.ts';
import { groupOf } from '../../../src/protocols/metadata/index.ts';
import { codeOf, messageOf, must, tryRead } from '../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { eventually } from '../../deploy/eventually.ts';
import { testSeed } from '../../fixtures/test-seed.ts';
import { bodyFor, type KnownValues } from './generated-bodies.ts';
import { ownerOf, TwoApplications, type Who } from './two-applications.ts';

const bodiesPerRow = 40;
const waitMs = 30_000;
const random = seededRandom(testSeed).stream('bodies');
const cluster = new TwoApplications();
const rows = Object.values(methods).map(({ number }) => must(methodOf(number), 'it has a row'));
/** A node reports any error that is not its own, such as a TypeError, as an assertion. */
const faultCodes = [undefined, 'THEMIS_ASSERTION', 'THEMIS_STATE_CORRUPT', 'THEMIS_TASK_FAILED'];
/** The first fault of each call, also of those that end after their test. */
const faults = new Map<string, string>();
const onWarning = ({ message }: Error) => faults.set('warning', message);
let admin: Themis;

/** Fails if `work` does not settle in time. */
function bounded<T>(what: string, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`${what} took over ${waitMs} ms.`)), waitMs);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** Hand-made calls follow no change of leader, so each attempt asks for the leader again. */
function atLeader<T>(who: Who, shard: number, use: (caller: Caller) => Promise<T>): Promise<T> {
  const attempts = eventually(async () => use(await cluster.atLeader(who, shard)), waitMs / 2);
  return bounded(`A call of ${who} at the leader of shard ${shard}`, attempts);
}

test.before(async () => {
  await bounded('The start of the nodes', cluster.start());
  admin = await bounded('The connection of admin', cluster.connect('admin'));
  process.on('warning', onWarning);
});
test.after(() => {
  process.off('warning', onWarning);
  return bounded('The stop of the nodes', cluster.stop());
});

async function send(caller: Caller, method: NamedMethod, body: Buffer): Promise<unknown> {
  const raw = { ...method, takes: [lastView], gives: done, isWrite: false, usesPin: false };
  return caller.call(raw, body);
}

async function knownTo(caller: Caller): Promise<KnownValues> {
  const resource = caller.newResource();
  const [staged] = await Promise.all([
    caller.call(methods.stageValue, resource),
    caller.call(methods.addChunk, resource, randomBytes(100_000)),
    caller.call(methods.addChunk, resource, Buffer.alloc(0)),
  ]);
  const { client } = await caller.call(methods.attachSession, 1, null);
  const { session } = await caller.call(methods.openCommands, 1);
  const keys = ['!shop!', '!shop"', ...[...'abcdef'].map((key) => `!shop!${key}`)];
  const texts = ['', 'a', `${ownerOf('shop')}1`, `${ownerOf('shop')}2`, ...keys];
  const bytes = [...texts, staged, Buffer.alloc(20, 0xff), randomBytes(60)];
  return { numbers: [client, session], bytes: bytes.map((one) => Buffer.from(one as string)) };
}

async function sendAll(who: Who, chosen: NamedMethod[], isSent = (_: Buffer) => true) {
  let [caller, known] = await atLeader(who, 1, async (one) => [one, await knownTo(one)] as const);
  const pacer = await atLeader('admin', 0, async (one) => one);
  // The later rounds find the resources that the earlier ones have opened.
  for (let round = 0; round < bodiesPerRow; round++) {
    // A stalled machine ends connections. Shard 0 has a leader even after the calls of a peer.
    if (caller.ended !== null) caller = await atLeader(who, 0, async (one) => one);
    for (const method of chosen) {
      const body = bodyFor(method, random, known);
      if (method.changes !== null && !isSent(body)) continue;
      send(caller, method, body).catch((error: unknown) => {
        const call = `${method.name} of ${who}`;
        if (faults.has(call) || !faultCodes.includes(codeOf(error))) return;
        faults.set(call, `${body.toString('hex').slice(0, 200)}: ${messageOf(error)}`);
      });
    }
    // Calls such as `follow` may never end, so a round ends with a round trip to the followers.
    const trips = async () => {
      await caller.call(methods.wallClock);
      await pacer.call(methods.confirm, 0);
    };
    await bounded(`Round ${round} of ${who}`, trips().catch(codeOf));
  }
  caller.close();
}

/** Each of the shards commits an entry, each node answers, and no call has ended in a fault. */
async function checkServes(shards: readonly number[]): Promise<void> {
  for (const shard of shards) {
    await atLeader('admin', shard, async (caller) => {
      await caller.call(methods.attachSession, shard, null);
      await caller.call(methods.confirm, shard);
    });
  }
  for (const node of cluster.nodes) {
    const ask = async () => (await cluster.caller('admin', node)).call(methods.wallClock);
    await bounded(`The answer of ${node.address}`, eventually(ask, waitMs / 2));
  }
  const found = Array.from(faults, (fault) => fault.join(' ')).join('\n');
  faults.clear();
  assert.ok(found === '', found);
}

async function checkMalformed(calls: readonly Promise<unknown>[]): Promise<void> {
  const codes = await Promise.all(calls.map((call) => call.then(String, codeOf)));
  assert.equal(codes, Array(calls.length).fill('THEMIS_MESSAGE_INVALID'));
}

test('a listing without a page, and a write without a manifest, are malformed', async () => {
  const shard = cluster.shardOf('a');
  const operations = [{ type: 'blob', key: Buffer.from('a'), value: randomBytes(76) }] as const;
  const parts = [{ shard, reads: { tracked: null }, operations, ticket: null }];
  await atLeader('admin', shard, async (caller) => {
    const { client } = await caller.call(methods.attachSession, shard, null);
    await checkMalformed([
      caller.call(methods.unfinishedCommits, shard, null as never),
      caller.call(methods.writeValuesInSession, shard, client, 1, 0, operations),
      caller.call(methods.commit, { name: 'a', protocol: 'two-phase', parts }),
    ]);
  });
});

test('an empty fragment and an impossible stripe are malformed; a long removal ends', async () => {
  await atLeader('peer', 1, async (caller) => {
    // Only a node that has fragments looks for those to remove.
    await knownTo(caller);
    const remove = (width: number) => {
      return caller.call(methods.removeFragments, [{ blob: 1, stripes: 2 ** 50, width }]);
    };
    const read = caller.call(methods.readFragment, { blob: 1, stripe: 0, number: 0, digest: 0 }, 0);
    await checkMalformed([read, remove(0), remove(2 ** 50)]);
    await remove(3);
  });
});

test('no body of any row harms a node: shop', async () => {
  await sendAll('shop', rows);
  await checkServes([1, 2, 3]);
  for (const key of Array.from({ length: 32 }, (_, at) => `after-${at}`)) {
    await bounded(`The put of ${key}`, admin.put(key, key));
    assert.is(await bounded(`The get of ${key}`, admin.get(key)), key);
  }
});

test('no body of any row harms a node: admin', async () => {
  await sendAll('admin', rows);
  await checkServes([1, 2, 3]);
});

// The last test. Nodes trust each other: a well-formed `endGeneration` closes a shard to all
// who know its former generation. So the metadata and shard 3 get no call that writes.
test('no body of any row harms a node: peer', async () => {
  const isSpared = (body: Buffer) => {
    return [0, 3].includes(groupOf(tryRead(body, (reader) => reader.varint()) ?? 1));
  };
  const ofPeers = rows.filter(({ right }) => right === 'node' || right === 'peer');
  await sendAll('peer', ofPeers, (body) => !isSpared(body));
  await checkServes([3]);
});

test.run();
