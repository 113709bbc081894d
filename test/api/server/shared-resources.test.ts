/** For each shared resource of a node, one client takes all it can, and another is still served. */
// real-time: clients exhaust real TLS connections and HTTP/2 windows
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  type ClientHttp2Session,
  connect as connectHttp2,
  constants,
  type Settings,
} from 'node:http2';
import { mock } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ReplicaService } from '../../../src/cluster/replica/service/replica-service.ts';
import { Answerer, Caller } from '../../../src/network/frames/index.ts';
import { ResourceLedger } from '../../../src/network/resilience/client-shares.ts';
import {
  type ResourceName,
  sharedResources,
} from '../../../src/network/resilience/shared-resources.ts';
import { greeting, recordKinds } from '../../../src/network/rpc/bare/records.ts';
import { dial } from '../../../src/network/rpc/client/dial.ts';
import { ClientTls } from '../../../src/network/rpc/credentials.ts';
import { LeaseServiceDefinition as leases } from '../../../src/network/rpc/generated/themis/v1/lease.ts';
import {
  GetRequest,
  ShardingServiceDefinition as sharding,
} from '../../../src/network/rpc/generated/themis/v1/sharding.ts';
import { RpcClient, statusOf } from '../../../src/network/rpc/index.ts';
import { GrpcStream } from '../../../src/network/rpc/server/grpc-stream.ts';
import type { CertificateFolder } from '../../../src/network/security/index.ts';
import { methods } from '../../../src/network/session/index.ts';
import { RelayedPort } from '../../../src/network/session/node-client/relayed-port.ts';
import { codeOf, KiB } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { nodeRuntime } from '../../../src/runtime/io/index.ts';
import { eventually } from '../../deploy/eventually.ts';
import { opening, record } from '../../network/rpc/records-by-hand.ts';
import { client, issueFor, TestFolder } from '../../network/security/certificates.ts';
import { until } from '../../promises/trial.ts';
import { withLinkedNode } from './linked-node.ts';

const runtime = nodeRuntime();
const shard = 1;
const newest = { kind: 'newest' } as const;
const key = Buffer.from('key');
const ignore = (): undefined => undefined;
const inTime = { timeoutMs: 60_000 };

/** A client with a certificate of its own. Its sessions take turns, so they count together. */
class Client {
  readonly #rpc: RpcClient;
  readonly #ends: (() => void)[] = [];
  readonly #sessions: Caller[] = [];
  readonly #address: string;
  readonly #certificates: CertificateFolder;
  #next = 0;
  #relay: Caller | null = null;
  #unreading: ClientHttp2Session | null = null;

  constructor(address: string, certificates: CertificateFolder) {
    this.#address = address;
    this.#certificates = certificates;
    this.#rpc = new RpcClient({ certificates, timers: runtime.timers });
  }

  channel() {
    const channel = this.#rpc.channel(this.#address);
    this.#ends.push(() => channel.close());
    return channel;
  }

  newSession(): Caller {
    const port = this.#relay ? new RelayedPort(this.#relay, 1) : this.channel().openSession();
    const caller = new Caller(port, runtime);
    this.#ends.unshift(() => caller.close());
    return caller;
  }

  /** Later sessions pass a relay. */
  async openRelay(): Promise<void> {
    const relay = this.newSession();
    await relay.call(methods.wallClock);
    this.#relay = relay;
  }

  /** One of two sessions, and a new number of a resource. */
  session(): [Caller, number] {
    const at = this.#next++ % 2;
    const caller = this.#sessions[at] ?? this.newSession();
    this.#sessions[at] = caller;
    return [caller, caller.newResource()];
  }

