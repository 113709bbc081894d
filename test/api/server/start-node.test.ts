/** Nodes that found a cluster, start again, and lose their folders. */
// real-time: it copies, swaps and deletes the real folders of nodes
import { copyFileSync, renameSync, rmSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { RunningNode } from '../../../src/cluster/member/index.ts';
import { RemoteNode } from '../../../src/network/session/index.ts';
import { codeOf, isThemisError, must } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive, nodeTimers } from '../../../src/runtime/io/index.ts';
import type { Backend } from '../../../src/store/core/backend/backend.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

/** Lets the event loop turn so often. */
async function turns(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await new Promise((resolve) => setImmediate(resolve));
}

/** Runs a test on a cluster of its own. */
function onNodes(
  name: string,
  count: number,
  run: (world: NodeWorld) => Promise<void>,
  kind: 'real' | 'virtual' = 'real',
): void {
  test(name, async () => {
    const world = new NodeWorld(count, kind);
    try {
      await run(world);
    } finally {
      await world.close();
    }
  });
}

/** What the health of a client names of a node. */
async function findingsOf({ land, peers }: NodeWorld, number: number): Promise<readonly string[]> {
  const connect = () => land.openSession(must(peers[number - 1], 'there is such a node'));
  const node = new RemoteNode({
    number,
    timers: nodeTimers(),
    keepAlive: keepProcessAlive,
    connect,
    lost: () => undefined,
  });
  const { findings } = await node.report();
  node.close();
  return findings;
}

onNodes(
  'three nodes found a cluster in any order, and start again by themselves',
  3,
  async (world) => {
    const [third] = await world.startAll([3, 1, 2]);
    const { clusterId, shards, nodes } = third.status();
    assert.match(clusterId ?? '', /^[0-9a-f]{32}$/);
    assert.equal(
      shards.map(({ members }) => members),
      [
        [1, 2, 3],
        [1, 2, 3],
        [1, 2, 3],
      ],
    );
    assert.equal(
      nodes.map(({ state }) => state),
      ['ACTIVE', 'ACTIVE', 'ACTIVE'],
    );
    for (const node of [1, 2, 3]) await world.stop(node);
    // Two are enough, and the folder says the rest.
    const options = { peers: undefined, listen: undefined };
    await world.start(2, options);
    assert.match((await findingsOf(world, 2))[0] ?? '', /^Node 2 does not serve yet: ./);
    const again = await world.startAll([3], options, [2]);
    assert.equal(await findingsOf(world, 2), []);
    for (const node of again) assert.is(node.status().clusterId, clusterId);
  },
);

onNodes('different lists are refused, and both are named', 2, async (world) => {
  const [first, second] = world.peers as [string, string];
  const one = await world.start(1);
  const two = await world.start(2, { peers: [second, first] });
  const errors = await Promise.all([one.whenStopped(), two.whenStopped()]);
  for (const error of errors) {
    assert.ok(isThemisError(error, 'THEMIS_CONFIG_INVALID'));
    assert.ok(error.message.includes(`${first}, ${second}`));
    assert.ok(error.message.includes(`${second}, ${first}`));
  }
});

onNodes('a node closes once if a listener of its failure stops it', 2, async (world) => {
  const [first, second] = world.peers as [string, string];
  const links = world.land.links();
  const [close, others] = [links.close.bind(links), world.land.links.bind(world.land)];
  let closes = 0;
  links.close = () => {
    closes++;
    return close();
  };
  world.land.links = () => links;
  const stops: Promise<void>[] = [];
  const node: RunningNode = await world.start(1, {
    onEvent: ({ event }) => event === 'node failed' && stops.push(node.stop()),
  });
  world.land.links = others;
  await world.start(2, { peers: [second, first] });
  assert.is(codeOf(await node.whenStopped()), 'THEMIS_CONFIG_INVALID');
  await Promise.all(stops);
  assert.equal([stops.length, closes], [1, 1]);
});

