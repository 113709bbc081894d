/** Packets between nodes over real sockets: order, lost connections, urgent packets. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { PeerNetwork, RpcClient, RpcServer } from '../../../src/network/rpc/index.ts';
import type { NodeStart } from '../../../src/protocols/metadata/index.ts';
import { nodeClock, nodeTimers, type Transport } from '../../../src/runtime/io/index.ts';

const clock = nodeClock();
const timers = nodeTimers();
const client = new RpcClient({ certificates: null, timers });

/** Where each node is; tests move them. */
const ports = new Map<number, number>();

/** The newest start of each node, as all know them. */
const boots = new Map<number, number>();
/** Called for each message of a former process. */
let refused = (): void => undefined;

interface Node {
  readonly transport: Transport;
  readonly server: RpcServer;
  stop(): Promise<void>;
}

async function start(node: number, port = 0, isExpired = () => false): Promise<Node> {
  const boot = (boots.get(node) ?? 0) + 1;
  boots.set(node, boot);
  const places = {
    addressOf: (to: number) => (ports.has(to) ? `127.0.0.1:${ports.get(to)}` : null),
    start: () => ({ node, incarnation: 1, boot }),
    isReplaced: (other: NodeStart) => {
      const isFormer = other.boot < (boots.get(other.node) ?? 0);
      if (isFormer) refused();
      return isFormer;
    },
  };
  const network = new PeerNetwork({ client, timers, places: () => places, isExpired });
  const { methods } = network;
  const interceptors = [] as const;
  const options = {
    host: '127.0.0.1',
    port,
    certificates: null,
    clock,
    timers,
    interceptors,
    methods,
  };
  const server = await RpcServer.listen(options);
  ports.set(node, server.port);
  const transport = network.connect();
  const stop = async (): Promise<void> => {
    transport.close();
    await server.stop();
  };
  return { transport, server, stop };
}

/** Sends again and again until it arrives, as the consensus does. */
async function reach(from: Transport, to: number, target: Transport): Promise<void> {
  const packet = Uint8Array.of(1, 2, 3);
  const arrived = new Promise<void>((resolve) => {
    target.receiver = () => resolve();
  });
  const timer = setInterval(() => from.send(to, packet), 20);
  await arrived;
  clearInterval(timer);
}

function collect(transport: Transport, count: number): Promise<Uint8Array[][]> {
  return new Promise((resolve) => {
    const calls: Uint8Array[][] = [];
    let rest = count;
    transport.receiver = (packets) => {
      calls.push([...packets]);
      rest -= packets.length;
      if (rest <= 0) resolve(calls);
    };
  });
}

test('what a turn sends arrives whole and in order', async () => {
  const [one, two] = [await start(1), await start(2)];
  const sent = [7, 8, 9].map((byte) => new Uint8Array(byte * 1000).fill(byte));
  const received = collect(two.transport, sent.length);
  for (const packet of sent) one.transport.send(2, packet);
  const calls = await received;
  assert.equal(
    calls.flat().map((packet) => Buffer.from(packet)),
    sent.map(Buffer.from),
  );
  await one.stop();
  await two.stop();
});

test('packets to nobody are lost, and a node that comes back or moves is reached', async () => {
  const one = await start(1);
  ports.delete(2);
  one.transport.send(2, Uint8Array.of(1));
  let two = await start(2);
  await reach(one.transport, 2, two.transport);
  const port = two.server.port;
  await two.stop();
  one.transport.send(2, Uint8Array.of(1));
  two = await start(2, port);
  await reach(one.transport, 2, two.transport);
  await two.stop();
  two = await start(2);
  await reach(one.transport, 2, two.transport);
  await one.stop();
  await two.stop();
});

test('a node neither sends nor receives while its certificate has expired', async () => {
  for (const expired of [1, 2]) {
    let isRenewed = false;
    let dropped = (): void => undefined;
    const wasDropped = new Promise<void>((resolve) => {
      dropped = resolve;
    });
    const isExpiredAt = (node: number) => () => {
      if (node !== expired || isRenewed) return false;
      dropped();
      return true;
    };
    const [one, two] = [await start(1, 0, isExpiredAt(1)), await start(2, 0, isExpiredAt(2))];
    const received = collect(two.transport, 1);
    one.transport.send(2, Uint8Array.of(1));
    await Promise.race([wasDropped, received]);
    isRenewed = true;
    one.transport.send(2, Uint8Array.of(2));
    const bytes = (await received).flat().map(([byte]) => byte);
    await one.stop();
    await two.stop();
    assert.equal(bytes, [2]);
  }
});

test('an urgent packet overtakes bulk data', async () => {
  const [one, two] = [await start(1), await start(2)];
  await reach(one.transport, 2, two.transport);
  const count = 40;
  const received = collect(two.transport, count + 1);
  for (let i = 0; i < count; i++) one.transport.send(2, new Uint8Array(1 << 20));
  one.transport.send(2, Uint8Array.of(1), true);
  const lengths = (await received).flat().map(({ length }) => length);
  assert.is.not(lengths.indexOf(1), lengths.length - 1);
  await one.stop();
  await two.stop();
});

test('a process is not heard any more when its node was started again elsewhere', async () => {
  const [former, two] = [await start(1), await start(2)];
  await reach(former.transport, 2, two.transport);
  const copy = await start(1);
  const received = collect(two.transport, 1);
  const isRefused = new Promise<void>((resolve) => {
    refused = resolve;
  });
  former.transport.send(2, Uint8Array.of(1));
  await Promise.race([received, isRefused]);
  copy.transport.send(2, Uint8Array.of(2));
  const [packet] = (await received).flat();
  assert.is(packet?.[0], 2);
  for (const node of [former, two, copy]) await node.stop();
});

test.run();
