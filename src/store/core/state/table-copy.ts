/**
 * The files of a copy of a replica's tables, at both ends; for compute threads. They travel as one
 * stream. The MANIFEST is sent as it is, so it still says how far the order of keys was verified.
 *
 *   snapshots/copies/<node>/     at the source: the MANIFEST, and hard links to the tables
 *   snapshots/copies/incoming/   at the receiver: verified and synced files, and two in `partial/`
 *
 * Both are laid out as a linked snapshot (linked-snapshot.ts), which the second one becomes.
 */
import { ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import {
  hardLinks,
  readWhole,
  unlessRefused,
  withFile,
  writeWhole,
} from '../../../runtime/io/index.js';
import { decodeMeta } from '../../../storage/state/index.js';
import {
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
} from '../../../storage/tables/index.js';
import type { SnapshotOwner, StateReadDeps } from './snapshot-tasks.js';
import { stateDirectory } from './state-copy.js';

/** Number 0 is the MANIFEST. A file is longer than its table by the parity. */
type CopiedFile = NamedTable & { readonly fileBytes: number };

export interface TableList {
  readonly copyId: number;
  /** The last entry that the tables contain. */
  readonly index: number;
  readonly ballot: number;
  readonly files: readonly CopiedFile[];
}

type Outgoing = SnapshotOwner & { readonly to: number };
type Incoming = SnapshotOwner & { readonly list: TableList };
export type FilePart = { readonly file: CopiedFile; readonly offset: number };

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
  'read-outgoing': ({ file, offset, ...copy }: Outgoing & FilePart, deps: TableDeps) => {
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
  'keep-incoming': ({ file, ...owner }: SnapshotOwner & { file: CopiedFile }, deps: TableDeps) => {
    const { fileSystem } = deps;
    const [folder, name] = [copyPath(owner, 'incoming'), nameOf(file.number)];
    const partial = `${folder}/partial/${name}`;
    withFile(fileSystem, partial, { access: 'read-write' }, (handle) => handle.sync());
    if (isSound(`${folder}/partial`, file, deps))
      return fileSystem.rename(partial, `${folder}/${name}`);
    fileSystem.unlink(partial);
    throw linkedCorrupt(folder, name);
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

export function copyPath({ directory }: SnapshotOwner, name?: number | 'incoming'): string {
  return `${directory}/snapshots/copies${name === undefined ? '' : `/${name}`}`;
}

export function streamBytes(files: readonly CopiedFile[]): number {
  return files.reduce((sum, { fileBytes }) => sum + fileBytes, 0);
}

/** The file that has this byte of the stream. */
export function partAt({ files }: TableList, offset: number): FilePart {
  for (const file of files) {
    if (offset < file.fileBytes) return { file, offset };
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
  const files = [{ number: 0, bytes: 0 }, ...linked.tables].map(({ number, bytes }) => {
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
