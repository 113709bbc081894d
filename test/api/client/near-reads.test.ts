/** Reads at the nearest replica: never older than allowed, also when that one is cut off. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClientStore } from '../../../src/api/client/client-store.ts';
import type { RunningNode } from '../../../src/cluster/member/index.ts';
import { VersionProofs } from '../../../src/cluster/router/index.ts';
import { CallPolicy, PeerCalls } from '../../../src/network/resilience/index.ts';
import { Deferred, must, ThemisError } from '../../../src/runtime/base/index.ts';
import { type Clock, keepProcessAlive, pause } from '../../../src/runtime/io/index.ts';
import { MetricsArena } from '../../../src/runtime/telemetry/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import { nextRandom, virtualClock, virtualTimers } from '../../fixtures/virtual-runtime.ts';
import { NodeWorld } from '../../worlds/nodes.ts';
import { descriptionBy } from '../server/client-of.ts';
import { clientOver } from './client-over.ts';

const key = Buffer.from('k');
const timers = virtualTimers;

/** A client in the zone of a node, which has this role in the only shard. */
interface Near {
  readonly world: NodeWorld;
  readonly client: ClientStore;
  /** Address of that node. */
  readonly near: string;
}

async function onNearNode(
  role: 'leader' | 'follower',
  clock: Clock,
  maxStalenessMs: number,
  run: (near: Near) => Promise<void>,
): Promise<void> {
  const world = new NodeWorld(3, 'virtual');
  try {
    for (const node of [1, 2, 3]) await world.start(node, { shards: 1, zone: `zone-${node}` });
    const all = [...world.running.values()];
    await Promise.all(all.map((node) => node.whenReady()));
    const chosen = must(
      all.find((node) => groupAt(node).role === role),
      'one of three leads',
    );
    // A new cluster knows the zones of its nodes as soon as it has met them.
    await world.until(() => new Set(chosen.status().nodes.map(({ zone }) => zone)).size === 3);
    const { nodes } = chosen.status();
    const { zone } = must(
      nodes.find(({ address }) => address === chosen.address),
      'the cluster knows its nodes',
    );
    const random = nextRandom();
    // In time that stands still no read is late, and sent to another node.
    const own = clock instanceof ManualClock ? memoryTimers(clock) : timers;
    const policy = new CallPolicy({ clock, timers: own, random, arena: new MetricsArena() });
    const calls = new PeerCalls(policy, keepProcessAlive);
    const client = await clientOver(
      () => descriptionBy(chosen),
      {
        openSession: (address) => world.land.openSession(address),
        near: { maxStalenessMs, balancer: 'power-of-two', zone, clock, random, calls },
      },
      world.runtime(),
    );
    try {
      await run({ world, client, near: chosen.address });
    } finally {
      await client.close();
    }
  } finally {
    await world.close();
  }
}

function groupAt(node: RunningNode) {
  return must(
    node.status().groups.find(({ group }) => group === 1),
    'each of three has a replica',
  );
}

const numberAt = async (client: ClientStore): Promise<number> => Number(await client.get(key));

test('a replica that is cut off answers until its data may be too old', async () => {
  const clock = new ManualClock();
  await onNearNode('follower', clock, 1_000, async ({ world, client, near }) => {
    await client.put(key, Buffer.from('1'));
    assert.is(await numberAt(client), 1);
    // Until the follower has applied it: what it has not is answered by the leader.
    const follower = must(
      [...world.running.values()].find(({ address }) => address === near),
      'it runs',
    );
    const committed = Math.max(
      ...[...world.running.values()].map((node) => groupAt(node).committed),
    );
    await world.until(() => groupAt(follower).applied >= committed);
    world.land.away.add(near);
    await client.put(key, Buffer.from('2'));
    clock.advance(1_000);
    assert.is(await numberAt(client), 1, 'the nearest replica answers');
    clock.advance(1);
    assert.is(await numberAt(client), 2, 'and not with what is too old');
    world.land.away.delete(near);
    assert.is(await numberAt(client), 2);
  });
});

test('a read without a fresh proof waits for none, and one request renews it', async () => {
  const clock = new ManualClock();
  const requests: Deferred<number>[] = [];
  const read = () => {
    const request = new Deferred<number>();
    requests.push(request);
    return request.promise;
  };
  const proofs = new VersionProofs({ read } as never, clock);
  const settled = () => pause(timers, 1);
  assert.equal([proofs.within(1_000), proofs.within(1_000), requests.length], [null, null, 1]);
  requests[0]?.reject(new ThemisError('THEMIS_UNAVAILABLE', 'No leader.'));
  await settled();
  assert.is(proofs.within(1_000), null);
  clock.advance(400);
  requests[1]?.resolve(7);
  await settled();
  clock.advance(600);
  assert.equal(proofs.within(1_000), { kind: 'applied', from: 7 });
  clock.advance(1);
  assert.equal([proofs.within(1_000), requests.length], [null, 3]);
});

for (const role of ['follower', 'leader'] as const) {
  test(`no answer is older than allowed while a ${role} comes and goes`, async () => {
    const clock = virtualClock;
    const maxStalenessMs = 40;
    await onNearNode(role, clock, maxStalenessMs, async ({ world, client, near }) => {
      /** When each number was acknowledged. */
      const acknowledged: number[] = [];
      let isOver = false;
      let reads = 0;
      const read = async (): Promise<void> => {
        while (!isOver) {
          const oldestMs = clock.monotonicMs() - maxStalenessMs;
          const least = acknowledged.findLastIndex((atMs) => atMs <= oldestMs);
          const value = await numberAt(client);
          assert.ok(value >= least, `${value} was read, and ${least} was written long before`);
          reads++;
        }
      };
      const write = async (number: number): Promise<void> => {
        await client.put(key, Buffer.from(String(number)));
        acknowledged.push(clock.monotonicMs());
      };
      await write(0);
      const readers = [read(), read(), read()];
      for (let number = 1; number <= 100; number++) {
        if (number % 50 === 10) world.land.away.add(near);
        if (number % 50 === 30) world.land.away.delete(near);
        await write(number);
      }
      isOver = true;
      await Promise.all(readers);
      assert.ok(reads > 0);
    });
  });
}

test.run();
