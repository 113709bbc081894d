/**
 * Temporary copies in which stopped nodes run without a change to their folders: reads need a
 * leader, and an election writes promises. A copy has links to the immutable files, and to the
 * volumes of devices, which are opened read-only.
 */

import { isThemisError, ThemisError, type Undo } from '../../../runtime/base/index.ts';
import { makeScratchFolder, removeScratchFolder, shadowFolder } from '../../../runtime/io/index.ts';
import {
  acquireReadLock,
  type Backend,
  type ClusterBackends,
  readingOnly,
} from '../../../store/core/index.ts';

/** Invariant: an original stays locked for reading until its copy is removed. */
export class ScratchFolders {
  readonly #undo: Undo;
  /** The path of each original, by the path of its copy. */
  readonly #originals = new Map<string, string>();

  /** `undo` removes the copies, and releases the locks. */
  constructor(undo: Undo) {
    this.#undo = undo;
  }

  /** Locks a folder, and resolves with an empty one for its copy. Throws LEVEL_LOCKED. */
  async create(original: string, kernel?: string): Promise<string> {
    const lock = acquireReadLock(original, kernel);
    this.#undo.add(() => lock.release());
    const copy = await makeScratchFolder(original);
    this.#undo.add(() => removeScratchFolder(copy));
    this.#originals.set(copy, original);
    return copy;
  }

  /** Replaces the paths of the copies in a message, since the user knows only the originals. */
  withOriginalPaths(message: string): string {
    return [...this.#originals].reduce(
      (text, [copy, path]) => text.replaceAll(copy, path),
      message,
    );
  }

  /** The same for the message of a ThemisError. */
  translated(error: unknown): unknown {
    if (!isThemisError(error)) return error;
    return new ThemisError(error.code, this.withOriginalPaths(error.message), error.cause);
  }
}

export function readingDevices<Backends extends Pick<ClusterBackends, 'member'>>(
  backends: Backends,
): Backends {
  const member = (): Backend => {
    const backend = backends.member();
    return { ...backend, deviceThreads: readingOnly(backend.deviceThreads) };
  };
  return { ...backends, member };
}

export function copyNodeFolder(original: string, copy: string): Promise<void> {
  return shadowFolder(original, copy, scratchUseOf);
}

function scratchUseOf(name: string): 'copy' | 'link' | 'skip' {
  if (/\.(?:ldb|sst|snapshot|volume)$/.test(name)) return 'link';
  const isUnneeded = /^(?:lock|aside|lost|lost\+found|ballast|reserve|spare-.*)$/.test(name);
  return isUnneeded ? 'skip' : 'copy';
}
