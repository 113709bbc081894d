/**
 * The greeting that a node sends in the hello of every session. It names the cluster, because
 * session ids and versions are log indexes and mean something else in every other cluster.
 *
 *   | cluster id as text | node varint | feature level varint | package version as text |
 *
 * The id is empty and the node 0 before the node has joined a cluster. Readers ignore later bytes.
 * The process that has a store open sends its feature level in the answer to `greet` instead.
 */
import { checkLevel, featureLevel } from '../../../protocols/metadata/index.ts';
import { ThemisError } from '../../../runtime/base/index.ts';
import { bodyOf } from '../../../runtime/codec/index.ts';
import { packageVersion } from '../../../runtime/io/index.ts';
import { greetingOf } from '../../frames/index.ts';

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
    body.varint(featureLevel);
    body.text(packageVersion());
  });
}

/** The identity in the first frame of a session. Throws like `checkLevel`. */
export function greetedNode(address: string, hello: Buffer, levelOfCluster: number): NodeIdentity {
  const greeting = greetingOf(hello);
  const identity = { clusterId: greeting?.text() ?? '', node: greeting?.varint() ?? 0 };
  checkLevel(address, greeting?.left ? greeting.varint() : 0, levelOfCluster);
  return identity;
}

/** Throws THEMIS_CLUSTER_FOREIGN, or THEMIS_UNAVAILABLE for a node that has no cluster yet. */
export function checkCluster(address: string, found: string, wanted: string): void {
  if (found === wanted) return;
  if (found === '') throw new ThemisError('THEMIS_UNAVAILABLE', `${address} has no cluster yet.`);
  const message =
    `${address} belongs to cluster ${found}, not to ${wanted}: one of them was created again or ` +
    'recovered from a copy, or the address leads elsewhere from here. Keep the folders of both, ' +
    'check the address, and connect again.';
  throw new ThemisError('THEMIS_CLUSTER_FOREIGN', message);
}

/** Throws as `checkCluster`, and THEMIS_UNAVAILABLE for another node of the cluster. */
export function checkIdentity(address: string, found: NodeIdentity, wanted: NodeIdentity): void {
  checkCluster(address, found.clusterId, wanted.clusterId);
  if (found.node === wanted.node) return;
  const message = `${address} leads to node ${found.node}, not to node ${wanted.node}.`;
  throw new ThemisError('THEMIS_UNAVAILABLE', message);
}
