/**
 * The state of a read-only store. LevelDB writes when it opens, so it gets a temporary folder. That
 * folder has links to the tables, which LevelDB never changes, and copies of the other files. A
 * rebuilt state goes there too.
 */
import {
  type FileSystem,
  makeTemporaryFolder,
  nodeFileSystem,
  removeFolder,
  shadowFolder,
  symbolicLinks,
} from '../../../runtime/io/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import { checkState, levelStores, restoreLinked, tableDeps } from '../../../storage/state/index.js';
import type { RepairableStores } from './backend-memory.js';
import { findState } from './state-copy.js';
import { stateDirectory } from './state-service.js';

export class ScratchState {
  readonly #files: FileSystem = nodeFileSystem();
  readonly #kernel: Kernel;
  #path = '';

  constructor(kernel: Kernel) {
    this.#kernel = kernel;
  }

  /** Makes the copy; no process may write to the folder until it is closed. */
  async open(directory: string): Promise<void> {
    this.#path = await makeTemporaryFolder();
    const source = findState(this.#files, directory);
    if (this.#files.stat(source) === null) return;
    const copy = this.#copyOf(stateDirectory(directory));
    this.#files.makeDirectory(copy);
    await shadowFolder(source, copy, (name) => (/\.(?:ldb|sst)$/.test(name) ? 'link' : 'copy'));
  }

  async close(): Promise<void> {
    await removeFolder(this.#path);
  }

  /** Maps each folder of a state to one of the same name in the temporary folder. */
  get stores(): RepairableStores {
    const stores = levelStores(this.#files, this.#kernel.name);
    const deps = { ...tableDeps(this.#files, this.#kernel.name), links: symbolicLinks };
    return {
      open: (path) => stores.open(this.#copyOf(path)),
      exists: (path) => stores.exists(this.#copyOf(path)),
      rename: (from, to) => stores.rename(this.#copyOf(from), this.#copyOf(to)),
      remove: (path) => stores.remove(this.#copyOf(path)),
      restore: (snapshot, path, damage) =>
        restoreLinked(snapshot, this.#copyOf(path), damage, deps),
      repair: (path) => checkState(this.#copyOf(path), deps),
    };
  }

  #copyOf(path: string): string {
    return this.#path + path.slice(path.lastIndexOf('/'));
  }
}
