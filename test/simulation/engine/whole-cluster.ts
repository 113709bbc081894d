/** Invariants of a cluster after all faults are healed and it was reopened. */

import type { ClusterStore } from '../../../src/cluster/member/embedded/cluster-store.ts';
import { nodeFolder } from '../../../src/cluster/member/index.ts';
import type { ShardHost } from '../../../src/cluster/replica/host/shard-host.ts';
import { shardFolder } from '../../../src/cluster/replica/index.ts';
import { metadataStoreOn } from '../../../src/cluster/replica/node-engine.ts';
import { ClusterDirectory } from '../../../src/protocols/metadata/index.ts';
import { isThemisError } from '../../../src/runtime/base/index.ts';
import type { FolderFiles } from '../../../src/storage/tables/index.ts';
import { listSnapshots } from '../../../src/storage/wal/index.ts';
import { checkTwins, scanned } from './engine-client.ts';
import { location } from './engine-disk.ts';

/** Why not every node is a voter of every group, or null. */
export function whyNotVoters({ cluster }: ClusterStore): string | null {
  for (const { group, replicas } of cluster.groups()) {
    for (const { node, role } of replicas) {
      if (role === 'learner' || role === 'stopped') return `node ${node} is ${role} of ${group}`;
    }
  }
  return null;
}

/** A quorum's verdict that this replica's state differs, or null. */
export function whyNotAgreed({ cluster }: ClusterStore): string | null {
  const sentences = cluster.runningHosts().flatMap(({ findings, backend }) => {
    return [...findings, ...backend.events.all.map(({ message }) => message)];
  });
  return sentences.find((one) => one.includes('have another state')) ?? null;
}

/**
 * Why not every node that runs has everything, or null: what fails in a state heals without a
 * restart. Without a majority of voters there may be no leader.
 */
export function whyNotEven(store: ClusterStore): string | null {
  for (const { group, leader, committed, replicas } of store.cluster.groups()) {
    const running = replicas.filter(({ role }) => role !== 'stopped');
    const voters = running.filter(({ role }) => role !== 'learner');
    if (2 * voters.length <= replicas.length) continue;
    if (leader === null) return `group ${group} has no leader`;
    for (const { node, applied } of running) {
      if (applied !== committed) return `node ${node} has ${applied} of ${committed} of ${group}`;
    }
  }
  return null;
}

/** Why not every node has everything, or null. */
export function whyNotWhole(store: ClusterStore): string | null {
  const why = whyNotVoters(store);
  if (why !== null) return why;
  for (const { group, leader, committed, replicas } of store.cluster.groups()) {
    if (leader === null) return `group ${group} has no leader`;
    for (const { node, applied } of replicas) {
      if (applied !== committed) return `node ${node} has ${applied} of ${committed} of ${group}`;
    }
  }
  return null;
}

/** Compares the states of all replicas, and the directory with who is there; returns the values. */
export async function checkReplicas(
  store: ClusterStore,
  ports: FolderFiles,
  moment: () => Promise<void>,
): Promise<Map<string, Buffer>> {
  const { cluster } = store;
  const found = await scanned(store);
  checkTwins(found, 'the end');
  for (const group of cluster.numbers) {
    for (const host of cluster.hostsOf(group)) await takeSnapshot(host, moment);
    checkStates(store, group, ports);
  }
  const leader = await cluster.whenServed(0);
  const directory = new ClusterDirectory(metadataStoreOn(leader.store));
  for (const { node, incarnation } of (await directory.read()).nodes) {
    const own = cluster.nodes[node - 1]?.self.incarnation;
    if (own === incarnation) continue;
    throw new Error(`directory: node ${node} is ${incarnation} there, and ${own} here`);
  }
  return found;
}

/** A snapshot finds records that are damaged; the state is then rebuilt, and the next one succeeds. */
async function takeSnapshot(host: ShardHost, moment: () => Promise<void>): Promise<void> {
  for (;;) {
    try {
      if (host.replica !== null) return await host.replica.checkpoint.take();
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_STATE_CORRUPT')) throw error;
    }
    await moment();
  }
}

/** Snapshots at one index have one hash: of all keys, values, and the indexes that wrote them. */
function checkStates(
  { cluster }: ClusterStore,
  group: number,
  { fileSystem, kernel }: FolderFiles,
): void {
  const hashes = new Map<number, bigint>();
  for (const host of cluster.hostsOf(group)) {
    const { node } = host.driver.self;
    const folder = shardFolder(nodeFolder(location, node), group);
    const newest = listSnapshots(fileSystem, folder, kernel).valid[0]?.manifest;
    if (newest === undefined) throw new Error(`state: node ${node} has no snapshot of ${group}`);
    const { index, stateHash } = newest;
    const other = hashes.get(index);
    hashes.set(index, stateHash);
    if (other === undefined || other === stateHash) continue;
    throw new Error(`state: node ${node} has another state of group ${group} at ${index}`);
  }
}