onNodes('an empty folder comes back as the next incarnation of its node', 3, async (world) => {
  await world.startAll([1, 2, 3]);
  await world.stop(2);
  rmSync(world.folder(2), { recursive: true });
  const [second, third] = await world.startAll([2], {}, [3]);
  // Once it votes, it may get its share of the leaders.
  const isVoter = ({ role }: { readonly role: string }) => role === 'follower' || role === 'leader';
  await world.until(() => second.status().groups.every(isVoter));
  assert.is(second.status().incarnation, 2);
  assert.is(third?.status().nodes[1]?.incarnation, 2);
});

onNodes(
  'a node joins although it was told of one that does not lead the cluster',
  3,
  async (world) => {
    const nodes = await world.startAll([1, 2, 3]);
    const follower = must(
      nodes.find((node) => node.status().groups[0]?.role === 'follower'),
      'one node leads',
    );
    const [fourth] = await world.startAll([4], { peers: [follower.address] });
    assert.is(fourth.status().node, 4);
  },
  'virtual',
);

onNodes('an older copy of a folder is not used', 3, async (world) => {
  await world.startAll([1, 2, 3]);
  await world.stop(2);
  world.copy(2, 'old');
  await world.startAll([2]);
  await world.stop(2);
  rmSync(world.folder(2), { recursive: true });
  renameSync(`${world.root}/old`, world.folder(2));
  const [second] = await world.startAll([2]);
  assert.is(second.status().incarnation, 2);
});

onNodes(
  'a node that is stopped while it opens states closes them',
  1,
  async (world) => {
    const { machine } = world;
    const states = { opened: 0, closed: 0 };
    let stopping: Promise<void> | null = null;
    const member = (backend: Backend): Backend => {
      const { openReadHandle, startState } = backend;
      return Object.assign(backend, {
        openReadHandle: async (path: string) => {
          const state = await openReadHandle(path);
          states.opened++;
          const close = state.close.bind(state);
          return Object.assign(state, { close: () => close().finally(() => states.closed++) });
        },
        startState: async (...start: Parameters<typeof startState>) => {
          const client = await startState(...start);
          await world.until(() => world.running.has(1));
          stopping ??= world.stop(1);
          // The stop goes on as far as it can without this state.
          await turns(1_000);
          return client;
        },
      });
    };
    world.machine = {
      ...machine,
      engine: (directory, options) => {
        const engine = machine.engine(directory, options);
        return { ...engine, member: () => member(engine.member()) };
      },
    };
    await world.start(1);
    await world.until(() => stopping !== null);
    await stopping;
    await turns(1_000);
    // States open side by side.
    assert.ok(states.opened > 0);
    assert.is(states.closed, states.opened);
  },
  'virtual',
);

onNodes('of two processes with one identity the first goes on', 3, async (world) => {
  await world.startAll([1, 2, 3]);
  world.copy(2, 'n9');
  const twin = await world.start(9, { peers: world.peers });
  const error = await twin.whenStopped();
  assert.ok(isThemisError(error, 'LEVEL_LOCKED'), String(error));
  assert.match(error.message, /another process that is node 2/);
  assert.is(world.running.get(2)?.phase, 'ready');
});

onNodes('an older copy of a folder is refused while its node runs', 3, async (world) => {
  await world.startAll([1, 2, 3]);
  await world.stop(2);
  world.copy(2, 'n9');
  await world.startAll([2]);
  const twin = await world.start(9, { peers: world.peers });
  const error = await twin.whenStopped();
  assert.ok(isThemisError(error, 'LEVEL_LOCKED'), String(error));
  assert.is(world.running.get(2)?.phase, 'ready');
});

onNodes('a folder with the file node or identity of another is refused', 3, async (world) => {
  await world.startAll([1, 2, 3]);
  for (const node of [2, 3]) await world.stop(node);
  for (const name of ['node', 'identity']) {
    const path = `${world.folder(3)}/${name}`;
    renameSync(path, `${world.root}/own`);
    copyFileSync(`${world.folder(2)}/${name}`, path);
    assert.is(await world.start(3).catch(codeOf), 'THEMIS_FOLDER_FOREIGN', name);
    renameSync(`${world.root}/own`, path);
  }
  const nodes = await world.startAll([2, 3]);
  assert.ok(nodes.every((node) => node.status().incarnation === 1));
});

test.run();
