/**
 * The note by which the folder of a store or node remembers its archive:
 *
 *   archive.json   { folder, inode?, archive, isAssumed? }
 *
 * `folder` is the path that the note was written under, and `inode` has the number and the birth
 * time of that folder. So the note binds a renamed folder, and does not bind a copy.
 * `isAssumed`: the node has only seen that another node ships, to a location of another name.
 */
import { invalid } from '../../../runtime/base/index.ts';
import {
  canonicalPath,
  type FolderMark,
  hasMark,
  isSameFolder,
  markFolder,
  nodeBackgroundFiles,
  nodeFileSystem,
  readSmallFile,
  unlessRefused,
} from '../../../runtime/io/index.ts';

export const archiveNoteName = 'archive.json';

interface StoredNote {
  readonly folder: string;
  readonly inode: Omit<FolderMark, 'path'> | null;
  readonly archive: string;
  readonly isAssumed: boolean;
}

/**
 * How a folder relates to the folder that wrote its note. The first row that applies decides.
 *
 *   same      it has that path
 *   copy      another folder at that path has the archive
 *   renamed   it has that inode
 *   unknown   it was moved to another file system, or is a copy whose original is not visible
 */
type NoteOrigin = 'same' | 'copy' | 'renamed' | 'unknown';

export class ArchiveNote {
  readonly path: string;
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
    this.path = `${folder}/${archiveNoteName}`;
  }

  /** The archive's location. Null without a note, in a copy, and if the note is damaged. */
  read(): string | null {
    return this.#binding()?.archive ?? null;
  }

  /** Whether the note has this location for certain, and the folder's present path and inode. */
  confirms(location: string): boolean {
    const note = noteIn(this.#folder);
    if (note === null || note.archive !== location || note.isAssumed) return false;
    return this.#originOf(note) === 'same' && this.#hasInode(note);
  }

  /** Whether the archive may have been at this location, so that an empty place is an outage. */
  mayName(location: string): boolean {
    const note = this.#binding();
    return note !== null && (note.archive === location || note.isAssumed);
  }

  /**
   * Whether the folder was copied or moved since it last ran with an archive. A renamed folder
   * counts, because a file system's snapshot has the inode of its original, too.
   */
  isCopied(): boolean {
    const note = noteIn(this.#folder);
    return note !== null && this.#originOf(note) !== 'same';
  }

  /** A finding for a folder that runs without an archive, and may be the store that had one. */
  doubt(): string | null {
    const note = noteIn(this.#folder);
    if (note === null || this.#originOf(note) !== 'unknown') return null;
    return (
      `${this.#folder} was moved or copied from ${note.folder}, and runs without its archive ` +
      `${note.archive}. Restart it with that archive, or for a copy, delete ${this.path} first.`
    );
  }

  write(archive: string, isAssumed?: true): Promise<void> {
    const { path: folder, ...inode } = markFolder(nodeFileSystem(), canonicalPath(this.#folder));
    const text = JSON.stringify({ folder, inode, archive, isAssumed });
    return nodeBackgroundFiles().replace(this.path, Buffer.from(`${text}\n`));
  }

  #binding(): StoredNote | null {
    const note = noteIn(this.#folder);
    return note !== null && ['same', 'renamed'].includes(this.#originOf(note)) ? note : null;
  }

  #originOf(note: StoredNote): NoteOrigin {
    if (note.folder === canonicalPath(this.#folder)) return 'same';
    const isArchivedThere = noteIn(note.folder)?.archive === note.archive;
    // The former path may be a link to this folder.
    if (isArchivedThere && !isSameFolder(nodeFileSystem(), note.folder, this.#folder)) {
      return 'copy';
    }
    return isArchivedThere || this.#hasInode(note) ? 'renamed' : 'unknown';
  }

  #hasInode({ folder: path, inode }: StoredNote): boolean {
    return inode !== null && hasMark(nodeFileSystem(), this.#folder, { ...inode, path });
  }
}

/** Null if the folder has no note, or a damaged one. */
function noteIn(directory: string): StoredNote | null {
  const path = `${directory}/${archiveNoteName}`;
  const bytes = unlessRefused(() => readSmallFile(nodeFileSystem(), path));
  if (bytes === null) return null;
  try {
    const { folder, inode = null, archive, isAssumed } = JSON.parse(bytes.toString());
    return {
      folder: String(folder),
      inode,
      archive: String(archive),
      isAssumed: isAssumed === true,
    };
  } catch {
    return null;
  }
}

/** Throws THEMIS_CONFIG_INVALID if a store would take writes without the archive that it has had. */
export function requireNotedArchive(location: string, { archive }: { archive?: unknown }): void {
  if (archive !== undefined) return;
  const note = new ArchiveNote(location);
  const noted = note.read();
  if (noted === null) return;
  const advice = `Give it. To stop archiving, delete ${note.path}.`;
  throw invalid(`archive is missing: the store ${location} has the archive ${noted}. ${advice}`);
}
