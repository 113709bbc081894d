/**
 * The state of a read-only store. LevelDB writes when it opens, so it gets a temporary folder. That
 * folder has links to the tables, which LevelDB never changes, and copies of the other files. A
 * rebuilt state goes there too.
 */
import {
  type FileSystem,
  hardLinks,
  makeScratchFolder,
  nodeFileSystem,
  removeScratchFolder,
  shadowFolder,
  symbolicLinks,
} from '../../../runtime/io/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import { asidePath, levelStores } from '../../../storage/state/index.js';
import {
  checkState,
  restoreLinked,
  salvageTables,
  tableDeps,
  verifyTables,
} from '../../../storage/tables/index.js';
import { findState, stateDirectory } from '../state/state-copy.js';
import type { RepairableStores } from './backend-memory.js';

export class ScratchState {
  readonly #files: FileSystem = nodeFileSystem();
  readonly #kernel: Kernel;
  #path = '';
  #statePath = '';

  constructor(kernel: Kernel) {
    this.#kernel = kernel;
  }

  /** Makes the copy; no process may write to the folder until it is closed. */
  async open(directory: string): Promise<void> {
    this.#path = await makeScratchFolder(directory);
    this.#statePath = stateDirectory(directory);
    const source = findState(this.#files, directory);
    if (this.#files.stat(source) === null) return;
    const copy = this.#copyOf(this.#statePath);
    this.#files.makeDirectory(copy);
    await shadowFolder(source, copy, (name) => (/\.(?:ldb|sst)$/.test(name) ? 'link' : 'copy'));
  }

  async close(): Promise<void> {
    await removeScratchFolder(this.#path);
  }

  /** Maps each folder of a state to one of the same name in the temporary folder. */
  get stores(): RepairableStores {
    const stores = levelStores(this.#files, this.#kernel.name);
    const link = (from: string, to: string): boolean => {
      // A symbolic link to a file of the temporary folder would break when its state is replaced.
      const isOwn = from.startsWith(this.#path) && this.#files.stat(from)?.isLink !== true;
      return (isOwn ? hardLinks : symbolicLinks).link(from, to);
    };
    const deps = { ...tableDeps(this.#files, this.#kernel.name), links: { ...hardLinks, link } };
    return {
      open: (path) => stores.open(this.#copyOf(path)),
      exists: (path) => stores.exists(this.#copyOf(path)) || stores.exists(this.#sourceOf(path)),
      rename: (from, to) => stores.rename(this.#copyOf(from), this.#copyOf(to)),
      remove: (path) => stores.remove(this.#copyOf(path)),
      tables: {
        restore: (snapshot, path, suspects) =>
          restoreLinked(snapshot, this.#copyOf(path), suspects, deps),
        salvage: (from, to, snapshots) =>
          salvageTables(this.#sourceOf(from), this.#copyOf(to), snapshots, deps),
        // Without the snapshots, because a repair by their parity writes to their files.
        verify: (path, _, check) => verifyTables(this.#copyOf(path), [], check, deps),
      },
      repair: (path) => checkState(this.#copyOf(path), deps),
    };
  }

  /** Snapshots, and a state that was set aside, have no copy. */
  #sourceOf(path: string): string {
    const isOfState = path.startsWith(this.#statePath) && path !== asidePath(this.#statePath);
    return isOfState ? this.#copyOf(path) : path;
  }

  #copyOf(path: string): string {
    return this.#path + path.slice(path.lastIndexOf('/'));
  }
}
