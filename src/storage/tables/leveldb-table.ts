/**
 * The blocks of one table (*.ldb, *.sst) of LevelDB 1.20, and their checksums.
 *
 *   | data blocks | meta blocks (filter) | metaindex block | index block | footer 48 B |
 *
 *   block    contents | type u8 (0 plain, 1 Snappy) | masked CRC32C of contents and type
 *   footer   handle of metaindex | handle of index | zeros to 40 | 0xdb4775248b80fb57
 *   handle   varint offset, varint size (of the contents, without the five bytes after them)
 *
 * The values in index and metaindex (leveldb-block.ts) are handles. In the addon's tables, those of
 * the data blocks and of the index tree are followed by a stamp: the block's stored checksum XOR
 * the table's number, as u32. A block of an older table, as a lost write leaves it, has another.
 *
 * The blocks must cover the file without gap or overlap, so every byte is under a checksum or
 * compared with its expected value.
 */
import { type ByteReader, isZero, tryRead, viewOf } from '../../runtime/base/index.ts';
import { bodyOf } from '../../runtime/codec/index.ts';
import { type FileHandle, readDamaged, readWhole } from '../../runtime/io/index.ts';
import { type Kernel, snappyDecompress } from '../../runtime/kernel/index.ts';
import { entriesOfBlock, type KeyVersion, parseInternalKey } from './leveldb-block.ts';
import { damaged, type FileDamage, maskCrc, unmaskCrc } from './leveldb-log.ts';
import type { NamedTable } from './leveldb-version.ts';

const footerBytes = 48;
const trailerBytes = 5;
const magicLow = 0x8b80fb57;
const magicHigh = 0xdb477524;
const stampBytes = 4;
/** See native/leveldb/index_tree.h. */
const indexTreeName = Buffer.from('index-tree.themis.2');
const chunkBytes = 1 << 20;
/** Limit on a decompressed block; far above what the largest tables need. */
const blockBytesMax = 1 << 28;

export type TableVerdict = { readonly kind: 'sound' } | FileDamage;

type TableFile = Pick<FileHandle, 'read'>;

interface BlockHandle {
  readonly offset: number;
  readonly size: number;
  /** As stored; known from the stamp, if there is one. */
  readonly checksum?: number | undefined;
}

export interface DataBlock extends BlockHandle {
  /** No key of the block is above this one, and no key of the next block is below it. */
  readonly bound: Uint8Array;
}

export interface TableEntry extends KeyVersion {
  readonly value: Uint8Array;
}

/** Checks a whole table. Memory is 1 MiB, or one block. */
export function checkTable(file: FileHandle, kernel: Kernel, table: NamedTable): TableVerdict {
  const fileBytes = table.bytes;
  const handles = findBlocks(file, kernel, table);
  if ('why' in handles) return handles;
  const gap = findGap(handles, fileBytes);
  if (gap !== null) return gap;
  let buffer = new Uint8Array(Math.min(chunkBytes, fileBytes));
  // The buffer holds the bytes [start, end) of the file.
  let [start, end] = [0, 0];
  for (const handle of handles) {
    const blockEnd = handle.offset + handle.size + trailerBytes;
    if (blockEnd > end) {
      start = handle.offset;
      end = Math.max(blockEnd, Math.min(start + chunkBytes, fileBytes - footerBytes));
      if (end - start > buffer.length) buffer = new Uint8Array(end - start);
      if (readWhole(file, buffer, end - start, start) < end - start) {
        return damaged(start, 'the file became shorter');
      }
    }
    const bad = checkBlock(kernel, buffer.subarray(handle.offset - start), handle);
    if (bad !== null) return bad;
  }
  return { kind: 'sound' };
}

/** The data blocks of a table, in the order of their keys; null if its index is damaged. */
export function dataBlocks(
  file: TableFile,
  kernel: Kernel,
  table: NamedTable,
  most = Number.POSITIVE_INFINITY,
): DataBlock[] | null {
  const roots = readFooter(file, table.bytes);
  if ('why' in roots) return null;
  const blocks = readIndex(file, kernel, roots.index, table, { most });
  return 'why' in blocks ? null : blocks;
}

