/**
 * The superblock: a node's durable promises, in four copies of one 4 KiB block.
 *
 *   offset  size  field
 *        0     8  magic            "THEMISSB"
 *        8     4  format version   2, 3 or 4: see `superblockVersions`
 *       12     4  checksum         algorithm: 1 = CRC32C
 *       16    16  clusterId
 *       32    16  nodeId
 *       48     8  incarnation      grows by one at every start of the node
 *       56     8  sequence         grows by one at every write of the superblock
 *       64     8  ballot           of the run; grows at every start
 *       72     8  membershipEpoch
 *       80     8  ballotCeiling    no replica of this node promised a ballot that is not lower
 *       88     8  logPosition      the log reached at least this position; 0: not known
 *       96     8  firstSequence    the log needs its segments from this one on; 0: not known
 *      104     1  unwatched        1: no reader has a position in the log, which keeps no history
 *      105     7  zero
 *      112     8  knownPosition    a position in a plain store's log, and
 *      120     8  knownIndex       the last record before it; 0: not known
 *      128   380  zero
 *      508     4  CRC32C of bytes [0, 508)
 *      512  3584  zero
 *
 * All integers are little-endian; magic, version and CRC stay where they are in all later
 * versions. Everything that ever changes lies in the first sector, and a disk writes a sector
 * whole or not at all, so a crash leaves each copy old or new, never torn.
 *
 * A write puts copies 0 and 1, syncs, puts copies 2 and 3, syncs:
 *
 *   crash while          copies 0 1        copies 2 3        result
 *   0 1 are written      old or new each   old old           old, or new if any copy has it
 *   2 3 are written      new new           old or new each   new
 *   the sync returned    new new           new new           new
 *
 * The reader takes the valid copy with the highest sequence. That is never too old: once a write
 * has returned, all four copies carry it. It is never too new: the node writes only values that it
 * is about to promise, and keeping an unneeded promise is harmless. Two more rules refuse states
 * that no crash explains. Fewer than two valid copies: the lost ones may have been newer. Equal
 * sequences with different contents, or a highest sequence that stands alone and is not the
 * successor of the next one: some writes were lost or misdirected. So flipped bits in any one or
 * two copies are repaired, after a crash as well.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  bufferOf,
  copyRepair,
  type FileRepairListener,
  isZero,
  must,
  readU64,
  ThemisError,
  viewOf,
  writeU64,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type FileHandle,
  type FileSystem,
  readDamaged,
  withFile,
  writeWhole,
} from '../../runtime/io/index.ts';
import { checkSeal, type Kernel, sealBlock } from '../../runtime/kernel/index.ts';
import { checkIdentity, type Identity, identityBytes } from './identity.ts';

export const superblockCopies = 4;
/**
 * All have the same fields. Version 3 says that the log may have short commands. Version 4 says
 * that a plain store's log may have runs: a release without them would give lower versions.
 */
export const superblockVersions = { first: 2, shortCommands: 3, runs: 4 } as const;
const superblockVersion = superblockVersions.runs;

const magic = 'THEMISSB';

export interface Superblock extends Identity {
  readonly version: number;
  readonly incarnation: number;
  readonly sequence: number;
  readonly ballot: number;
  readonly membershipEpoch: number;
  /** Raised in steps before a ballot at or above it is promised; consensus chooses the step. */
  readonly ballotCeiling: number;
  /** Everything before this position of the log was durable: a log that ends earlier lost its end. */
  readonly logPosition: number;
  /** Raised before segments are retired: a log that begins later lost its first files. */
  readonly firstSequence: number;
  /**
   * 1 once a reader may have a position in the log, else 0. It is stored inverted, so a folder
   * counts as watched after a release without this field has opened it.
   */
  readonly watched: number;
  /**
   * `knownIndex` is the last record before this position, so damage before it hides no later one.
   * A release without these fields writes zeros.
   */
  readonly knownPosition: number;
  readonly knownIndex: number;
}

export type RaisedField = 'version' | 'ballotCeiling' | 'logPosition' | 'firstSequence' | 'watched';

export type SuperblockRead =
  | { readonly kind: 'absent' }
  /** `repaired`: copies that were damaged or left behind by a crash, and were written again. */
  | { readonly kind: 'valid'; readonly superblock: Superblock; readonly repaired: number };

/** The result of decoding one copy. */
type SuperblockCopy =
  | { readonly kind: 'valid'; readonly superblock: Superblock }
  | { readonly kind: 'newer'; readonly version: number }
  | { readonly kind: 'invalid' };

/**
 * Reads the superblock and makes all four copies equal again, so that the next write starts from a
 * whole one. `expected` is the required owner.
 *
 * Throws THEMIS_SUPERBLOCK_CORRUPT when no promise can be trusted, THEMIS_FOLDER_FOREIGN,
 * THEMIS_FORMAT_NEWER, and the system's error when a repair fails.
 */
