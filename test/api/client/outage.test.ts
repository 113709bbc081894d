/** The sessions of clients and of nodes, while nodes hang and after they are back. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ClusterAccess } from '../../../src/api/client/cluster-access.ts';
import {
  NodeTable,
  noGuard,
  type RemoteShard,
  ServedNode,
} from '../../../src/network/session/index.ts';
import { featureLevel } from '../../../src/protocols/metadata/index.ts';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { type FramePort, memoryFramePorts } from '../../../src/runtime/io/index.ts';
import { VirtualTime } from '../../network/resilience/virtual-time.ts';

type ServedNodeDeps = ConstructorParameters<typeof ServedNode>[0];

const numbers = [1, 2, 3];
const records = numbers.map((node) => ({
  node,
  incarnation: 1,
  address: `${node}`,
  zone: 'a',
  state: 'ACTIVE' as const,
}));
const keepAlive = () => () => undefined;

function unused(): never {
  throw new Error('nobody asks for this');
}

/** Three nodes whose addresses can fall silent. The links between them stay. */
class Outage extends VirtualTime {
  readonly silent = new Set<number>();
  readonly snapshots: number[] = [];
  dials = 0;
  /** Calls that nodes have passed on. */
  relayed = 0;
  /** The far ends of connections that wait for a silent address. */
  readonly #waiting: [number, FramePort][] = [];
  readonly #served: FramePort[] = [];
  readonly #nodes = numbers.map((node) => {
    const engine = { takeSnapshot: async (): Promise<void> => void this.snapshots.push(node) };
    const service = { confirm: () => this.after(10).then(() => 1) };
    return new ServedNode({
      ...{
        timers: this.timers,
        keepAlive,
        coordinator: unused,
        report: unused,
        comparisons: unused,
      },
      erase: unused,
      identity: () => ({ clusterId: 'a', node }),
      serviceOf: () => service as ReturnType<ServedNodeDeps['serviceOf']>,
      engine: () => engine as ReturnType<ServedNodeDeps['engine']>,
      openPeer: (peer) => this.#relayTo(peer),
    });
  });

  readonly openSession = (address: string): FramePort => {
    const [near, far] = memoryFramePorts({ defer: queueMicrotask });
    this.dials++;
    if (this.silent.has(Number(address))) this.#waiting.push([Number(address), far]);
    else this.#serve(Number(address), far);
    return near;
  };

  /** As the timeout of a handshake does. */
  breakWaiting(): void {
    for (const [, far] of this.#waiting.splice(0)) far.end();
  }

  breakServed(): void {
    for (const far of this.#served.splice(0)) far.end();
  }

  resume(): void {
    this.silent.clear();
    for (const [node, far] of this.#waiting.splice(0)) this.#serve(node, far);
  }

  client(): ClusterAccess {
    const { clock, timers, openSession } = this;
    const cluster = () => ({
      revision: 1,
      level: featureLevel,
      clusterId: 'a',
      nodes: records,
      shards: [],
    });
    return new ClusterAccess({ clock, timers, keepAlive, openSession, cluster, given: () => [] });
  }

  /** Of a fourth node, which hears none of the three while they hear each other. */
  peers(): NodeTable {
    const { clock, timers, openSession } = this;
    const mesh = {
      isLinked: () => false,
      neighbours: (target: number) => records.filter(({ node }) => node !== target),
    };
    return new NodeTable({
      clock,
      timers,
      keepAlive,
      openSession,
      mesh,
      clusterId: () => 'a',
      level: () => featureLevel,
    });
  }

  /** One call after the other, so that no timer finds the connection unused. */
  async keepBusy(shard: RemoteShard, durationMs: number): Promise<void> {
    const endMs = this.clock.monotonicMs() + durationMs;
    // Frames take turns of the event loop, and in each the clock goes to the next alarm.
    const steps = this.timers.every(5, () => undefined);
    const calls = async (): Promise<void> => {
      while (this.clock.monotonicMs() < endMs) await shard.confirm();
    };
    await this.until(calls());
    steps.cancel();
  }

  #serve(node: number, far: FramePort): void {
    this.#served.push(far);
    must(this.#nodes[node - 1], 'there are three nodes').serve(far, noGuard);
  }

  #relayTo(node: number): FramePort {
    const [near, far] = memoryFramePorts({ defer: queueMicrotask });
    const send = near.send.bind(near);
    near.send = (frame) => {
      this.relayed++;
      return send(frame);
    };
    this.#serve(node, far);
    return near;
  }
}

const callers: Record<string, (outage: Outage) => RemoteShard[]> = {
  'a client': (outage) => outage.client().services(1),
  'a node': (outage) => {
    const peers = outage.peers();
    return records.map((record) => peers.shard(record, 1));
  },
};

/** Each node has been reached at its address, and the connections have ended. */
async function reachOnce(outage: Outage, shards: readonly RemoteShard[]): Promise<RemoteShard> {
  await outage.until(Promise.all(shards.map((shard) => shard.confirm())));
  outage.breakServed();
  await outage.pass(3 * limits.clientIdleMs);
  return must(shards[0], 'there are three nodes');
}

for (const [name, shardsOf] of Object.entries(callers)) {
  test(`no call of ${name} hangs after all addresses were silent`, async () => {
    const outage = new Outage();
    const shards = shardsOf(outage);
    await reachOnce(outage, shards);
    for (const node of numbers) outage.silent.add(node);
    const ends: unknown[] = [];
    for (const shard of shards) void shard.confirm().catch((error) => ends.push(codeOf(error)));
    await outage.pass(3 * limits.relayAfterMs);
    outage.breakWaiting();
    outage.resume();
    await outage.pass(limits.relayAfterMs);
    assert.equal(ends, Array(3).fill('THEMIS_UNAVAILABLE'));
    await outage.until(Promise.all(shards.map((shard) => shard.confirm())));
  });

  test(`${name} that is busy leaves a relay when the address answers again`, async () => {
    const outage = new Outage();
    const shard = await reachOnce(outage, shardsOf(outage));
    outage.silent.add(1);
    await outage.keepBusy(shard, 6000);
    assert.ok(outage.relayed > 50, `${outage.relayed} calls were relayed`);
    outage.resume();
    await outage.keepBusy(shard, 3 * limits.clientIdleMs);
    const { relayed, dials } = outage;
    await outage.keepBusy(shard, 3 * limits.clientIdleMs);
    assert.equal([outage.relayed, outage.dials], [relayed, dials]);
  });
}

test('an address that stays silent is probed ever less', async () => {
  const outage = new Outage();
  const shard = await reachOnce(outage, outage.client().services(1));
  outage.silent.add(1);
  const callFor = async (durationMs: number): Promise<void> => {
    for (let ms = 0; ms < durationMs; ms += 500) {
      await outage.until(shard.confirm());
      await outage.pass(490);
    }
  };
  await callFor(60_000);
  const { dials } = outage;
  await callFor(60_000);
  assert.ok(outage.dials > dials && outage.dials <= dials + 7, `${outage.dials - dials} probes`);
});

test('a snapshot takes no relay, and fails as unavailable only while it has to', async () => {
  const outage = new Outage();
  const client = outage.client();
  const shard = await reachOnce(outage, client.services(1));
  const take = () => must(client.nodes('direct')[0], 'it is listed').takeSnapshot();
  outage.silent.add(1);
  await outage.keepBusy(shard, 2000);
  const refused = take().catch(codeOf);
  await outage.keepBusy(shard, 2000);
  outage.breakWaiting();
  assert.is(await outage.until(refused), 'THEMIS_UNAVAILABLE');
  outage.resume();
  await outage.until(take());
  assert.equal(outage.snapshots, [1]);
});

test.run();
