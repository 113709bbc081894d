/**
 * Reads a snapshot, one chunk in memory at a time. Each chunk is verified, also for the order of
 * its keys, before any of its entries is handed out; the footer's totals are checked after the last
 * chunk. A consumer must not use the installed entries before the generator ends.
 */
import { assert, codeOf, compareBytes, ThemisError, viewOf } from '../../runtime/base/index.ts';
import {
  type FileHandle,
  type FileSystem,
  readDamaged,
  readWhole,
  withFile,
  writeWhole,
} from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { checkIdentity, type Identity } from './identity.ts';
import { hashEntries, indexEntries, indexStride, kindAt, versionAt } from './snapshot-chunk.ts';
import {
  chunkHeaderBytes,
  chunksStart,
  type DecodedBlock,
  decodeFooter,
  decodeHeader,
  isChunkIntact,
  readChunkHeader,
  type SnapshotFooter,
  type SnapshotManifest,
  snapshotBlockBytes,
  snapshotCorrupt,
  snapshotIndex,
  snapshotVersion,
} from './snapshot-file.ts';
import { StateHash } from './state-hash.ts';

export interface SnapshotEntry {
  /** A view over memory that nothing reuses; it may be kept. */
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly version: number;
  readonly kind: number;
}

export interface SnapshotReader {
  readonly manifest: SnapshotManifest;
  /**
   * All entries in the order of their keys. Each call reopens the file and closes it when the loop
   * over it ends. Throws THEMIS_SNAPSHOT_CORRUPT, and the system's errors.
   */
  entries(): Generator<SnapshotEntry, void, undefined>;
}

/** The entries of one verified chunk. */
interface Chunk {
  readonly payload: Uint8Array;
  /** The result of indexEntries. */
  readonly index: Uint32Array;
}

/**
 * Opens a snapshot: its header (repaired from its copy when needed), footer and size.
 *
 * Throws THEMIS_SNAPSHOT_CORRUPT, THEMIS_FORMAT_NEWER, THEMIS_FOLDER_FOREIGN when `expected` is
 * given and another cluster's or group's (snapshots travel between nodes), and the system's errors.
 */
export function openSnapshot(
  fs: FileSystem,
  path: string,
  kernel: Kernel,
  expected?: Identity,
): SnapshotReader {
  const { footer, manifest } = load(fs, path, kernel, expected);
  return { manifest, entries: () => entriesOf(fs, path, kernel, footer) };
}

/** Verifies the whole file and returns its manifest. */
export function verifySnapshot(
  fs: FileSystem,
  path: string,
  kernel: Kernel,
  expected?: Identity,
): SnapshotManifest {
  const { footer, manifest } = load(fs, path, kernel, expected);
  for (const chunk of chunksOf(fs, path, kernel, footer)) {
    assert(chunk.index.length > 0, 'a chunk holds entries');
  }
  return manifest;
}

/** Reads the header and footer and combines them into the manifest. */
function load(fs: FileSystem, path: string, kernel: Kernel, expected: Identity | undefined) {
  const { value: header, crc } = readHeader(fs, path, kernel);
  if (expected !== undefined) {
    checkIdentity(path, header, { ...expected, nodeId: header.nodeId });
  }
  const named = snapshotIndex(path.slice(path.lastIndexOf('/') + 1));
  if (named !== null && named !== header.index) {
    throw snapshotCorrupt(path, `it is of index ${header.index}, not what its name says`);
  }
  const footer = readFooter(fs, path, kernel, crc);
  const { headerCrc: _, ...counts } = footer;
  return { footer, manifest: { ...header, ...counts } };
}

function* entriesOf(
  fs: FileSystem,
  path: string,
  kernel: Kernel,
  footer: SnapshotFooter,
): Generator<SnapshotEntry, void, undefined> {
  for (const { payload, index } of chunksOf(fs, path, kernel, footer)) {
    const view = viewOf(payload);
    for (let at = 0; at < index.length; at += indexStride) {
      const keyAt = index[at] as number;
      const valueAt = index[at + 2] as number;
      yield {
        key: payload.subarray(keyAt, valueAt),
        value: payload.subarray(valueAt, valueAt + (index[at + 3] as number)),
        version: versionAt(view, keyAt),
        kind: kindAt(view, keyAt),
      };
    }
  }
}

/** Yields each chunk after verifying it, then checks the footer's totals. */
function* chunksOf(
  fs: FileSystem,
  path: string,
  kernel: Kernel,
  footer: SnapshotFooter,
): Generator<Chunk, void, undefined> {
  const file = fs.open(path, { access: 'read' });
  try {
    const end = footer.fileBytes - snapshotBlockBytes;
    const hash = new StateHash();
    let lastKey: Uint8Array | null = null;
    let position = chunksStart;
    let chain = footer.headerCrc;
    let entries = 0;
    for (let sequence = 0; sequence < footer.chunks; sequence++) {
      const bytes = readChunk(file, path, position, end);
      const header = readChunkHeader(bytes);
      const holds = header?.sequence === sequence && isChunkIntact(kernel, bytes, chain);
      if (!holds) throw snapshotCorrupt(path, `chunk ${sequence} at offset ${position}`);
      const payload = bytes.subarray(chunkHeaderBytes);
      const index = indexEntries(payload, header.entries);
      lastKey = index && lastOfAscending(payload, index, lastKey);
      if (index === null || lastKey === null) {
        throw snapshotCorrupt(path, `the entries of chunk ${sequence} at offset ${position}`);
      }
      hashEntries(kernel, payload, index, hash);
      chain = header.chain;
      position += bytes.length;
      entries += header.entries;
      yield { payload, index };
    }
    const whole = position === end && chain === footer.chain && entries === footer.entries;
    if (!whole || hash.value !== footer.stateHash) {
      throw snapshotCorrupt(path, 'its chunks are not those that its footer counts');
    }
  } finally {
    file.close();
  }
}

