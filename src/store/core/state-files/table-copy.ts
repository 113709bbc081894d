/**
 * The files of a copy of a replica's tables, at both ends; for compute threads. They travel as one
 * stream. The MANIFEST is sent as it is, so it still says how far the order of keys was verified.
 *
 *   snapshots/copies/<node>/     at the source: the MANIFEST, and hard links to the tables
 *   snapshots/copies/incoming/   at the receiver: verified and synced files, and two in `partial/`
 *
 * Both are laid out as a linked snapshot (linked-snapshot.ts), which the second one becomes.
 * Both ends verify the blocks and the records of each table.
 */
import { compareKeys, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  hardLinks,
  readWhole,
  unlessRefused,
  withFile,
  writeWhole,
} from '../../../runtime/io/index.ts';
import { decodeMeta, reservedKeysStart, toStoredKey } from '../../../storage/state/index.ts';
import {
  type LiveTable,
  linkedCorrupt,
  linkedManifest,
  linkedPaths,
  type NamedTable,
  nextLinkedPath,
  readLinked,
  readVersion,
  repairTable,
  type TableDeps,
  tableName,
  writeDescription,
} from '../../../storage/tables/index.ts';
import { stateDirectory } from '../folder/state-copy.ts';
import type { SnapshotOwner, StateReadDeps } from './snapshot-tasks.ts';

/** Number 0 is the MANIFEST. A file is longer than its table by the parity. */
type CopiedFile = NamedTable & { readonly fileBytes: number };

export interface TableList {
  readonly copyId: number;
  /** The last entry that the tables contain. */
  readonly index: number;
  readonly ballot: number;
  readonly files: readonly CopiedFile[];
  /** The source has a wrong record that no replica could replace, so only blocks are verified. */
  readonly hasWrongRecord?: boolean;
}

type Outgoing = SnapshotOwner & { readonly to: number };
type Incoming = SnapshotOwner & { readonly list: TableList };
export type FilePart = {
  readonly file: CopiedFile;
  readonly offset: number;
  readonly checksRecords: boolean;
};
export type MissingTable = Pick<LiveTable, 'bytes' | 'last'>;

