/**
 * Where the logs of a node's groups end, written down beside them when the node is closed. A log
 * whose end is damaged cannot say what it held there; this file can say that it held nothing that
 * another log does not have (group-verdict.ts).
 *
 *   offset  size  field
 *        0    16  magic "THEMISEN", format version 1, checksum algorithm
 *       16    16  clusterId
 *       32     4  incarnation of the node
 *       36     2  groups
 *       38     1  the node's number
 *       40     8  boot: the start of the node that this is about
 *       48  16*g  for group 0, 1, ...: ballot and index of the last entry
 *     4092     4  CRC32C of bytes [0, 4092)
 *
 * All integers are little-endian. The file holds for its own start only: whatever the node accepts
 * in a later one may lie behind these ends.
 */
import { bufferOf, readU64, viewOf, writeU64 } from '../base/index.js';
import { limits } from '../config/index.js';
import type { EntryName } from '../consensus/index.js';
import type { BlockFormat } from '../kernel/index.js';
import { isOlderStart, type NodeStart } from '../metadata/index.js';
import { type ClusterPorts, readBlock, writeBlock } from './sealed-file.js';

export type LogEnd = Pick<EntryName, 'ballot' | 'index'>;

/** Of a log that may have held anything: no end is behind it. */
export const unknownEnd: LogEnd = {
  ballot: Number.MAX_SAFE_INTEGER,
  index: Number.MAX_SAFE_INTEGER,
};

/** The start that the ends are of. */
export interface LogOwner extends NodeStart {
  readonly clusterId: Uint8Array;
}

const format: BlockFormat = { magic: 'THEMISEN', version: 1 };
const name = 'ends';
const endsOffset = 48;
const endBytes = 16;

/** Does a log that ends at `a` end behind one that ends at `b`? */
export function isBehind(a: LogEnd, b: LogEnd): boolean {
  return a.ballot > b.ballot || (a.ballot === b.ballot && a.index > b.index);
}

export function writeLogEnds(
  ports: ClusterPorts,
  nodeDirectory: string,
  { clusterId, node, incarnation, boot }: LogOwner,
  ends: readonly LogEnd[],
): void {
  const block = new Uint8Array(limits.blockBytes);
  const view = viewOf(block);
  block.set(clusterId, 16);
  view.setUint32(32, incarnation, true);
  view.setUint16(36, ends.length, true);
  view.setUint8(38, node);
  writeU64(view, 40, boot);
  for (const [group, { ballot, index }] of ends.entries()) {
    writeU64(view, endsOffset + endBytes * group, ballot);
    writeU64(view, endsOffset + endBytes * group + 8, index);
  }
  writeBlock(ports, nodeDirectory, name, block, format);
}

/** By group; null when the file is missing, damaged, or older than the node's newest start. */
export function readLogEnds(
  ports: ClusterPorts,
  nodeDirectory: string,
  newest: LogOwner,
): LogEnd[] | null {
  const block = readBlock(ports, `${nodeDirectory}/${name}`, format);
  if (block === null) return null;
  const view = viewOf(block);
  const isOwn =
    bufferOf(block.subarray(16, 32)).equals(newest.clusterId) && view.getUint8(38) === newest.node;
  const start = { incarnation: view.getUint32(32, true), boot: readU64(view, 40) };
  if (!isOwn || isOlderStart(start, newest)) return null;
  return Array.from({ length: view.getUint16(36, true) }, (_, group) => {
    const at = endsOffset + endBytes * group;
    return { ballot: readU64(view, at), index: readU64(view, at + 8) };
  });
}
