/** The objective of durability, read from the verdict. */
import type { Durability } from '../../runtime/slo/index.ts';
import type { GroupHealth, Health } from '../contract/index.ts';

interface Judged extends Pick<Health, 'shards' | 'replicasWanted' | 'damagedShards'> {
  readonly groups: readonly Pick<GroupHealth, 'group' | 'nodes' | 'slots' | 'replicas'>[];
}

/** `node`: 0 for an embedded store, which has all replicas in one folder. */
export function durabilityOf(health: Judged | null, node = 0): Durability {
  if (health === null) return { lostValues: 0, replicas: null, voters: 0 };
  const lostValues = health.shards.reduce((sum, one) => sum + one.documentsUnrecoverable, 0);
  const damage = health.damagedShards && { damagedShards: health.damagedShards.length };
  // A store without replicas has no groups, and is its own copy.
  if (health.groups.length === 0) return { lostValues, ...damage, replicas: 1, voters: 1 };
  // A new shard holds no keys until its split is done.
  const used = health.groups.filter(({ group, slots }) => group === 0 || slots > 0);
  const counted = used.map(({ replicas }) => replicas.filter(({ counts }) => counts));
  // The metadata shard has up to five replicas, and none of the data.
  const shards = health.groups.filter(({ group }) => group !== 0);
  let [slots, held] = [0, 0];
  for (const shard of shards) {
    slots += shard.slots;
    held += shard.slots * shard.nodes.filter((one) => node === 0 || one === node).length;
  }
  return {
    lostValues,
    ...damage,
    replicas: Math.min(...counted.map(({ length }) => length)),
    voters: Math.max(0, ...shards.map(({ nodes }) => nodes.length)),
    ...(health.replicasWanted && { wanted: health.replicasWanted }),
    ...(slots === 0 ? {} : { copies: held / slots }),
  };
}