  /** Sends the head of a long request, and nothing more. Rejects when the node refuses it. */
  beginMessage(bytes: number): Promise<never> {
    const socket = new ClientTls(this.#certificates).connect(this.#address, (tls) =>
      dial(this.#address, tls),
    );
    this.#ends.push(() => socket.destroy());
    const head = record(recordKinds.message, Buffer.of(0), bytes);
    socket.write(Buffer.concat([greeting, opening('Put'), head]));
    return new Promise((_, reject) => {
      socket.on('error', ignore);
      socket.on('data', (chunk: Buffer) => {
        if (chunk.includes('THEMIS_OVERLOADED')) reject({ code: 'THEMIS_OVERLOADED' });
      });
    });
  }

  /** Gets `key` by gRPC, with a window of 0 for the answer. Rejects when the node resets the call. */
  getUnread(): Promise<never> {
    this.#unreading ??= this.#connectHttp2({ initialWindowSize: 0 });
    const path = `/${sharding.fullName}/Get`;
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' };
    const stream = this.#unreading.request(headers).on('error', ignore);
    stream.end(record(0, Buffer.from(GetRequest.encode({ key, maxStalenessMs: 0 }).finish())));
    return new Promise((_, reject) => {
      stream.on('close', () => {
        const isRefused = stream.rstCode === constants.NGHTTP2_ENHANCE_YOUR_CALM;
        reject({ code: isRefused ? 'THEMIS_OVERLOADED' : `reset ${stream.rstCode}` });
      });
    });
  }

  /** Opens gRPC watches of all keys. Each returned function gives the bytes that one has received. */
  watches(count: number): Promise<(() => number)[]> {
    const session = this.#connectHttp2({});
    const path = `/${sharding.fullName}/Watch`;
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' };
    const open = async () => {
      let bytes = 0;
      const stream = session.request(headers).on('error', ignore);
      stream.on('data', ({ length }) => (bytes += length)).end(Buffer.alloc(5));
      await once(stream, 'data');
      return () => bytes;
    };
    return Promise.all(Array.from({ length: count }, open));
  }

  #connectHttp2(settings: Settings): ClientHttp2Session {
    const url = new URL(`https://${this.#address}`);
    const socket = new ClientTls(this.#certificates).connect(this.#address, (tls) =>
      connectTls({ host: url.hostname, port: Number(url.port), ...tls, ALPNProtocols: ['h2'] }),
    );
    const session = connectHttp2(url, { createConnection: () => socket, settings });
    this.#ends.push(() => session.destroy());
    return session.on('error', ignore);
  }

