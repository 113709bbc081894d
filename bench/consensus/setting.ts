/** The store under measurement: one voter, or three replicas in this process, healthy or not. */

import { clusterBackendsFor } from '../../src/api/database/open-replicas.ts';
import type { ClusterStore } from '../../src/cluster/member/embedded/cluster-store.ts';
import { openClusterOn } from '../../src/cluster/member/embedded/open-cluster.ts';
import { must } from '../../src/runtime/base/index.ts';
import { type ThemisOptions, validateOptions } from '../../src/runtime/config/index.ts';
import { nodeTimers } from '../../src/runtime/io/index.ts';
import { openStore } from '../../src/store/core/plain/open-store.ts';
import { SlowNetwork } from './slow-network.ts';

export const settings = ['three replicas', 'one dead', 'one slow', 'one voter'] as const;
export type Setting = (typeof settings)[number];

/** The store operations that the measurements use. */
export interface Subject {
  put(key: Uint8Array, value: Uint8Array): Promise<void>;
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  close(): Promise<void>;
}

/** Delay of packets to the slow follower. */
export const slowMs = 50;

export function openSetting(
  setting: Setting,
  folder: string,
  options: ThemisOptions = {},
): Promise<Subject> {
  if (setting === 'one voter') return openStore(validateOptions(folder, options));
  return openReplicas(setting, folder, options);
}

async function openReplicas(
  setting: Setting,
  folder: string,
  options: ThemisOptions,
): Promise<ClusterStore> {
  const validated = validateOptions(folder, { ...options, replicas: 3 });
  const backends = clusterBackendsFor(validated);
  const network = new SlowNetwork(backends.network, nodeTimers());
  const store = await openClusterOn({ ...backends, network }, validated);
  const follower = followerOf(store);
  if (setting === 'one dead') await store.cluster.stopNode(follower);
  if (setting === 'one slow') network.slowDown(follower, slowMs);
  return store;
}

/** A node that does not lead the shard with the keys. */
function followerOf(store: ClusterStore): number {
  const shard = must(store.cluster.groups()[1], 'a cluster has a shard');
  const others = shard.replicas.filter(({ node }) => node !== shard.leader);
  return must(others.at(-1), 'two of three do not lead').node;
}