/** Reads the header and entries of the chunk at `position` into a new buffer, unverified. */
function readChunk(file: FileHandle, path: string, position: number, end: number): Uint8Array {
  const header = new Uint8Array(chunkHeaderBytes);
  readExactly(file, path, header, position);
  const length = readChunkHeader(header)?.length ?? Number.POSITIVE_INFINITY;
  if (position + chunkHeaderBytes + length > end) {
    throw snapshotCorrupt(path, `the chunk header at offset ${position}`);
  }
  const bytes = new Uint8Array(chunkHeaderBytes + length);
  bytes.set(header);
  readExactly(file, path, bytes.subarray(chunkHeaderBytes), position + chunkHeaderBytes);
  return bytes;
}

/** The last key when all keys ascend from `before`, else null. */
function lastOfAscending(
  payload: Uint8Array,
  index: Uint32Array,
  before: Uint8Array | null,
): Uint8Array | null {
  let last = before;
  for (let at = 0; at < index.length; at += indexStride) {
    const key = payload.subarray(index[at] as number, index[at + 2] as number);
    if (last !== null && compareBytes(last, key) >= 0) return null;
    last = key;
  }
  return last;
}

/** Writes a damaged copy again from the other. */
function readHeader(fs: FileSystem, path: string, kernel: Kernel) {
  const blocks = [new Uint8Array(snapshotBlockBytes), new Uint8Array(snapshotBlockBytes)] as const;
  withFile(fs, path, { access: 'read' }, (file) => {
    for (const [copy, block] of blocks.entries()) {
      if (!readDamaged(file, block, block.length, copy * snapshotBlockBytes)) block.fill(0);
    }
  });
  const first = refuseNewer(path, decodeHeader(kernel, blocks[0]));
  const second = refuseNewer(path, decodeHeader(kernel, blocks[1]));
  const valid = first ?? second;
  if (valid === null) throw snapshotCorrupt(path, 'both headers');
  if (first === null) repairHeader(fs, path, blocks[1], 0);
  else if (second === null) repairHeader(fs, path, blocks[0], 1);
  else if (compareBytes(...blocks) !== 0) throw snapshotCorrupt(path, 'its headers differ');
  return valid;
}

function repairHeader(fs: FileSystem, path: string, block: Uint8Array, copy: number): void {
  withFile(fs, path, { access: 'read-write' }, (file) => {
    writeWhole(file, block, block.length, copy * snapshotBlockBytes);
    file.sync();
  });
}

/** Reads the footer, which must belong to the header with this CRC. */
function readFooter(
  fs: FileSystem,
  path: string,
  kernel: Kernel,
  headerCrc: number,
): SnapshotFooter {
  return withFile(fs, path, { access: 'read' }, (file) => {
    const fileBytes = file.size();
    if (fileBytes < chunksStart + snapshotBlockBytes)
      throw snapshotCorrupt(path, 'it is too short');
    const block = new Uint8Array(snapshotBlockBytes);
    readExactly(file, path, block, fileBytes - snapshotBlockBytes);
    const footer = refuseNewer(path, decodeFooter(kernel, block))?.value;
    if (footer === undefined || footer.fileBytes !== fileBytes) {
      throw snapshotCorrupt(path, 'its footer');
    }
    if (footer.headerCrc !== headerCrc) {
      throw snapshotCorrupt(path, 'header and footer are of different snapshots');
    }
    return footer;
  });
}

/** A range that fails to read twice counts as damaged. */
function readExactly(file: FileHandle, path: string, target: Uint8Array, position: number): void {
  for (let attempt = 1; ; attempt++) {
    try {
      if (readWhole(file, target, target.length, position) === target.length) return;
      throw snapshotCorrupt(path, `it ends before offset ${position + target.length}`);
    } catch (error) {
      if (codeOf(error) !== 'EIO') throw error;
      if (attempt > 1) throw snapshotCorrupt(path, `unreadable at ${position}`, error);
    }
  }
}

function refuseNewer<T>(
  path: string,
  decoded: DecodedBlock<T>,
): { readonly value: T; readonly crc: number } | null {
  if (decoded.kind === 'invalid') return null;
  if (decoded.kind === 'valid') return decoded;
  throw new ThemisError(
    'THEMIS_FORMAT_NEWER',
    `${path} has format ${decoded.version}; this Themis reads up to ${snapshotVersion}. ` +
      'Open the folder with the newer Themis.',
  );
}
