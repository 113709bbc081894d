/**
 * The folder of an embedded cluster: the file `cluster`, and `node-<n>/` for each node
 * (node-folder.ts).
 *
 * `cluster` is one 4 KiB block, written aside, synced and renamed:
 *
 *   offset  size  field
 *        0    16  magic "THEMISCL", format version, checksum algorithm
 *       16    16  clusterId
 *       32     1  1 while the cluster is being created, 2 after
 *       33     1  nodes
 *       34     2  groups, the metadata shard included
 *       36     4  1 for `isTakenOver`, or else 0
 *       40   4*n  the lowest incarnation of each node
 *      252     4  1 for `mustRaiseVersions`, or else 0
 *      256  12*n  the newest start of each node, as of the last open: incarnation (4), boot (8);
 *                 zeros if unknown
 *     4092     4  CRC32C of bytes [0, 4092)
 *
 * All integers are little-endian. Versions 1 and 2 have the same fields. Every open that writes
 * stores version 3, which says that the logs may have runs: a release without them would give lower
 * versions of keys.
 */
import {
  foundingTopology,
  type NodeMembership,
  type NodeStart,
} from '../../../protocols/metadata/index.ts';
import { bufferOf, readU64, viewOf, writeU64 } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { BlockFormat } from '../../../runtime/kernel/index.ts';
import type { FolderFiles } from '../../../storage/tables/index.ts';
import { clusterName } from '../../../store/core/index.ts';
import { readBlock, writeBlock } from '../../replica/index.ts';

const clusterFormat: BlockFormat = { magic: 'THEMISCL', version: 3 };
const states = { creating: 1, created: 2 } as const;
const listOffset = 40;
const raiseOffset = 252;
const startsOffset = 256;
const startBytes = 12;

export interface ClusterShape {
  /** 32 hexadecimal digits. */
  readonly clusterId: string;
  readonly nodes: number;
  readonly groups: number;
}

/** The marks of an unfinished recovery (apply.ts). */
export interface RecoveryMarks {
  /**
   * A minority has proved that it holds every write; its fences destroy that proof. True until
   * every group has a leader.
   */
  readonly isTakenOver: boolean;
  /** Writes may have been discarded. True until the versions have risen above theirs. */
  readonly mustRaiseVersions: boolean;
}

export interface ClusterManifest extends ClusterShape, RecoveryMarks {
  readonly state: keyof typeof states;
  /** By node, from node 1. Files of an older incarnation are not used. */
  readonly incarnations: readonly number[];
  /** They reveal an old copy of a node even if all nodes with newer starts are missing. */
  readonly starts: readonly NodeStart[];
}

export function initialManifest(
  shape: ClusterShape,
  state: ClusterManifest['state'],
): ClusterManifest {
  const incarnations = new Array<number>(shape.nodes).fill(1);
  return {
    ...shape,
    state,
    incarnations,
    starts: [],
    isTakenOver: false,
    mustRaiseVersions: false,
  };
}

/** The name of a node's folder, which is also its address. */
export function nodeName(node: number): string {
  return `node-${node}`;
}

export function nodeFolder(location: string, node: number): string {
  return `${location}/${nodeName(node)}`;
}

/** Null when the file is missing or damaged. Throws THEMIS_FORMAT_NEWER. */
export function readCluster(ports: FolderFiles, location: string): ClusterManifest | null {
  const path = `${location}/${clusterName}`;
  const block =
    readBlock(ports, path, clusterFormat) ??
    readBlock(ports, path, { ...clusterFormat, version: 2 }) ??
    readBlock(ports, path, { ...clusterFormat, version: 1 });
  if (block === null) return null;
  const view = viewOf(block);
  const nodes = view.getUint8(33);
  return {
    clusterId: bufferOf(block).toString('hex', 16, 32),
    nodes,
    groups: view.getUint16(34, true),
    state: view.getUint8(32) === states.created ? 'created' : 'creating',
    incarnations: Array.from({ length: nodes }, (_, at) => {
      return view.getUint32(listOffset + 4 * at, true);
    }),
    starts: startsIn(view, nodes),
    isTakenOver: view.getUint32(36, true) === 1,
    mustRaiseVersions: view.getUint32(raiseOffset, true) === 1,
  };
}

export function writeCluster(
  ports: FolderFiles,
  location: string,
  manifest: ClusterManifest,
): void {
  const block = new Uint8Array(limits.blockBytes);
  const view = viewOf(block);
  block.set(Buffer.from(manifest.clusterId, 'hex'), 16);
  view.setUint8(32, states[manifest.state]);
  view.setUint8(33, manifest.nodes);
  view.setUint16(34, manifest.groups, true);
  view.setUint32(36, manifest.isTakenOver ? 1 : 0, true);
  view.setUint32(raiseOffset, manifest.mustRaiseVersions ? 1 : 0, true);
  for (const [at, incarnation] of manifest.incarnations.entries()) {
    view.setUint32(listOffset + 4 * at, incarnation, true);
  }
  for (const { node, incarnation, boot } of manifest.starts) {
    const offset = startsOffset + startBytes * (node - 1);
    view.setUint32(offset, incarnation, true);
    writeU64(view, offset + 4, boot);
  }
  writeBlock(ports, location, clusterName, block, clusterFormat);
}

function startsIn(view: DataView, nodes: number): NodeStart[] {
  const starts = Array.from({ length: nodes }, (_, at): NodeStart => {
    const offset = startsOffset + startBytes * at;
    const [incarnation, boot] = [view.getUint32(offset, true), readU64(view, offset + 4)];
    return { node: at + 1, incarnation, boot };
  });
  return starts.filter(({ boot }) => boot > 0);
}

/** The initial membership of a node in a new store with replicas. */
export function foundingMembership(
  { clusterId, nodes, groups }: ClusterShape,
  node: number,
): NodeMembership {
  const addresses = Array.from({ length: nodes }, (_, at) => nodeName(at + 1));
  return {
    ...foundingTopology(addresses, groups - 1, nodes),
    clusterId,
    phase: 'entering',
    self: { node, incarnation: 1, boot: 0 },
    groups,
    founders: nodes,
    replicas: nodes,
    revision: 0,
    starts: [],
  };
}
