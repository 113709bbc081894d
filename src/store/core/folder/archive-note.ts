/**
 * The note by which the folder of a store or node remembers its archive:
 *
 *   archive.json   { folder, archive, isAssumed? }
 *
 * `folder` is the path that the note was written under, so the note does not bind a copy.
 * `isAssumed`: the node has only seen that another node ships, to a location of another name.
 */
import { invalid } from '../../../runtime/base/index.js';
import {
  canonicalPath,
  nodeBackgroundFiles,
  nodeFileSystem,
  readSmallFile,
  unlessRefused,
} from '../../../runtime/io/index.js';

export const archiveNoteName = 'archive.json';

export class ArchiveNote {
  readonly path: string;
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
    this.path = `${folder}/${archiveNoteName}`;
  }

  /** The archive's location. Null without a note, in a copy, and if the note is damaged. */
  read(): string | null {
    const note = this.#parsed();
    return note?.isOwn ? note.archive : null;
  }

  /** Whether the archive is known to have been at this location. */
  confirms(location: string): boolean {
    return this.read() === location && !this.#parsed()?.isAssumed;
  }

  /** Whether the archive may have been at this location, so that an empty place is an outage. */
  mayName(location: string): boolean {
    const note = this.#parsed();
    return note?.isOwn === true && (note.archive === location || note.isAssumed);
  }

  /** Whether the folder was copied or moved since it last ran with an archive. */
  isCopied(): boolean {
    return this.#parsed()?.isOwn === false;
  }

  #parsed() {
    const bytes = unlessRefused(() => readSmallFile(nodeFileSystem(), this.path));
    if (bytes === null) return null;
    try {
      const { folder, archive, isAssumed } = JSON.parse(bytes.toString());
      const isOwn = folder === canonicalPath(this.#folder);
      return { isOwn, archive: String(archive), isAssumed: isAssumed === true };
    } catch {
      return null;
    }
  }

  write(archive: string, isAssumed?: true): Promise<void> {
    const text = JSON.stringify({ folder: canonicalPath(this.#folder), archive, isAssumed });
    return nodeBackgroundFiles().replace(this.path, Buffer.from(`${text}\n`));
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
