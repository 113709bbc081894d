/**
 * The cluster and number of a node, which it sends in the hello of every session. Session ids and
 * versions are log indexes, so they have another meaning in every other cluster.
 *
 *   | cluster id as text | node varint |     empty and 0 before the node has joined a cluster
 */
import { ThemisError } from '../../runtime/base/index.js';
import { bodyOf } from '../../runtime/codec/index.js';
import { greetingOf } from '../frames/index.js';

export interface NodeIdentity {
  /** In hexadecimal digits. */
  readonly clusterId: string;
  readonly node: number;
}

/** `identity` is null before the node has joined a cluster. */
export function nodeGreeting(identity: NodeIdentity | null): Uint8Array {
  return bodyOf((body) => {
    body.text(identity?.clusterId ?? '');
    body.varint(identity?.node ?? 0);
  });
}

/** The identity in the first frame of a session. Null: earlier releases send none. */
export function identityIn(frame: Buffer): NodeIdentity | null {
  const greeting = greetingOf(frame);
  return greeting && { clusterId: greeting.text(), node: greeting.varint() };
}

/** Throws THEMIS_CLUSTER_FOREIGN, or THEMIS_UNAVAILABLE for a node that has no cluster yet. */
export function checkCluster(place: string, found: string, wanted: string): void {
  if (found === wanted) return;
  if (found === '') throw new ThemisError('THEMIS_UNAVAILABLE', `${place} has no cluster yet.`);
  const message =
    `${place} belongs to cluster ${found}, not to ${wanted}: the cluster was founded again, or ` +
    'the address leads elsewhere from here. Check the address, and connect again.';
  throw new ThemisError('THEMIS_CLUSTER_FOREIGN', message);
}

/** Throws as `checkCluster`, and THEMIS_UNAVAILABLE for another node of the cluster. */
export function checkIdentity(place: string, found: NodeIdentity, wanted: NodeIdentity): void {
  checkCluster(place, found.clusterId, wanted.clusterId);
  if (found.node === wanted.node) return;
  const message = `${place} leads to node ${found.node}, not to node ${wanted.node}.`;
  throw new ThemisError('THEMIS_UNAVAILABLE', message);
}
