/** The one table of which callers ("doors") accept which kinds of folder, and their refusals. */
import { codeOf, messageOf, ThemisError } from '../../../runtime/base/index.ts';
import type { ValidatedOptions } from '../../../runtime/config/index.ts';
import { type FileSystem, nodeFileSystem, parentOf } from '../../../runtime/io/index.ts';
import {
  type FolderKind,
  identityName,
  inspectFolder,
  isUnusablePath,
  nodeFileName,
  workFolderOf,
  workName,
} from './folder-kind.ts';

/**
 * The callers that open a folder. Each accepts its own kinds of folder.
 *
 *   open      `open` without the option `replicas`, and every command with `--dir`
 *   replicas  `open` with that option
 *   node      the start of a node
 *   files     the layer below those three, which locks a folder and reads or writes its identity
 *   restore   the source of a restore
 *   recover   `cluster recover`; `backup --dir` and `export --dir` of a stopped node
 *   doctor    `themis doctor`
 */
export const doors = ['open', 'replicas', 'node', 'files', 'restore', 'recover', 'doctor'] as const;
export type Door = (typeof doors)[number];

export type FolderDecision = 'create' | 'use' | 'refuse';
type PerDoor<Doors> = { readonly [At in keyof Doors]: FolderDecision };

const [create, use, no] = ['create', 'use', 'refuse'] as const;

// biome-ignore format: the columns are those of `doors`
const decisions: Record<FolderKind['kind'], PerDoor<typeof doors>> = {
  //                         open    replicas node    files   restore recover doctor
  'unreadable':             [no,     no,      no,     no,     no,     no,     no],
  'missing':                [create, create,  create, create, no,     no,     no],
  'not a folder':           [no,     no,      no,     no,     no,     no,     no],
  'empty':                  [create, create,  create, create, no,     no,     no],
  'foreign':                [no,     no,      no,     no,     no,     no,     no],
  'unfinished copy':        [no,     no,      no,     no,     no,     no,     no],
  'partial store':          [create, no,      create, create, no,     no,     no],
  'partial replicas':       [no,     create,  no,     no,     no,     no,     no],
  'store':                  [use,    no,      no,     use,    use,    no,     use],
  'replicas':               [use,    use,     no,     no,     use,    no,     use],
  'store and replicas':     [no,     no,      no,     use,    no,     no,     use],
  'new node':               [no,     no,      use,    create, no,     use,    no],
  'node':                   [no,     no,      use,    use,    no,     use,    use],
  'node of format 1':       [no,     no,      no,     use,    no,     no,     use],
  'node without its file':  [no,     no,      no,     use,    no,     no,     use],
  'store without identity': [no,     no,      no,     no,     no,     no,     no],
  'node without identity':  [no,     no,      no,     no,     no,     no,     no],
};

/** For a node's folder that lacks a file which says whose data it holds. */
export const rejoinAdvice =
  'If its cluster has other nodes, start the node on an empty folder with their addresses in ' +
  'peers (--peers): it gets its data from them. A node that ran alone has the only copy: keep ' +
  'the folder, and restore a backup.';

export type FolderFlags = Pick<ValidatedOptions, 'createIfMissing' | 'errorIfExists'>;

export function decisionAt(door: Door, { kind }: Pick<FolderKind, 'kind'>): FolderDecision {
  return decisions[kind][doors.indexOf(door)] ?? no;
}

/**
 * Inspects a folder, and changes nothing. If the door or the flags refuse the folder, throws
 * THEMIS_FOLDER_INVALID, THEMIS_RESTORE_UNFINISHED, or the error of a system call.
 */
export function checkFolderAt(
  door: Door,
  fileSystem: FileSystem,
  path: string,
  { createIfMissing = true, errorIfExists = false }: Partial<FolderFlags> = {},
): FolderKind {
  const found = inspectFolder(fileSystem, path);
  const decision = decisionAt(door, found);
  if (decision === 'refuse') throw refusalOf(door, fileSystem, path, found);
  if (decision === 'use' && errorIfExists) {
    const what = 'already exists, and errorIfExists is true';
    throw invalidFolder(path, `${what}. Choose another location.`);
  }
  if (decision === 'create' && !createIfMissing) {
    const what = 'does not exist as a database, and createIfMissing is false';
    const advice = 'Check the location, or set it to true to create a database there.';
    throw invalidFolder(path, `${what}. ${advice}`);
  }
  return found;
}

