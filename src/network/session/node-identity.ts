/**
 * The greeting that a node sends in the hello of every session. It names the cluster, because
 * session ids and versions are log indexes and mean something else in every other cluster.
 *
 *   | cluster id as text | node varint | feature level varint | package version as text |
 *
 * The id is empty and the node 0 before the node has joined a cluster. Readers ignore later bytes.
 *
 *   level  release  greeting
 *   0      0.1.0b   none
 *   1      0.1.0c   ends after the node
 *   2      0.2.0    all fields
 *   3, 4   0.3.0    all fields
 *   5      0.4.0    all fields
 *   6      0.5.0    all fields
 *   7      0.6.0    all fields
 */
import { ThemisError } from '../../runtime/base/index.js';
import { type BodyReader, bodyOf } from '../../runtime/codec/index.js';
import { packageVersion } from '../../runtime/io/index.js';
import { greetingOf, type PeerRelease } from '../frames/index.js';

/** Rises with each release that adds a call, or a format that all nodes must read. */
export const featureLevel = 7;

/** The version of the releases whose greeting has none. */
const firstVersion = '0.1.0';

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

/** The identity in the first frame of a session. Null for feature level 0. */
export function identityIn(frame: Buffer): NodeIdentity | null {
  const greeting = greetingOf(frame);
  return greeting && readIdentity(greeting);
}

export function releaseIn(greeting: BodyReader | null): PeerRelease {
  if (greeting === null) return { level: 0, version: firstVersion };
  readIdentity(greeting);
  if (greeting.left === 0) return { level: 1, version: firstVersion };
  return { level: greeting.varint(), version: greeting.text() };
}

function readIdentity(greeting: BodyReader): NodeIdentity {
  return { clusterId: greeting.text(), node: greeting.varint() };
}

/** Throws THEMIS_CLUSTER_FOREIGN, or THEMIS_UNAVAILABLE for a node that has no cluster yet. */
export function checkCluster(address: string, found: string, wanted: string): void {
  if (found === wanted) return;
  if (found === '') throw new ThemisError('THEMIS_UNAVAILABLE', `${address} has no cluster yet.`);
  const message =
    `${address} belongs to cluster ${found}, not to ${wanted}: the cluster was created again, or ` +
    'the address leads elsewhere from here. Check the address, and connect again.';
  throw new ThemisError('THEMIS_CLUSTER_FOREIGN', message);
}

/** Throws as `checkCluster`, and THEMIS_UNAVAILABLE for another node of the cluster. */
export function checkIdentity(address: string, found: NodeIdentity, wanted: NodeIdentity): void {
  checkCluster(address, found.clusterId, wanted.clusterId);
  if (found.node === wanted.node) return;
  const message = `${address} leads to node ${found.node}, not to node ${wanted.node}.`;
  throw new ThemisError('THEMIS_UNAVAILABLE', message);
}