  close(): void {
    for (const end of this.#ends) end();
    this.#certificates.close();
  }
}

interface Use {
  /** The amount that one `take` holds, about. Default 1. */
  readonly amount?: number;
  /** Holds a part of the resource. The promise may stay pending for as long. */
  take(client: Client, at: number): Promise<unknown>;
  /** Uses the resource once. Default: `take`. */
  use?(client: Client): Promise<unknown>;
  /** Not a part of a session, so no relay carries it. */
  readonly isDirect?: true;
  /** Idle holders give the resource up, so every waiting call is served in the end. */
  readonly yields?: true;
}

function acquire(client: Client, name: string, id: string, waitMs: number) {
  const request = { kind: 'acquire', name, id, holder: id, ttlMs: 600_000, waitMs } as const;
  return client.session()[0].call(methods.lease, shard, request);
}

function acquireByGrpc(client: Client, name: string, waitMs: number) {
  const request = { name, ttlMs: 600_000, waitMs, holder: 'grpc', requestId: '' };
  return client.channel().call(leases, leases.methods.acquire, request, inTime);
}

function putByGrpc(client: Client): Promise<unknown> {
  const request = { key, value: Buffer.alloc(100 * KiB), ttlMs: 0 };
  return client.channel().call(sharding, sharding.methods.put, request, inTime);
}

function stage(client: Client, chunks: readonly Buffer[]): Promise<Buffer> {
  const [caller, number] = client.session();
  const staged = caller.call(methods.stageValue, number);
  for (const chunk of chunks) caller.call(methods.addChunk, number, chunk).catch(ignore);
  return staged;
}

/** Reads one piece of a value, and stalls. */
async function beginRead(client: Client): Promise<unknown> {
  const manifest = await stage(client, [randomBytes(256 * KiB), ...wholeValue]);
  const [caller, number] = client.session();
  await caller.call(methods.readValue, number, {}, manifest);
  return caller.call(methods.nextChunk, number);
}

const wholeValue = [Buffer.alloc(KiB), Buffer.alloc(0)];

/** node-load.test.ts and striped-value.test.ts have two rows, and `answers` has a test below. */
const uses: Record<Exclude<ResourceName, 'load' | 'stripeReads' | 'answers'>, Use> = {
  connections: { take: (client) => statusOf(client.channel()), isDirect: true },
  calls: { take: (client) => client.newSession().call(methods.wallClock), isDirect: true },
  unfinishedMessages: {
    amount: 256 * KiB,
    take: (client) => client.beginMessage(256 * KiB),
    use: (client) => stage(client, [Buffer.alloc(100 * KiB), Buffer.alloc(0)]),
    isDirect: true,
  },
  requests: {
    amount: 512,
    take: (client) => acquireByGrpc(client, 'held', 50_000),
    use: (client) => acquireByGrpc(client, 'free', 0),
    isDirect: true,
  },
  unreadAnswers: {
    amount: 101 * KiB,
    take: (client) => client.getUnread(),
    use: putByGrpc,
    isDirect: true,
  },
  snapshots: {
    take: (client, at) => {
      const [caller, number] = client.session();
      if (at % 3 === 0) return caller.call(methods.openCut, number, null);
      if (at % 3 === 1) return caller.call(methods.hold, shard, number, false);
      return caller.call(methods.pause, shard, number, 1);
    },
  },
  cursors: {
    take: (client) => {
      const [caller, number] = client.session();
      return caller.call(methods.openCursor, shard, number, newest, {}, undefined);
    },
  },
  writes: {
    amount: 512,
    // Each request waits until the turn before it has timed out.
    take: (client) => client.session()[0].call(methods.takeTurn, shard, { keys: ['a'], spans: [] }),
    use: (client) => {
      const keys = { keys: ['b'.repeat(KiB)], spans: [] };
      return client.session()[0].call(methods.takeTurn, shard, keys);
    },
  },
  watches: {
    take: (client) => {
      const [caller, number] = client.session();
      const added = [{ number: 0, span: { low: '', high: null } }];
      return caller.call(methods.nextChanges, shard, {}, number, { removed: [], added });
    },
  },
  leases: {
    take: (client, at) => acquire(client, `lease ${at}`, 'id', 0),
    use: (client) => acquireByGrpc(client, 'free', 0),
  },
  leaseWaiters: { take: (client, at) => acquire(client, 'held', `id ${at}`, 50_000) },
  writtenStreams: {
    take: (client) => stage(client, []),
    use: (client) => stage(client, wholeValue),
  },
  readStreams: {
    take: async (client) => {
      const manifest = await stage(client, wholeValue);
      const [caller, number] = client.session();
      return caller.call(methods.readValue, number, {}, manifest);
    },
  },
  readBuffers: { amount: 257 * KiB, take: beginRead, yields: true },
};

const limit = 8;

interface Scene {
  connect(name: string, isRelayed?: boolean): Promise<Client>;
  findings(): Promise<string>;
}

function withNode(name: ResourceName, amount: number, play: (scene: Scene) => Promise<void>) {
  const resourceBounds = {
    [name]: { limit: limit * amount, reserve: 4 * amount, waitFindingMs: 0 },
  };
  return withLinkedNode(
    { shards: 1, certificates: '/certs', resourceBounds },
    async (address, node) => {
      const clients: Client[] = [];
      const connect = async (own: string, isRelayed = false): Promise<Client> => {
        const folder = new TestFolder('client', issueFor(client(own, 'read', 'write')));
        const one = new Client(address, await folder.open());
        clients.push(one);
        if (isRelayed) await one.openRelay();
        return one;
      };
      try {
        await play({ connect, findings: async () => (await node.health()).findings.join('\n') });
      } finally {
        for (const one of clients) one.close();
      }
    },
  );
}

for (const [name, row] of Object.entries(uses) as [keyof typeof uses, Use][]) {
  const { amount = 1, take, use = (one) => take(one, 99), isDirect = false } = row;
  const resource = sharedResources[name];
  test(`a client that takes all ${name} leaves some to others`, async () => {
    await withNode(name, amount, async ({ connect, findings }) => {
      const light = await connect('light');
      if (name === 'requests' || name === 'leaseWaiters') await acquire(light, 'held', 'first', 0);
      if (name === 'unreadAnswers') await putByGrpc(light);
      const heavy = [await connect('heavy'), await connect('heavy', !isDirect)];
      const taken = Array.from({ length: 3 * limit }, async (_, at) => {
        return take(heavy[at % 2] as Client, at);
      });
      const codes: unknown[] = [];
      for (const one of taken) one.catch((error: unknown) => codes.push(codeOf(error)));
      const finding = `${resource.what} run short; client heavy of shop holds most`;
      if (row.yields) {
        await Promise.all([use(light), ...taken]);
        assert.match(await findings(), finding);
        return;
      }
      if ('waitingMax' in resource) {
        // These sessions have begun all their calls when they answer a later one.
        const sessions = heavy.flatMap((one) => [one.session()[0], one.session()[0]]);
        await Promise.all(sessions.map((caller) => caller.call(methods.wallClock)));
        assert.is(
          await Promise.race([taken.at(-1)?.then(() => 'ran'), use(light).then(ignore)]),
          undefined,
        );
        assert.equal(codes, [], 'the heavy client waits');
        assert.match(await findings(), finding);
        return;
      }
      await until('the heavy client is refused', () => codes.length > 0);
      assert.is(codes[0], resource.code);
      await use(light);
      assert.match(await findings(), finding);
    });
  });
}

test('a put for many watches is encoded once, and sent within the memory of answers', async () => {
  const amount = 101 * KiB;
  await withNode('answers', amount, async ({ connect }) => {
    const [heavy, light] = [await connect('heavy'), await connect('light')];
    const watches = await heavy.watches(10 * limit);
    const sent = mock.method(GrpcStream.prototype, 'send');
    const added = mock.method(ResourceLedger.prototype, 'add');
    try {
      await putByGrpc(light);
      await until('each watch has the value', () => watches.every((bytes) => bytes() > 100 * KiB));
      const messages = sent.mock.calls.map((call) => call.arguments[0]);
      // A watch that has waited for memory may have a later position, which its message includes.
      const encoded = [...new Set(messages.filter(({ length }) => length > KiB))];
      const distinct = new Set(encoded.map((message) => Buffer.from(message).toString('latin1')));
      assert.is(encoded.length, distinct.size);
      const amounts = added.mock.calls.flatMap(({ arguments: [who, bytes] }) => {
        return who.includes('heavy') && Math.abs(bytes) > KiB ? bytes : [];
      });
      let held = 0;
      const peak = Math.max(...amounts.map((bytes) => (held += bytes)));
      assert.is(amounts.filter((bytes) => bytes > 0).length, watches.length);
      assert.ok(peak <= limit * amount, `${peak} bytes at once`);
    } finally {
      mock.restoreAll();
    }
  });
});

test('gets that wait for the memory of answers are served, also beside unread ones', async () => {
  await withNode('answers', 101 * KiB, async ({ connect, findings }) => {
    const heavy = await connect('heavy');
    await putByGrpc(heavy);
    for (let at = 0; at < 2 * limit; at++) heavy.getUnread().catch(ignore);
    const finding = /bytes of answers run short; client heavy of shop holds most/;
    await eventually(async () => assert.match(await findings(), finding));
    const get = () =>
      heavy.channel().call(sharding, sharding.methods.get, { key, maxStalenessMs: 0 }, inTime);
    const answers = await Promise.all([get(), get()]);
    assert.equal(
      answers.map(({ value }) => value?.length),
      [100 * KiB, 100 * KiB],
    );
  });
});

/** The most bytes that the heavy client holds at once in the rows of bytes, while `work` runs. */
async function peakOf(work: () => Promise<unknown>): Promise<number> {
  const added = mock.method(ResourceLedger.prototype, 'add');
  await work().finally(() => added.mock.restore());
  let held = 0;
  const amounts = added.mock.calls.map(({ arguments: [who, bytes] }) => {
    return who.includes('heavy') && Math.abs(bytes) > 64 * KiB ? bytes : 0;
  });
  return Math.max(...amounts.map((bytes) => (held += bytes)));
}

const bursts: Record<string, (client: Client) => () => Promise<Uint8Array | undefined>> = {
  'a session': (client) => {
    const [caller] = client.session();
    return () => caller.call(methods.get, shard, newest, key);
  },
  gRPC: (client) => {
    const channel = client.channel();
    const request = { key, maxStalenessMs: 0 };
    return async () => (await channel.call(sharding, sharding.methods.get, request, inTime)).value;
  },
};

for (const [name, getOf] of Object.entries(bursts)) {
  test(`a burst of gets by ${name} is read only as far as its answers have memory`, async () => {
    const amount = 512 * KiB;
    await withNode('answers', amount, async ({ connect }) => {
      const heavy = await connect('heavy');
      const request = { key, value: Buffer.alloc(amount - KiB), ttlMs: 0 };
      await heavy.channel().call(sharding, sharding.methods.put, request, inTime);
      const { getMany } = ReplicaService.prototype;
      let [reading, readingMax] = [0, 0];
      mock.method(
        ReplicaService.prototype,
        'getMany',
        function (this: ReplicaService, ...asked: Parameters<typeof getMany>) {
          readingMax = Math.max(readingMax, ++reading);
          return getMany.apply(this, asked).finally(() => reading--);
        },
      );
      const get = getOf(heavy);
      const peak = await peakOf(async () => {
        const values = await Promise.all(Array.from({ length: 6 * limit }, get));
        assert.ok(values.every((value) => value?.length === request.value.length));
      }).finally(() => mock.restoreAll());
      assert.ok(peak >= request.value.length && peak <= limit * amount, `${peak} bytes at once`);
      assert.ok(
        readingMax <= (limit * amount) / limits.answerGuessBytes + 1,
        `${readingMax} reads`,
      );
    });
  });
}

test('a session that reads no answer is ended when unread answers run short', async () => {
  await withNode('unreadAnswers', 101 * KiB, async ({ connect, findings }) => {
    const light = await connect('light');
    await putByGrpc(light);
    const heavy = await connect('heavy');
    const ports = Array.from({ length: 3 }, () => heavy.channel().openSession());
    const outcomes = [];
    for (const port of ports) {
      const caller = new Caller(port, runtime);
      await caller.call(methods.wallClock);
      port.pause();
      const gets = Array.from({ length: 120 }, () => caller.call(methods.get, shard, newest, key));
      outcomes.push(
        Promise.all(gets).then(
          () => 'served',
          () => 'ended',
        ),
      );
    }
    const close = mock.method(Answerer.prototype, 'close');
    await until('a session is ended', () => close.mock.callCount() > 0).finally(() =>
      mock.restoreAll(),
    );
    assert.match(await findings(), /unread answers run short; client heavy of shop holds most/);
    assert.is((await light.session()[0].call(methods.get, shard, newest, key))?.length, 100 * KiB);
    for (const port of ports) port.resume();
    assert.equal((await Promise.all(outcomes)).sort(), ['ended', 'served', 'served']);
  });
});

test('watches of sessions skip a page that finds no memory, and find it by a read', async () => {
  await withNode('answers', 101 * KiB, async ({ connect }) => {
    const heavy = await connect('heavy');
    const added = [{ number: 0, span: { low: '', high: null } }];
    const watch = async () => {
      const [caller, number] = heavy.session();
      const next = (edit: typeof added) =>
        caller.call(methods.nextChanges, shard, {}, number, { removed: [], added: edit });
      const { after } = await next(added);
      const first = next([]);
      const seen = async () => {
        let followed = await first;
        for (let upTo = after; followed.after === upTo; followed = await next([])) {
          if (followed.page.memory.length > 100 * KiB) return 'pushed';
          upTo = followed.page.upTo;
        }
        const page = await caller.call(methods.changes, shard, {}, { after, position: null });
        return page.memory.length > 100 * KiB ? 'read' : 'missed';
      };
      await caller.call(methods.wallClock);
      return { how: seen() };
    };
    const watches = await Promise.all(Array.from({ length: 5 * limit }, watch));
    await putByGrpc(await connect('light'));
    const hows = await Promise.all(watches.map(({ how }) => how));
    assert.equal([...new Set(hows)].sort(), ['pushed', 'read']);
    assert.ok(hows.filter((how) => how === 'pushed').length <= limit);
  });
});

test('the node takes back the oldest snapshots of the client that holds most', async () => {
  await withNode('snapshots', 1, async ({ connect }) => {
    const hold = async (one: Client) => {
      const [caller, number] = one.session();
      await caller.call(methods.openCut, number, null);
      return () =>
        caller.call(methods.readCut, number, [key], undefined).then(() => 'read', codeOf);
    };
    const holdAll = async (one: Client) => {
      const reads = [];
      for (let read = await hold(one); ;) {
        reads.push(read);
        try {
          read = await hold(one);
        } catch (error) {
          assert.is(codeOf(error), 'THEMIS_SNAPSHOT_LIMIT');
          return reads;
        }
      }
    };
    const first = await holdAll(await connect('first'));
    const second = await holdAll(await connect('second'));
    assert.equal([first.length, second.length], [limit, 5]);
    const outcomes = await Promise.all([...first, ...second].map((read) => read()));
    assert.equal(outcomes, [
      ...Array(3).fill('THEMIS_SNAPSHOT_EXPIRED'),
      ...Array(10).fill('read'),
    ]);
  });
});

test.run();