function refusalOf(door: Door, fileSystem: FileSystem, path: string, found: FolderKind): unknown {
  if (found.kind === 'unreadable') {
    return door === 'replicas' || door === 'recover' ? found.error : unusable(path, found.error);
  }
  if (door === 'recover' && found.kind !== 'node without identity') {
    return invalidFolder(path, 'is not the folder of a node.');
  }
  switch (found.kind) {
    case 'unfinished copy': {
      const message =
        `A restore or backup into ${path} is running or was interrupted. Wait for its end, or ` +
        `run it again; ${givingUp(path, 'to give it up')}.`;
      return new ThemisError('THEMIS_RESTORE_UNFINISHED', message);
    }
    case 'missing':
    case 'empty':
      return noBackup(path);
    case 'not a folder':
      if (door === 'restore') return noBackup(path);
      return invalidFolder(path, 'is not a folder. Choose another location.');
    case 'foreign':
    case 'partial store':
    case 'partial replicas': {
      if (door === 'restore') return noBackup(path);
      const advice = 'Choose an empty folder, or one that Themis created.';
      return invalidFolder(path, `holds ${found.name}, but no Themis database. ${advice}`);
    }
    case 'store without identity':
    case 'node without identity': {
      const advice =
        found.kind === 'node without identity'
          ? rejoinAdvice
          : 'Restore that file from a backup; a new one would make the data foreign.';
      const what = `holds data (${found.name}), but the file ${identityName} is missing`;
      return invalidFolder(path, `${what}. ${advice}`);
    }
    default:
      return invalidFolder(path, otherForm(door, fileSystem, path, found));
  }
}

/** Explains that the folder holds data of another form than the door takes. */
function otherForm(door: Door, fileSystem: FileSystem, path: string, found: FolderKind): string {
  if (found.kind === 'replicas') {
    return (
      'is a store with replicas, not the folder of a node. Use it with open, or start the node ' +
      'on an empty folder and restore a backup of the store into its cluster.'
    );
  }
  if (door === 'node') {
    return (
      `holds data, but no file ${nodeFileName}: it is a store of open, which themis restore ` +
      `--endpoints copies into a cluster, or a node that has lost this file. ${rejoinAdvice}`
    );
  }
  if (found.kind === 'store' || found.kind === 'store and replicas') {
    const advice =
      'strays' in found
        ? `move ${found.strays.join(', ')} out of it`
        : 'open it without that option';
    return `holds a database without replicas; ${advice}. Choose another location.`;
  }
  // A write to one node that the others do not get would break its replicas.
  const what = 'is one node of a cluster';
  if (found.kind === 'node without its file') {
    return `${what}, and has lost its file ${nodeFileName}: put that back. ${rejoinAdvice}`;
  }
  const parent = inspectFolder(fileSystem, parentOf(path));
  if (found.kind === 'node of format 1' || parent.kind === 'replicas') {
    return `${what}. Open the store that contains it, or links to it.`;
  }
  return (
    `${what}. Use its cluster through connect or --endpoints, while "themis node" runs on it. ` +
    'To get the data of a stopped node, run "themis backup --dir" on it.'
  );
}

function noBackup(path: string): ThemisError {
  const message = `There is no backup at ${path}. Check the path, and that its drive is mounted.`;
  return new ThemisError('THEMIS_FOLDER_INVALID', message);
}

/** The copy inside a work folder has all the files of a store, long before it has the entries. */
export function refuseCopyInProgress(path: string): void {
  if (!path.endsWith(`${workName}/store`)) return;
  const message = `${path} is a part of an unfinished restore or backup. Wait for its end, or run it again.`;
  throw new ThemisError('THEMIS_RESTORE_UNFINISHED', message);
}

/** Advice on an unfinished copy. While a backup is replaced, the work folder has the old one. */
export function givingUp(folder: string, purpose: string): string {
  if (nodeFileSystem().stat(`${folder}/${workName}`) !== null) {
    return `${purpose}, remove all files in ${folder}, including ${workName}`;
  }
  const work = workFolderOf(folder);
  if (nodeFileSystem().stat(`${work}/earlier`) === null) return `${purpose}, remove ${work}`;
  return `keep ${work}, which may hold the only backup`;
}

/** THEMIS_FOLDER_INVALID for a system error about the path; any other error as it is. */
export function unusable(path: string, error: unknown): unknown {
  if (!isUnusablePath(error)) return error;
  const advice =
    codeOf(error) === 'EROFS'
      ? 'Mount the disk for writing, or open the store with readOnly: true.'
      : 'Check its permissions and owner; readOnly: true needs no permission to write.';
  return invalidFolder(path, `cannot be used (${messageOf(error)}). ${advice}`, error);
}

export function invalidFolder(path: string, what: string, cause?: unknown): ThemisError {
  return new ThemisError('THEMIS_FOLDER_INVALID', `${path} ${what}`, cause);
}
