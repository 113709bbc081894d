/**
 * Finds the segments of a log and reads their headers: refuses those of another cluster, node or
 * version, and takes the good copy where one of the two is damaged.
 */
import { bufferOf, invalid, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type FileSystem, readDamaged, withFile } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { checkIdentity, isSame } from './identity.ts';
import { currentSequences, type SegmentRange, supersede } from './missing-segments.ts';
import { logDirectory } from './reserve.ts';
import {
  decodeSegmentHeader,
  encodeSegmentHeader,
  type HeaderCopy,
  type LogIdentity,
  type SegmentHeader,
  segmentDataOffset,
  segmentName,
  segmentSequences,
  segmentTag,
} from './segment.ts';
import type { SegmentStore } from './segment-store.ts';

export interface FoundSegment {
  readonly sequence: number;
  readonly path: string;
  /** Null when both copies are damaged. */
  readonly header: SegmentHeader | null;
  /** Expected size of the file, as far as it is known. */
  readonly fileBytes: number;
  readonly tag: number;
  /** The correct content of both header blocks, when one is damaged. */
  readonly headerRepair: Uint8Array | null;
}

export interface FindSegmentsDeps {
  readonly fileSystem: FileSystem;
  readonly kernel: Kernel;
  readonly identity: LogIdentity;
  /** From the superblock: segments before this one were retired. Default 0. */
  readonly firstSequence?: number;
  /**
   * The log belongs to a cluster node. Only its files record where its journals begin, and the node
   * may have had another identity before it rejoined.
   */
  readonly isOfNode?: boolean;
}

/** The segments in `store`, oldest first; there may be holes. Sets superseded ones aside. */
export function findSegments(
  store: SegmentStore,
  options: FindSegmentsDeps,
  givenUp: readonly SegmentRange[] = [],
): FoundSegment[] {
  const all = store.sequences().map((sequence) => {
    const path = store.path(sequence);
    return { sequence, path, ...readHeader(path, sequence, options) };
  });
  const own = withoutFormer(all, options).map(({ sequence }) => sequence);
  const current = new Set(currentSequences(own, givenUp, options.firstSequence ?? 0));
  const found: FoundSegment[] = [];
  let { incarnation } = options.identity;
  for (const { sequence, path, header, repair, actualBytes } of all) {
    if (!current.has(sequence)) continue;
    if (header !== null) {
      checkHeader(header, path, store.segmentBytes, options.identity);
      incarnation = header.identity.incarnation;
    }
    const tag = segmentTag(options.identity.clusterId, incarnation, sequence);
    const isWhole = actualBytes > segmentDataOffset && actualBytes % limits.blockBytes === 0;
    const fileBytes = header?.fileBytes ?? (isWhole ? actualBytes : store.segmentBytes);
    found.push({ sequence, path, header, fileBytes, tag, headerRepair: repair });
  }
  for (const { sequence, path } of all) {
    if (!current.has(sequence)) supersede(options.fileSystem, path);
  }
  return found;
}

/** Drops files of the node's former identity, but only if the folder has files of its own too. */
function withoutFormer<T extends Pick<FoundSegment, 'header'>>(
  all: readonly T[],
  { identity, isOfNode }: FindSegmentsDeps,
): readonly T[] {
  const isOwn = ({ header }: T) => header !== null && isSame(header.identity, identity);
  if (isOfNode !== true || !all.some(isOwn)) return all;
  const isOfCluster = ({ header }: T) => {
    return header !== null && bufferOf(header.identity.clusterId).equals(identity.clusterId);
  };
  return all.filter((one) => isOwn(one) || !isOfCluster(one));
}

/** One segment as its own header describes it, whichever log it belongs to. */
export function inspectSegment(
  { fileSystem, kernel }: Pick<FindSegmentsDeps, 'fileSystem' | 'kernel'>,
  path: string,
  sequence: number,
): FoundSegment {
  const options = { fileSystem, kernel, identity: null };
  const { header, repair: headerRepair, actualBytes } = readHeader(path, sequence, options);
  const found = { sequence, path, header, headerRepair };
  if (header === null) return { ...found, fileBytes: actualBytes, tag: 0 };
  const { clusterId, incarnation } = header.identity;
  const tag = segmentTag(clusterId, incarnation, sequence);
  return { ...found, fileBytes: header.fileBytes, tag };
}

