/**
 * The log ends of a node's groups, written when the node is closed. If a log's end is damaged
 * later, this file can prove that it held no entry that another log lacks (group-logs.ts).
 *
 *   offset  size  field
 *        0    16  magic "THEMISEN", format version 1, checksum algorithm
 *       16    16  clusterId
 *       32     4  incarnation of the node
 *       36     2  groups, 252 at most
 *       38     1  the node's number
 *       40     8  boot: the start of the node that wrote the file
 *       48  16*g  for group 0, 1, ...: ballot and index of the last entry
 *     4092     4  CRC32C of bytes [0, 4092)
 *
 * All integers are little-endian. The file is valid for its own start only: in a later one the node
 * may accept entries after these ends.
 */

import type { EntryName, RecoveredGroup } from '../../protocols/consensus/index.ts';
import { isOlderStart, type NodeStart } from '../../protocols/metadata/index.ts';
import { bufferOf, readU64, viewOf, writeU64 } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { BlockFormat } from '../../runtime/kernel/index.ts';
import type { FolderFiles } from '../../storage/tables/index.ts';
import { readBlock, writeBlock } from './sealed-file.ts';

export type LogEnd = Pick<EntryName, 'ballot' | 'index'>;

/** The end of a log that may have held anything; it compares after every other end. */
export const unknownEnd: LogEnd = {
  ballot: Number.MAX_SAFE_INTEGER,
  index: Number.MAX_SAFE_INTEGER,
};

/** The start that wrote the ends. */
export interface LogOwner extends NodeStart {
  readonly clusterId: Uint8Array;
}

const format: BlockFormat = { magic: 'THEMISEN', version: 1 };
const name = 'ends';
const endsOffset = 48;
const endBytes = 16;
/** The ends of later groups are left out, and so unknown. */
const groupsMax = Math.floor((limits.blockBytes - 4 - endsOffset) / endBytes);

/** Whether a log that ends at `a` ends after one that ends at `b`. */
export function endsAfter(a: LogEnd, b: LogEnd): boolean {
  return a.ballot > b.ballot || (a.ballot === b.ballot && a.index > b.index);
}

/** The last entry of a journal, also after holes. */
export function lastOf({ blocks, baseIndex: index, baseBallot: ballot }: RecoveredGroup): LogEnd {
  return blocks.at(-1)?.last ?? { index, ballot };
}

export function writeLogEnds(
  ports: FolderFiles,
  nodeDirectory: string,
  { clusterId, node, incarnation, boot }: LogOwner,
  all: readonly LogEnd[],
): void {
  const ends = all.slice(0, groupsMax);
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
  ports: FolderFiles,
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