export const tableCopyTasks = {
  'find-outgoing': (copy: Outgoing, deps: TableDeps) => listIn(copyPath(copy, copy.to), copy, deps),

  /** Replaces the member's earlier copy. Null without the addon or without hard links. */
  'link-outgoing': async (copy: Outgoing & { copyId: number }, deps: StateReadDeps) => {
    const { directory, identity, to, copyId } = copy;
    const folder = emptyFolder(copy, to, deps);
    const meta = await deps.stores.tables?.link?.(stateDirectory(directory), folder);
    if (!meta) return null;
    const { appliedIndex: index, appliedBallot: ballot } = decodeMeta(deps.kernel, meta);
    writeDescription(folder, { ...identity, index, ballot, copyId, groups: [] }, deps);
    deps.fileSystem.syncDirectory(folder);
    return listIn(folder, copy, deps);
  },

  /** Repairs a table before its first part. Throws THEMIS_STATE_CORRUPT if the state needs it. */
  'read-outgoing': (copy: Outgoing & FilePart, deps: StateReadDeps) => {
    const { file, offset } = copy;
    const [folder, name] = [copyPath(copy, copy.to), nameOf(file.number)];
    const isWhole = (sizeIn(folder, file.number, deps) ?? 0) >= file.fileBytes;
    if (!isWhole || (offset === 0 && !isSound(folder, file, deps))) {
      const live = `${stateDirectory(copy.directory)}/${name}`;
      const isShared = hardLinks.isSame(`${folder}/${name}`, live);
      deps.fileSystem.removeTree(folder);
      const code = isShared ? 'THEMIS_STATE_CORRUPT' : 'THEMIS_SNAPSHOT_CORRUPT';
      throw new ThemisError(code, `${name} is damaged beyond its parity.`, undefined, {
        files: [name],
      });
    }
    if (offset === 0 && hasWrongRecord(folder, copy, deps)) {
      deps.fileSystem.removeTree(folder);
      // Even if a compaction has replaced the table, it has carried the record along.
      const message = `A record in ${name} failed its check.`;
      throw new ThemisError('THEMIS_STATE_CORRUPT', message, undefined, { isWrongRecord: true });
    }
    const bytes = new Uint8Array(Math.min(limits.snapshotChunkBytes, file.fileBytes - offset));
    withFile(deps.fileSystem, `${folder}/${name}`, { access: 'read' }, (handle) => {
      readWhole(handle, bytes, bytes.length, offset);
    });
    return bytes;
  },

  'remove-outgoing': (copy: Outgoing, { fileSystem }: TableDeps) =>
    fileSystem.removeTree(copyPath(copy, copy.to)),

  /** Returns the bytes of the stream that are here. Throws THEMIS_DISK_FULL for the rest. */
  'open-incoming': (copy: Incoming & { mayBeAdopted: boolean }, deps: TableDeps): number => {
    const { files, ...named } = copy.list;
    const [folder, totalBytes] = [copyPath(copy, 'incoming'), streamBytes(files)];
    if (listIn(folder, copy, deps)?.copyId !== named.copyId) {
      // Only its install was interrupted.
      const [newest = folder] = linkedPaths(deps.fileSystem, copy.directory);
      if (copy.mayBeAdopted && listIn(newest, copy, deps)?.copyId === named.copyId)
        return totalBytes;
      deps.fileSystem.makeDirectory(`${emptyFolder(copy, 'incoming', deps)}/partial`);
      writeDescription(folder, { ...copy.identity, ...named, groups: [] }, deps);
      deps.fileSystem.syncDirectory(folder);
    }
    const next = files.find(({ number }) => sizeIn(folder, number, deps) === undefined);
    if (next === undefined) return totalBytes;
    // The last byte is sent again, because it makes the receiver verify the file.
    const begun = Math.min(sizeIn(`${folder}/partial`, next.number, deps) ?? 0, next.fileBytes - 1);
    const bytes = streamBytes(files.slice(0, files.indexOf(next))) + begun;
    if (totalBytes - bytes <= deps.fileSystem.space(folder).freeBytes) return bytes;
    const message = `It needs ${totalBytes - bytes} free bytes in ${folder}.`;
    throw new ThemisError('THEMIS_DISK_FULL', message);
  },

  'write-incoming': (part: SnapshotOwner & FilePart & { bytes: Uint8Array }, deps: TableDeps) => {
    const [{ fileSystem }, { file, offset, bytes }] = [deps, part];
    const partial = `${copyPath(part, 'incoming')}/partial/${nameOf(file.number)}`;
    const create = fileSystem.stat(partial) === null;
    withFile(fileSystem, partial, { access: 'read-write', create }, (handle) => {
      writeWhole(handle, bytes, bytes.length, offset);
    });
  },

  /** Syncs and verifies a file after its last part. Throws THEMIS_SNAPSHOT_CORRUPT. */
  'keep-incoming': (part: SnapshotOwner & FilePart, deps: StateReadDeps) => {
    const { file } = part;
    const { fileSystem } = deps;
    const [folder, name] = [copyPath(part, 'incoming'), nameOf(file.number)];
    const partial = `${folder}/partial/${name}`;
    withFile(fileSystem, partial, { access: 'read-write' }, (handle) => handle.sync());
    const hasSoundBlocks = isSound(`${folder}/partial`, file, deps);
    if (hasSoundBlocks && !hasWrongRecord(`${folder}/partial`, part, deps)) {
      return fileSystem.rename(partial, `${folder}/${name}`);
    }
    fileSystem.unlink(partial);
    throw linkedCorrupt(folder, hasSoundBlocks ? `a record in ${name}` : name);
  },

  /** The tables that have not arrived. Throws THEMIS_SNAPSHOT_CORRUPT without the MANIFEST. */
  'missing-incoming': (owner: SnapshotOwner, deps: TableDeps): MissingTable[] => {
    const folder = copyPath(owner, 'incoming');
    return readLinked(folder, owner.identity, deps)
      .tables.filter(({ number }) => sizeIn(folder, number, deps) === undefined)
      .map(({ bytes, last }) => ({ bytes, last: Uint8Array.from(last) }));
  },

  /** No snapshot may be taken meanwhile. */
  'adopt-incoming': ({ list, ...owner }: Incoming, deps: TableDeps) => {
    const [{ fileSystem }, folder] = [deps, copyPath(owner, 'incoming')];
    if (listIn(folder, owner, deps)?.copyId !== list.copyId) return;
    fileSystem.syncDirectory(folder);
    fileSystem.rename(folder, nextLinkedPath(fileSystem, owner.directory, list.index));
    fileSystem.syncDirectory(`${owner.directory}/snapshots`);
  },
};