export function readSuperblock(
  fs: FileSystem,
  path: string,
  kernel: Kernel,
  expected?: Identity,
  onRepair?: FileRepairListener,
): SuperblockRead {
  if (fs.stat(path) === null) return { kind: 'absent' };
  const copies = readCopies(fs, path, kernel);
  const [first] = copies;
  const isWhole = first?.kind === 'valid' && copies.every((copy) => copy === first);
  const superblock = isWhole ? first.superblock : choose(path, copies);
  if (expected !== undefined) checkIdentity(path, superblock, expected);
  const repaired = isWhole ? 0 : repair(fs, path, kernel, superblock, copies);
  if (copies.some(({ kind }) => kind === 'invalid')) onRepair?.(copyRepair('superblock', path));
  else if (repaired > 0) onRepair?.({ kind: 'crash', path, what: 'its last write was completed' });
  return { kind: 'valid', superblock, repaired };
}

/**
 * Makes `next` durable; its sequence must be one more than that of the superblock in the file,
 * which readSuperblock has read (and repaired) since this process started. The first write of all
 * goes to a file aside that is renamed when it is whole.
 *
 * An error of a write or sync leaves open which superblock a restart will find: the process must
 * promise nothing any more.
 */
export function writeSuperblock(
  fs: FileSystem,
  path: string,
  kernel: Kernel,
  next: Superblock,
): void {
  const block = encodeSuperblock(kernel, next);
  if (fs.stat(path) !== null) {
    writeCopies(fs, path, block, false);
  } else {
    const partial = `${path}.partial`;
    if (fs.stat(partial) !== null) fs.unlink(partial);
    writeCopies(fs, partial, block, true);
    fs.rename(partial, path);
  }
  // Even if the file existed: a killed process may have left its directory entry unsynced.
  fs.syncDirectory(path.slice(0, path.lastIndexOf('/')) || '/');
}

export function superblockPath(directory: string): string {
  return `${directory}/superblock`;
}

/**
 * Raises a field of the superblock in `directory`, or leaves a higher value; returns the durable
 * value. Throws as writeSuperblock, THEMIS_SUPERBLOCK_CORRUPT, and if the folder is not `owner`'s.
 */
export function raiseInSuperblock(
  fs: FileSystem,
  directory: string,
  kernel: Kernel,
  field: RaisedField,
  value: number,
  owner?: Identity,
): number {
  const raise = (before: Superblock) => (value > before[field] ? { [field]: value } : null);
  return update(fs, directory, kernel, owner, raise)[field];
}

/** Stores that the log is durable up to `position`, where record `index` ends. Throws likewise. */
export function storeLogEnd(
  fs: FileSystem,
  directory: string,
  kernel: Kernel,
  { position, index }: { readonly position: number; readonly index: number },
  owner: Identity,
): void {
  update(fs, directory, kernel, owner, (before) => {
    if (position === before.knownPosition) return null;
    const logPosition = Math.max(before.logPosition, position);
    return { logPosition, knownPosition: position, knownIndex: index };
  });
}

/** Writes the fields that `change` returns, if any; returns the durable superblock. */
function update(
  fs: FileSystem,
  directory: string,
  kernel: Kernel,
  owner: Identity | undefined,
  change: (before: Superblock) => Partial<Superblock> | null,
): Superblock {
  const path = superblockPath(directory);
  const read = readSuperblock(fs, path, kernel, owner);
  if (read.kind === 'absent') throw corrupt(path, 'it is gone');
  const { superblock } = read;
  const changed = change(superblock);
  if (changed === null) return superblock;
  const next = { ...superblock, ...changed, sequence: superblock.sequence + 1 };
  writeSuperblock(fs, path, kernel, next);
  return next;
}

/** The block of one copy. */
export function encodeSuperblock(kernel: Kernel, superblock: Superblock): Uint8Array {
  const block = new Uint8Array(limits.blockBytes);
  const view = viewOf(block);
  block.set(superblock.clusterId, 16);
  block.set(superblock.nodeId, 32);
  writeU64(view, 48, superblock.incarnation);
  writeU64(view, 56, superblock.sequence);
  writeU64(view, 64, superblock.ballot);
  writeU64(view, 72, superblock.membershipEpoch);
  writeU64(view, 80, superblock.ballotCeiling);
  writeU64(view, 88, superblock.logPosition);
  writeU64(view, 96, superblock.firstSequence);
  view.setUint8(104, 1 - superblock.watched);
  writeU64(view, 112, superblock.knownPosition);
  writeU64(view, 120, superblock.knownIndex);
  const sector = block.subarray(0, limits.sectorBytes);
  sealBlock(kernel, sector, { magic, version: superblock.version });
  return block;
}

