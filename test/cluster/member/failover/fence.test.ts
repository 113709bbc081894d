/** A fence in a running cluster with a spare. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RemoteNode } from '../../../../src/network/session/index.ts';
import { nodeStateText } from '../../../../src/protocols/metadata/index.ts';
import { codeOf, MiB, messageOf, must } from '../../../../src/runtime/base/index.ts';
import { clientOf } from '../../../api/server/client-of.ts';
import { virtualTimers } from '../../../fixtures/virtual-runtime.ts';
import { NodeWorld } from '../../../worlds/nodes.ts';

const key = Buffer.from('film');
const value = Buffer.alloc(2 * MiB, 'frames');

/** The outcome of a call that names its caller as a node does. */
function callAs(world: NodeWorld, address: string, node: number): Promise<string> {
  const remote = new RemoteNode({
    number: 0,
    timers: virtualTimers,
    keepAlive: () => () => undefined,
    connect: () => world.land.openSession(address, { node, incarnation: 1, boot: 1 }),
    lost: () => undefined,
  });
  const outcome = remote.report().then(() => 'answered', messageOf);
  return outcome.finally(() => remote.close());
}

test('a fenced node is refused; a spare takes over; it returns as a spare', async () => {
  const world = new NodeWorld(3, 'virtual');
  const fence = (node: number, isDryRun = false) => {
    return world.change({ kind: 'fence', node, incarnation: 1, isDryRun }).then(() => 'ok', codeOf);
  };
  try {
    assert.is(await world.start(1, { spare: true }).catch(codeOf), 'THEMIS_CONFIG_INVALID');
    const [first] = await world.startAll([1, 2, 3], { shards: 1 });
    const [spare] = await world.startAll([4], { shards: undefined, spare: true });
    const stateOf = (node: number) => nodeStateText(must(spare.status().nodes[node - 1], 'listed'));
    await world.until(() => stateOf(4) === 'spare');
    const client = await clientOf(world);
    await client.put(key, value);
    await client.blobs.repair({ kind: 'survey' }, () => undefined);
    assert.is((await client.health()).verdict, 'healthy', 'a spare is no fault');
    await client.close();
    // The hardest case: the node that decides fences itself.
    const gone = must(first.status().groups[0]?.leader, 'the metadata shard has a leader');
    const target = must(world.running.get(gone), 'it runs');
    assert.is(await fence(gone, true), 'ok');
    assert.is(await callAs(world, spare.address, gone), 'answered');
    assert.is(await fence(gone), 'ok');
    assert.match(
      await callAs(world, spare.address, gone),
      `Incarnation 1 of node ${gone} has ended`,
    );
    assert.is((await target.whenStopped())?.code, 'THEMIS_INCARNATION_STALE');
    await world.stop(gone);
    assert.equal([stateOf(gone), stateOf(4)], ['fenced', 'active']);
    await world.until(() => {
      return spare.status().groups.every(({ role, voters }) => {
        return role !== 'learner' && role !== 'none' && voters.length === 3;
      });
    });
    await world.startAll([gone], { shards: undefined, spare: true });
    await world.until(() => stateOf(gone) === 'spare');
    assert.is(await fence(gone), 'ok');
    assert.is(stateOf(gone), 'spare', 'a repeated fence spares the next incarnation');
    const later = await clientOf(world);
    assert.ok(value.equals(must(await later.get(key), 'a fragment is left')));
    await later.close();
    const other = (gone % 3) + 1;
    await world.stop(other);
    assert.is(await fence(4), 'THEMIS_FENCE_REFUSED');
  } finally {
    await world.close();
  }
});

test.run();