export function copyPath(
  { directory }: Pick<SnapshotOwner, 'directory'>,
  name?: number | 'incoming',
): string {
  return `${directory}/snapshots/copies${name === undefined ? '' : `/${name}`}`;
}

export function streamBytes(files: readonly CopiedFile[]): number {
  return files.reduce((sum, { fileBytes }) => sum + fileBytes, 0);
}

/** The file that has this byte of the stream. */
export function partAt(list: TableList, offset: number): FilePart {
  for (const file of list.files) {
    if (offset < file.fileBytes) return { file, offset, checksRecords: !list.hasWrongRecord };
    offset -= file.fileBytes;
  }
  throw new ThemisError('THEMIS_MESSAGE_INVALID', 'A part lies past the end of its copy.');
}

/** Removes an interrupted copy once the state has come as far without it. */
export function pruneIncoming(owner: SnapshotOwner, index: number, deps: TableDeps): void {
  const folder = copyPath(owner, 'incoming');
  if ((listIn(folder, owner, deps)?.index ?? Infinity) <= index) deps.fileSystem.removeTree(folder);
}

function isSound(folder: string, file: CopiedFile, deps: TableDeps): boolean {
  if (file.number !== 0) return repairTable(folder, file, deps) !== 'damaged';
  return readVersion(deps.fileSystem, `${folder}/${linkedManifest}`, deps.kernel) !== null;
}

function hasWrongRecord(folder: string, { file, checksRecords }: FilePart, deps: StateReadDeps) {
  if (!checksRecords || file.number === 0) return false;
  return (deps.stores.tables?.wrongRecords?.(folder, file) ?? 0) > 0;
}

/**
 * Tables travel by their first key, so an interrupted copy has all levels of the lower keys. The
 * tables with the shard's own records and lists go first: deriving those lists reads every record.
 */
function inSendingOrder(tables: readonly LiveTable[]): LiveTable[] {
  const ownStart = toStoredKey(reservedKeysStart);
  const rank = ({ last }: LiveTable): number => (compareKeys(last, ownStart) >= 0 ? 0 : 1);
  return tables.toSorted((a, b) => rank(a) - rank(b) || compareKeys(a.first, b.first));
}

function emptyFolder(owner: SnapshotOwner, name: number | 'incoming', { fileSystem }: TableDeps) {
  if (fileSystem.stat(copyPath(owner)) === null) fileSystem.makeDirectory(copyPath(owner));
  fileSystem.removeTree(copyPath(owner, name));
  fileSystem.makeDirectory(copyPath(owner, name));
  fileSystem.syncDirectory(copyPath(owner));
  fileSystem.syncDirectory(`${owner.directory}/snapshots`);
  return copyPath(owner, name);
}

/** The copy that a folder has, or has begun; null if its description or MANIFEST is unreadable. */
function listIn(folder: string, { identity }: SnapshotOwner, deps: TableDeps): TableList | null {
  const linked = unlessRefused(() => readLinked(folder, identity, deps), 'THEMIS_SNAPSHOT_CORRUPT');
  if (linked?.copyId === undefined) return null;
  const tables = inSendingOrder(linked.tables);
  const files = [{ number: 0, bytes: 0 }, ...tables].map(({ number, bytes }) => {
    return { number, bytes, fileBytes: Math.max(bytes, sizeIn(folder, number, deps) ?? 0) };
  });
  return { copyId: linked.copyId, index: linked.index, ballot: linked.ballot, files };
}

function sizeIn(folder: string, number: number, { fileSystem }: TableDeps): number | undefined {
  return fileSystem.stat(`${folder}/${nameOf(number)}`)?.bytes;
}

function nameOf(number: number): string {
  return number === 0 ? linkedManifest : tableName({ number });
}