/** Ascending by key, and the newest version of a key first; null if the block is damaged. */
export function blockEntries(
  file: TableFile,
  kernel: Kernel,
  block: DataBlock,
): TableEntry[] | null {
  const contents = readBlock(file, kernel, block);
  const entries = 'why' in contents ? null : entriesOfBlock(contents);
  if (entries === null) return null;
  return entries.map(({ key: internal, value }) => {
    const { key, sequence, isDeletion } = parseInternalKey(internal);
    return { key, sequence, isDeletion, value };
  });
}

/** A block of this size, with its trailer. LevelDB reads zeros as a block without entries. */
export function emptyBlock(size: number, kernel: Kernel): Uint8Array {
  const block = new Uint8Array(size + trailerBytes);
  viewOf(block).setUint32(size + 1, maskCrc(kernel.crc32c(block, 0, size + 1, 0)), true);
  return block;
}

/**
 * Replaces all between the data and the index by an empty metaindex, so that reads use neither
 * filter nor index tree, which may be damaged. The table still passes `checkTable`.
 */
export function hideMetaBlocks(
  table: Uint8Array,
  file: TableFile,
  blocks: readonly DataBlock[],
  kernel: Kernel,
): void {
  const roots = readFooter(file, table.length);
  const last = blocks.at(-1);
  const dataEnd = last === undefined ? 0 : last.offset + last.size + trailerBytes;
  if ('index' in roots) writeEmptyMetaindex(table, dataEnd, roots.index, kernel);
}

/** A table of this length without entries. */
export function emptyTable(bytes: number, kernel: Kernel): Uint8Array {
  const table = new Uint8Array(bytes);
  const size = 4;
  const index = { offset: bytes - footerBytes - trailerBytes - size, size };
  table.set(emptyBlock(size, kernel), index.offset);
  writeEmptyMetaindex(table, 0, index, kernel);
  return table;
}

/** Fills the table from `offset` up to its index, and writes the footer. */
function writeEmptyMetaindex(
  table: Uint8Array,
  offset: number,
  index: BlockHandle,
  kernel: Kernel,
) {
  const size = index.offset - offset - trailerBytes;
  table.set(emptyBlock(size, kernel), offset);
  const handles = bodyOf((writer) => {
    for (const number of [offset, size, index.offset, index.size]) writer.varint(number);
  });
  const footer = table.subarray(-footerBytes).fill(0);
  footer.set(handles);
  viewOf(footer).setUint32(40, magicLow, true);
  viewOf(footer).setUint32(44, magicHigh, true);
}

/** Whether a table of this length ends with a valid footer. Reads 48 bytes. */
export function hasFooter(file: FileHandle, tableBytes: number): boolean {
  const footer = new Uint8Array(footerBytes);
  const at = tableBytes - footerBytes;
  return at >= 0 && readDamaged(file, footer, footerBytes, at) && hasMagic(footer);
}

function hasMagic(footer: Uint8Array): boolean {
  const view = viewOf(footer);
  return view.getUint32(40, true) === magicLow && view.getUint32(44, true) === magicHigh;
}

/** Handles of all blocks in the order of the file. */
function findBlocks(
  file: FileHandle,
  kernel: Kernel,
  table: NamedTable,
): readonly BlockHandle[] | FileDamage {
  const roots = readFooter(file, table.bytes);
  if ('why' in roots) return roots;
  const handles = [roots.index, roots.metaindex];
  for (const root of [roots.index, roots.metaindex]) {
    const named = readIndex(file, kernel, root, table, { isMeta: root === roots.metaindex });
    if ('why' in named) return named;
    for (const found of named) handles.push(found);
  }
  return handles.sort((a, b) => a.offset - b.offset);
}

