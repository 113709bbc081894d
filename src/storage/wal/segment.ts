/**
 * A log segment: one file that reads as zeros before it is used. The first of a log is small, and
 * each is larger than the one before until they have 16 MiB (segmentFileBytes). A batch that needs
 * more gets a longer file, up to segmentBytes.
 *
 *   block 0   header            4 KiB
 *   block 1   the same header   4 KiB
 *   block 2.. batches, each starting at a 4 KiB boundary (batch.ts); zeros after the last
 *
 * Header, the rest of its block is zero:
 *
 *   offset  size  field
 *        0     8  magic           "THEMISWL"
 *        8     4  version         1, or 2 when the file has fewer than segmentBytes
 *       12     4  checksum        1 = CRC32C
 *       16    16  clusterId
 *       32    16  nodeId
 *       48     8  incarnation     of the node when the segment was opened for writing
 *       56     8  sequence        contiguous from 1; also in the name
 *       64     8  syncedPosition  end of the data of the segment before; all of it is synced
 *       72     4  chain           before the first record
 *       76     4  segmentBytes    unit of log positions; no file of this log is longer
 *       80     8  batchNumber     of the first batch
 *       88     4  CRC32C of bytes [0, 88)
 *       92     4  fileBytes       size of this file; in version 2 alone
 *       96     4  CRC32C of bytes [0, 96); in version 2 alone
 *
 * Name: 16 hexadecimal digits of the sequence and `.wal`, `000000000000002a.wal` for 42. A log
 * position is sequence * segmentBytes + offset, however long the files are: with 64 MiB, the first
 * batch of segment 42 is at 42 * 67108864 + 8192 = 2818580480.
 *
 * The header is synced before the file gets its name, so a crash never leaves a `.wal` file with
 * a torn header. Damage of one copy is repaired from the other.
 */
import { bufferOf, readU64, viewOf, writeU64 } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import type { Identity } from './identity.ts';

/** Where the first batch starts. */
export const segmentDataOffset = 2 * limits.blockBytes;
export const segmentVersion = 2;

const magic = Buffer.from('THEMISWL', 'latin1');
const crc32cId = 1;
const crcOffset = 88;
const fileCrcOffset = 96;

export interface LogIdentity extends Identity {
  /** Grows at every start of the node; see the superblock. */
  readonly incarnation: number;
}

export interface SegmentHeader {
  readonly identity: LogIdentity;
  readonly sequence: number;
  readonly syncedPosition: number;
  readonly chain: number;
  readonly segmentBytes: number;
  readonly batchNumber: number;
  /** Size of the file, at most segmentBytes. */
  readonly fileBytes: number;
}

/** A copy of the header as it was found. `newer`: written by a later version of Themis. */
export type HeaderCopy =
  | { readonly kind: 'valid'; readonly header: SegmentHeader }
  | { readonly kind: 'newer'; readonly version: number }
  | { readonly kind: 'bad' };

export function segmentName(sequence: number): string {
  return `${sequence.toString(16).padStart(16, '0')}.wal`;
}

/** The sequence that a file name stands for, or null when it is not a segment's. */
export function segmentSequence(name: string): number | null {
  return /^[0-9a-f]{16}\.wal$/.test(name) ? Number.parseInt(name.slice(0, 16), 16) : null;
}

/** The sequences of the segments among these names, ascending. */
export function segmentSequences(names: readonly string[]): number[] {
  return names.flatMap((name) => segmentSequence(name) ?? []).sort((a, b) => a - b);
}

/** Both blocks of the header. */
export function encodeSegmentHeader(header: SegmentHeader, kernel: Kernel): Uint8Array {
  const bytes = new Uint8Array(segmentDataOffset);
  const view = viewOf(bytes);
  bytes.set(magic, 0);
  const isShort = header.fileBytes !== header.segmentBytes;
  view.setUint32(8, isShort ? 2 : 1, true);
  view.setUint32(12, crc32cId, true);
  bytes.set(header.identity.clusterId, 16);
  bytes.set(header.identity.nodeId, 32);
  writeU64(view, 48, header.identity.incarnation);
  writeU64(view, 56, header.sequence);
  writeU64(view, 64, header.syncedPosition);
  view.setUint32(72, header.chain, true);
  view.setUint32(76, header.segmentBytes, true);
  writeU64(view, 80, header.batchNumber);
  view.setUint32(crcOffset, kernel.crc32c(bytes, 0, crcOffset, 0), true);
  if (isShort) {
    view.setUint32(92, header.fileBytes, true);
    view.setUint32(fileCrcOffset, kernel.crc32c(bytes, 0, fileCrcOffset, 0), true);
  }
  bytes.copyWithin(limits.blockBytes, 0, limits.blockBytes);
  return bytes;
}

/** Reads one copy at `offset` of `bytes`, where at least 100 bytes must be. */
export function decodeSegmentHeader(bytes: Uint8Array, offset: number, kernel: Kernel): HeaderCopy {
  const view = viewOf(bytes);
  const sound =
    bufferOf(bytes.subarray(offset, offset + magic.length)).equals(magic) &&
    view.getUint32(offset + crcOffset, true) === kernel.crc32c(bytes, offset, crcOffset, 0);
  if (!sound) return { kind: 'bad' };
  const version = view.getUint32(offset + 8, true);
  if (version > segmentVersion) return { kind: 'newer', version };
  if (view.getUint32(offset + 12, true) !== crc32cId) return { kind: 'bad' };
  const isShort = version === 2;
  const fileCrc = view.getUint32(offset + fileCrcOffset, true);
  if (isShort && fileCrc !== kernel.crc32c(bytes, offset, fileCrcOffset, 0)) return { kind: 'bad' };
  const segmentBytes = view.getUint32(offset + 76, true);
  const header: SegmentHeader = {
    identity: {
      clusterId: bytes.slice(offset + 16, offset + 32),
      nodeId: bytes.slice(offset + 32, offset + 48),
      incarnation: readU64(view, offset + 48),
    },
    sequence: readU64(view, offset + 56),
    syncedPosition: readU64(view, offset + 64),
    chain: view.getUint32(offset + 72, true),
    segmentBytes,
    batchNumber: readU64(view, offset + 80),
    fileBytes: isShort ? view.getUint32(offset + 92, true) : segmentBytes,
  };
  return { kind: 'valid', header };
}

/**
 * A 32-bit hash of (cluster, incarnation, sequence), stored in every batch and record so that stale
 * bytes of another segment are never accepted. Never zero.
 */
export function segmentTag(clusterId: Uint8Array, incarnation: number, sequence: number): number {
  const view = viewOf(clusterId);
  const words = [
    view.getUint32(0, true),
    view.getUint32(4, true),
    view.getUint32(8, true),
    view.getUint32(12, true),
    incarnation >>> 0,
    Math.floor(incarnation / 2 ** 32),
    sequence >>> 0,
    Math.floor(sequence / 2 ** 32),
  ];
  let mixed = 0x53454754;
  for (const word of words) {
    mixed = Math.imul(mixed ^ word, 0x85ebca6b);
    mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
    mixed ^= mixed >>> 16;
  }
  return mixed >>> 0 || 1;
}
