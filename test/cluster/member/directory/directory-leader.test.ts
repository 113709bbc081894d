/** What the leader of the metadata shard refuses. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { DirectoryLeader } from '../../../../src/cluster/member/directory/directory-leader.ts';
import type { Gossip } from '../../../../src/cluster/member/directory/gossip.ts';
import { MembershipRecord } from '../../../../src/cluster/member/directory/membership-record.ts';
import type { NodeEnvironment } from '../../../../src/cluster/member/node-links.ts';
import type { NodeEngine } from '../../../../src/cluster/replica/index.ts';
import { metadataStoreOn } from '../../../../src/cluster/replica/node-engine.ts';
import {
  ClusterDirectory,
  featureLevel,
  foundingTopology,
  type Introduction,
  inState,
  type NodeMembership,
  raisedLevel,
} from '../../../../src/protocols/metadata/index.ts';
import { codeOf } from '../../../../src/runtime/base/index.ts';
import { EventLog } from '../../../../src/runtime/events/index.ts';
import { nodeClock } from '../../../../src/runtime/io/index.ts';
import { newMachine, openOn } from '../../../crash/memory-machine.ts';
import { answersOf } from '../failover/views.ts';

const addresses = ['a:1', 'b:1', 'c:1'];

const membershipOf = (node: number): NodeMembership => ({
  ...foundingTopology(addresses, 2),
  clusterId: 'c',
  phase: 'member',
  self: { node, incarnation: 1, boot: 1 },
  groups: 3,
  founders: 3,
  revision: 1,
  starts: [],
});

/** Node 1, which receives no heartbeats. */
function leaderOf(
  directory: ClusterDirectory,
  introductions: () => Introduction[],
  own = membershipOf(1),
  round = async () => undefined,
) {
  const engine: Partial<NodeEngine> = { directory: async () => directory, hears: () => false };
  return new DirectoryLeader({
    environment: {
      clock: nodeClock(),
      events: new EventLog(nodeClock()),
      nodeLostMs: 1_000,
    } as NodeEnvironment,
    record: new MembershipRecord(own, async () => undefined),
    gossip: { reached: new Set(addresses), round } as Partial<Gossip> as Gossip,
    engine: engine as NodeEngine,
    introductions,
    fail: (error) => assert.unreachable(String(error)),
  });
}

test('a shard is split while all nodes answer, one shard at a time', async () => {
  const { store } = await openOn(newMachine());
  const directory = new ClusterDirectory(metadataStoreOn(store));
  await directory.update(() => foundingTopology(addresses, 2));
  const up = [1, 2];
  const leader = leaderOf(directory, () => answersOf(foundingTopology(addresses, 2), up));
  const split = (shard: number) => leader.change({ kind: 'split', shard }).then(() => 'ok', codeOf);
  assert.is(await split(1), 'THEMIS_UNAVAILABLE');
  up.push(3);
  assert.is(await split(7), 'THEMIS_CONFIG_INVALID');
  assert.is(await split(1), 'ok');
  const { move, shards } = await directory.read();
  assert.equal(move, { from: 1, to: 3, attempt: 0, phase: 'copying' });
  assert.is(shards.at(-1)?.founders?.length, 3);
  assert.is(await split(2), 'THEMIS_UNAVAILABLE', 'until the first one is over');
  await store.close();
});

test('a shard has three or five replicas', async () => {
  const { store } = await openOn(newMachine());
  const directory = new ClusterDirectory(metadataStoreOn(store));
  await directory.update(() => foundingTopology(addresses, 2));
  const leader = leaderOf(directory, () => []);
  const set = (replicas: number) => {
    const done = leader.change({ kind: 'replicas', replicas });
    return done.then(async () => (await directory.read()).replicasWanted, codeOf);
  };
  const results = [await set(3), await set(4), await set(5), await set(3)];
  assert.equal(results, [undefined, 'THEMIS_CONFIG_INVALID', 5, 3]);
  await store.close();
});

test('the ratchet moves once all nodes are upgraded, and keeps earlier nodes out', async () => {
  const { store } = await openOn(newMachine());
  const directory = new ClusterDirectory(metadataStoreOn(store));
  const founded = foundingTopology(addresses, 2);
  await directory.update(() => founded);
  const answers = (...levels: number[]) =>
    answersOf(founded, [1, 2, 3].slice(0, levels.length)).map((one, at) => {
      return { ...one, featureLevel: levels[at] ?? 0 };
    });
  const [previous, own] = [featureLevel - 1, featureLevel];
  assert.equal(raisedLevel(founded, answers(own, own, previous)), {});
  assert.equal(raisedLevel(founded, answers(own, own)), {}, 'a node that is down counts');
  const nodes = founded.nodes.map((one) => (one.node === 3 ? inState(one, 'LOST') : one));
  assert.equal(raisedLevel({ ...founded, nodes }, answers(own, own)), { level: own });

  const join = (featureLevel: number) => {
    const request = { address: 'd:1', zone: '', former: null, featureLevel, requestId: '' };
    return leaderOf(directory, () => [])
      .join(request)
      .then(({ level }) => level, codeOf);
  };
  assert.is(await join(previous - 1), 'THEMIS_UPGRADE_NEEDED');
  await new Promise((resolve) => {
    const round = async () => void resolve(null);
    leaderOf(directory, () => answers(own, own, own), membershipOf(1), round).poll();
  });
  assert.equal([await join(previous), await join(own)], ['THEMIS_UPGRADE_NEEDED', own]);
  await store.close();
});

test('an embedded cluster keeps all its replicas, where nodes would go to three', async () => {
  const counts = [];
  for (const embedded of [{ replicas: 5 }, {}]) {
    const { store } = await openOn(newMachine());
    const directory = new ClusterDirectory(metadataStoreOn(store));
    const five = foundingTopology([...'abcde'], 1, 5);
    await directory.update(() => five);
    const own = { ...membershipOf(1), ...five, ...embedded };
    await new Promise((resolve) => {
      const round = async () => void resolve(null);
      leaderOf(directory, () => answersOf(five, [1, 2, 3, 4, 5]), own, round).poll();
    });
    counts.push((await directory.read()).shards[1]?.members.length);
    await store.close();
  }
  assert.equal(counts, [5, 4]);
});

test('an empty folder joins as the member at its address, not as one that had it', async () => {
  const formers = [
    { state: 'LEFT' },
    { state: 'LOST', isFenced: true },
    { state: 'ACTIVE' },
  ] as const;
  for (const former of formers) {
    const { store } = await openOn(newMachine());
    const directory = new ClusterDirectory(metadataStoreOn(store));
    const founded = foundingTopology(addresses, 2);
    const nodes = founded.nodes.map((one) => {
      if (one.node === 1) return one;
      return { ...one, address: 'shared:1', ...(one.node === 2 && former) };
    });
    await directory.update(() => ({ ...founded, nodes }));
    const leader = leaderOf(directory, () => []);
    const joined = await leader
      .join({ address: 'shared:1', zone: '', former: null, featureLevel, requestId: '' })
      .then(
        ({ self }) => self,
        (error: Error) => error.message,
      );
    // In the middle of a swap both are members.
    if (former.state === 'ACTIVE') assert.match(`${joined}`, 'Nodes 2 and 3 were last at shared:1');
    else assert.equal(joined, { node: 3, incarnation: 2, boot: 0 });
    await store.close();
  }
});

test.run();