function decodeCopy(kernel: Kernel, block: Uint8Array): SuperblockCopy {
  const view = viewOf(block);
  // An unknown version fails the check of the nearest known one.
  const { first } = superblockVersions;
  const version = Math.min(Math.max(view.getUint32(8, true), first), superblockVersion);
  const seal = checkSeal(kernel, block.subarray(0, limits.sectorBytes), { magic, version });
  if (seal.kind === 'newer') return seal;
  if (seal.kind === 'bad' || !isZero(block.subarray(limits.sectorBytes))) {
    return { kind: 'invalid' };
  }
  const superblock: Superblock = {
    version,
    clusterId: block.slice(16, 16 + identityBytes),
    nodeId: block.slice(32, 32 + identityBytes),
    incarnation: readU64(view, 48),
    sequence: readU64(view, 56),
    ballot: readU64(view, 64),
    membershipEpoch: readU64(view, 72),
    ballotCeiling: readU64(view, 80),
    logPosition: readU64(view, 88),
    firstSequence: readU64(view, 96),
    watched: view.getUint8(104) === 1 ? 0 : 1,
    knownPosition: readU64(view, 112),
    knownIndex: readU64(view, 120),
  };
  return { kind: 'valid', superblock };
}

/**
 * A copy that is unreadable or past the end of the file is invalid. Copies that equal the first
 * byte for byte share its object.
 */
function readCopies(fs: FileSystem, path: string, kernel: Kernel): SuperblockCopy[] {
  return withFile(fs, path, { access: 'read' }, (file) => {
    const copies: SuperblockCopy[] = [];
    const block = new Uint8Array(limits.blockBytes);
    const first = new Uint8Array(limits.blockBytes);
    for (let copy = 0; copy < superblockCopies; copy++) {
      const whole = readDamaged(file, block, block.length, copy * block.length);
      // The copies are identical unless a write was interrupted or a copy is damaged.
      const known = copies[0];
      if (!whole) copies.push({ kind: 'invalid' });
      else if (known?.kind === 'valid' && bufferOf(block).equals(first)) copies.push(known);
      else copies.push(decodeCopy(kernel, block));
      if (copy === 0) first.set(block);
    }
    return copies;
  });
}

function choose(path: string, copies: readonly SuperblockCopy[]): Superblock {
  const newer = copies.find((copy) => copy.kind === 'newer');
  if (newer !== undefined) {
    throw new ThemisError(
      'THEMIS_FORMAT_NEWER',
      `${path} has format ${newer.version}; this Themis reads up to ${superblockVersion}. ` +
        'Open the folder with the newer Themis.',
    );
  }
  const valid = copies.flatMap((copy) => (copy.kind === 'valid' ? [copy.superblock] : []));
  if (valid.length < 2) throw corrupt(path, `${valid.length} of 4 copies are valid`);
  valid.sort((a, b) => b.sequence - a.sequence);
  const first = must(valid[0], 'two copies are valid');
  const holders = valid.filter((other) => other.sequence === first.sequence);
  if (!holders.every((other) => isDeepStrictEqual(first, other))) {
    throw corrupt(path, `copies of sequence ${first.sequence} differ`);
  }
  const next = valid[holders.length];
  if (holders.length === 1 && next !== undefined && next.sequence !== first.sequence - 1) {
    throw corrupt(path, `one copy has sequence ${first.sequence}, the next ${next.sequence}`);
  }
  return first;
}

function corrupt(path: string, why: string): ThemisError {
  return new ThemisError(
    'THEMIS_SUPERBLOCK_CORRUPT',
    `The superblock ${path} is damaged: ${why}. What this node promised is not known any more; ` +
      'restore the folder from a backup.',
  );
}

/**
 * Writes the chosen content over every other copy, invalid ones first, each synced before the
 * next is touched: a crash in between never leaves fewer valid copies than there were.
 */
function repair(
  fs: FileSystem,
  path: string,
  kernel: Kernel,
  chosen: Superblock,
  copies: readonly SuperblockCopy[],
): number {
  const invalid: number[] = [];
  const stale: number[] = [];
  for (const [copy, found] of copies.entries()) {
    if (found.kind !== 'valid') invalid.push(copy);
    else if (!isDeepStrictEqual(found.superblock, chosen)) stale.push(copy);
  }
  const targets = [...invalid, ...stale];
  if (targets.length === 0) return 0;
  const block = encodeSuperblock(kernel, chosen);
  withFile(fs, path, { access: 'read-write' }, (file) => {
    for (const copy of targets) {
      putCopy(file, block, copy);
      file.sync();
    }
  });
  return targets.length;
}

function writeCopies(fs: FileSystem, path: string, block: Uint8Array, create: boolean): void {
  withFile(fs, path, { access: 'read-write', create }, (file) => {
    putCopy(file, block, 0);
    putCopy(file, block, 1);
    // A new file has no older copies that must outlive a crash.
    if (!create) file.sync();
    putCopy(file, block, 2);
    putCopy(file, block, 3);
    file.sync();
  });
}

function putCopy(file: FileHandle, block: Uint8Array, copy: number): void {
  writeWhole(file, block, block.length, copy * block.length);
}
