/** Disk space of a cluster's shards, measured at their leaders. */
import type { StoreSpace } from '../../store/contract/index.js';
import type { ShardLeader } from './shard-leader.js';

export function spaceOf(leaders: () => Promise<readonly ShardLeader[]>): StoreSpace {
  const ofEach = async <T>(work: (space: StoreSpace) => Promise<T>): Promise<T[]> => {
    const shards = await leaders();
    return Promise.all(shards.map((shard) => shard.call(({ space }) => work(space))));
  };
  return {
    approximateSize: async (start, end) => {
      const sizes = await ofEach((space) => space.approximateSize(start, end));
      return sizes.reduce((sum, size) => sum + size, 0);
    },
    /** On every node: each has a state of its own. */
    compact: async (start, end) => {
      const services = (await leaders()).flatMap((shard) => shard.services);
      await Promise.all(services.map(({ space }) => space.compact(start, end)));
    },
    totals: async () => {
      const totals = await ofEach((space) => space.totals());
      return totals.reduce((sum, one) => ({
        keys: sum.keys + one.keys,
        isExact: sum.isExact && one.isExact,
        largeValues: sum.largeValues + one.largeValues,
        largeBytes: sum.largeBytes + one.largeBytes,
      }));
    },
  };
}