function readFooter(
  file: TableFile,
  fileBytes: number,
): { readonly metaindex: BlockHandle; readonly index: BlockHandle } | FileDamage {
  const footerAt = fileBytes - footerBytes;
  if (footerAt < 0) return damaged(0, 'the file is shorter than a footer');
  const footer = new Uint8Array(footerBytes);
  readWhole(file, footer, footerBytes, footerAt);
  const roots = tryRead(footer.subarray(0, 40), (reader) => {
    const found = { metaindex: readHandle(reader), index: readHandle(reader) };
    reader.zeros(reader.left);
    return found;
  });
  if (!hasMagic(footer) || roots === undefined) return damaged(footerAt, 'the footer');
  for (const what of ['index', 'metaindex'] as const) {
    if (roots[what].offset + roots[what].size + trailerBytes > footerAt) {
      return damaged(footerAt, `the footer names no ${what} block`);
    }
  }
  return roots;
}

/** The blocks that the index or the metaindex names. */
function readIndex(
  file: TableFile,
  kernel: Kernel,
  root: BlockHandle,
  table: NamedTable,
  { isMeta = false, most = Number.POSITIVE_INFINITY },
): DataBlock[] | FileDamage {
  const contents = readBlock(file, kernel, root);
  if ('why' in contents) return contents;
  const malformed = damaged(root.offset, 'the entries of an index block');
  const entries = entriesOfBlock(contents, most);
  if (entries === null) return malformed;
  const blocks: DataBlock[] = [];
  for (const { key, value } of entries) {
    const block = tryRead(value, (reader) => {
      const { offset, size } = readHandle(reader);
      const hasStamp = reader.left >= stampBytes && (!isMeta || indexTreeName.equals(key));
      const checksum = hasStamp ? (reader.u32() ^ table.number) >>> 0 : undefined;
      return { offset, size, checksum, bound: parseInternalKey(key).key };
    });
    if (block === undefined) return malformed;
    blocks.push(block);
  }
  return blocks;
}

/** Contents of one block, verified and decompressed. */
function readBlock(file: TableFile, kernel: Kernel, handle: BlockHandle): Uint8Array | FileDamage {
  const bytes = new Uint8Array(handle.size + trailerBytes);
  readWhole(file, bytes, bytes.length, handle.offset);
  const bad = checkBlock(kernel, bytes, handle);
  if (bad !== null) return bad;
  const contents = bytes.subarray(0, handle.size);
  if (bytes[handle.size] === 0) return contents;
  return (
    snappyDecompress(kernel, contents, blockBytesMax) ?? damaged(handle.offset, 'its compression')
  );
}

function readHandle(reader: ByteReader): BlockHandle {
  return { offset: reader.varint(), size: reader.varint() };
}

/** The first offset at which the blocks are not contiguous, or null. */
function findGap(handles: readonly BlockHandle[], fileBytes: number): FileDamage | null {
  let end = 0;
  for (const { offset, size } of handles) {
    if (offset !== end) return damaged(end, 'blocks do not join');
    end = offset + size + trailerBytes;
  }
  return end === fileBytes - footerBytes ? null : damaged(end, 'blocks do not fill the file');
}

/** Checks the block that begins at 0 of `bytes`, and its trailer. */
function checkBlock(kernel: Kernel, bytes: Uint8Array, handle: BlockHandle): FileDamage | null {
  const { offset, size, checksum } = handle;
  const stored = viewOf(bytes).getUint32(size + 1, true);
  if (kernel.crc32c(bytes, 0, size + 1, 0) !== unmaskCrc(stored)) {
    return damaged(offset, 'a block with a wrong checksum');
  }
  // `emptyBlock` may have replaced it.
  if (stored !== (checksum ?? stored) && !isZero(bytes.subarray(0, size))) {
    return damaged(offset, 'a block of another table');
  }
  return (bytes[size] as number) > 1 ? damaged(offset, 'an unknown compression') : null;
}
