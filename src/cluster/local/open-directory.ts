/** Brings the directory of a cluster up to date: its nodes, shards and slots. */
import { isThemisError, ThemisError } from '../../base/index.js';
import { ClusterDirectory, SlotMap } from '../../metadata/index.js';
import { type ClusterManifest, metadataStoreOn } from '../../node/index.js';
import type { Cluster } from './cluster.js';

const triesMax = 10;

export async function openDirectory(cluster: Cluster, manifest: ClusterManifest): Promise<SlotMap> {
  for (let tries = 0; ; tries++) {
    const replica = await cluster.whenServed(0);
    try {
      await replica.confirm();
      return await slotsOf(new ClusterDirectory(metadataStoreOn(replica.store)), manifest);
    } catch (error) {
      const isPassing = isThemisError(error) && (error.retryable || !replica.isServing);
      if (!isPassing || tries >= triesMax) throw error;
    }
  }
}

/** Brings the directory up to date; returns its slot map. */
async function slotsOf(directory: ClusterDirectory, manifest: ClusterManifest): Promise<SlotMap> {
  const numbers = Array.from({ length: manifest.groups - 1 }, (_, i) => i + 1);
  let slots = SlotMap.initial(numbers);
  const members = manifest.incarnations.map((_, at) => at + 1);
  await directory.update((known) => {
    const nodes = manifest.incarnations.flatMap((incarnation, at) => {
      const node = at + 1;
      const written = known.nodes.find((one) => one.node === node)?.incarnation ?? 0;
      if (written > incarnation) throw olderNode(node, incarnation, written);
      if (written === incarnation) return [];
      const place = { address: `node-${node}`, zone: 'process', state: 'ACTIVE' as const };
      return [{ node, incarnation, ...place }];
    });
    if (known.slots !== null) {
      slots = known.slots;
      return { nodes };
    }
    const shards = numbers.map((shard) => ({ shard, members, epoch: 1 }));
    return { nodes, shards, slots };
  });
  return slots;
}

function olderNode(node: number, incarnation: number, written: number): ThemisError {
  const message = `Node ${node} was incarnation ${written}, and its files are of ${incarnation}.`;
  return new ThemisError('THEMIS_INCARNATION_STALE', `${message} Put its newest folder back.`);
}
