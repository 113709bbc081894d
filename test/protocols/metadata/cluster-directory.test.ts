/** The directory of a cluster: updates rest on what is there, all or nothing. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { metadataStoreOn } from '../../../src/cluster/replica/node-engine.ts';
import {
  ClusterDirectory,
  type NodeRecord,
  SlotMap,
} from '../../../src/protocols/metadata/index.ts';
import { newMachine, openOn } from '../../crash/memory-machine.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';

function nodeOf(node: number, incarnation = 1): NodeRecord {
  return { node, incarnation, address: `n${node}:1`, zone: 'z', state: 'ACTIVE' };
}

const shard = { shard: 1, members: [2, 3, 10], epoch: 1 };

test('it is read in the order of numbers, and updates take turns', async () => {
  const { store } = await openOn(newMachine());
  const port = metadataStoreOn(store);
  const directory = new ClusterDirectory(port);
  assert.equal(await directory.read(), { nodes: [], shards: [], slots: null, revision: 0 });
  const nodes = [10, 2, 3].map((node) => nodeOf(node));
  await directory.update(() => ({ nodes, shards: [shard], slots: SlotMap.initial([1]) }));
  const raise = () =>
    directory.update(({ nodes: [first] }) => {
      return { nodes: [nodeOf(2, (first?.incarnation ?? 0) + 1)] };
    });
  await Promise.all([raise(), raise()]);
  const found = await directory.read();
  assert.equal(found.nodes, [nodeOf(2, 3), nodeOf(3), nodeOf(10)]);
  assert.equal(found.shards, [shard]);
  assert.is(found.revision, 7, 'a record more for each write');
  assert.is(found.slots?.ownerOf(7), 1);
  await store.close();
});

test('an update is refused when another replica may have written since the read', async () => {
  const { store } = await openOn(newMachine());
  const port = metadataStoreOn(store);
  let { ballot } = port;
  const directory = new ClusterDirectory({
    get ballot() {
      return ballot;
    },
    entries: (range) => port.entries(range),
    writeAt: (operationsAt) => port.writeAt(operationsAt),
  });
  const update = () =>
    directory.update(() => {
      ballot++;
      return { nodes: [nodeOf(1)] };
    });
  assert.is(await codeOfFailure(update), 'THEMIS_NOT_LEADER');
  assert.equal((await directory.read()).nodes, []);
  await store.close();
});

test.run();