/** Segment size of the log in this folder; `otherwise` without a readable header. */
export function segmentBytesOf(
  fileSystem: FileSystem,
  directory: string,
  kernel: Kernel,
  otherwise: number = limits.segmentBytes,
): number {
  const folder = logDirectory(directory);
  const names = fileSystem.stat(folder) === null ? [] : fileSystem.list(folder);
  for (const sequence of segmentSequences(names)) {
    const path = `${folder}/${segmentName(sequence)}`;
    const { header } = inspectSegment({ fileSystem, kernel }, path, sequence);
    if (header !== null) return header.segmentBytes;
  }
  return otherwise;
}

function readHeader(
  path: string,
  sequence: number,
  options: Omit<FindSegmentsDeps, 'identity'> & { readonly identity: LogIdentity | null },
): {
  readonly header: SegmentHeader | null;
  readonly repair: Uint8Array | null;
  readonly actualBytes: number;
} {
  const blocks = new Uint8Array(segmentDataOffset);
  const actualBytes = withFile(options.fileSystem, path, { access: 'read' }, (handle) => {
    for (const offset of [0, limits.blockBytes]) {
      const block = blocks.subarray(offset, offset + limits.blockBytes);
      // An unreadable copy counts as damaged.
      if (!readDamaged(handle, block, block.length, offset)) block.fill(0);
    }
    return handle.size();
  });
  const copies = [0, limits.blockBytes].map((at) => readCopy(blocks, at, path, options.kernel));
  const header = currentOf(
    copies.filter((copy) => copy?.sequence === sequence),
    options.identity,
  );
  if (header === null) return { header, repair: null, actualBytes };
  const expected = encodeSegmentHeader(header, options.kernel);
  const isWhole = bufferOf(blocks).equals(expected);
  return { header, repair: isWhole ? null : expected, actualBytes };
}

/**
 * A drive that lost the write of one block returns the old content: the header of an earlier
 * incarnation, or of the node that this one replaced.
 */
function currentOf(
  copies: readonly (SegmentHeader | null)[],
  own: LogIdentity | null,
): SegmentHeader | null {
  const rankOf = ({ identity }: SegmentHeader): number => {
    return own !== null && isSame(identity, own) ? identity.incarnation : -1;
  };
  const [first = null, second = null] = copies;
  if (first === null || second === null) return first ?? second;
  return rankOf(second) > rankOf(first) ? second : first;
}

function readCopy(
  blocks: Uint8Array,
  at: number,
  path: string,
  kernel: Kernel,
): SegmentHeader | null {
  const copy: HeaderCopy = decodeSegmentHeader(blocks, at, kernel);
  if (copy.kind === 'newer') {
    throw new ThemisError(
      'THEMIS_FORMAT_NEWER',
      `${path} has version ${copy.version} of the log format; open it with a newer Themis.`,
    );
  }
  return copy.kind === 'valid' ? copy.header : null;
}

function checkHeader(
  header: SegmentHeader,
  path: string,
  segmentBytes: number,
  identity: LogIdentity,
): void {
  checkIdentity(path, header.identity, identity);
  if (header.identity.incarnation > identity.incarnation) {
    throw new ThemisError(
      'THEMIS_INCARNATION_STALE',
      `${path} was written by incarnation ${header.identity.incarnation} of this node, the ` +
        `superblock knows only ${identity.incarnation}; put back the newer superblock.`,
    );
  }
  if (header.segmentBytes !== segmentBytes) {
    throw invalid(
      `${path} belongs to a log with segments of ${header.segmentBytes} bytes, not ` +
        `${segmentBytes}; open it with the size it was made with.`,
    );
  }
}
