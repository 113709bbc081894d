/**
 * The state of a read-only store. LevelDB writes when it opens, so it opens a temporary folder with
 * links to the tables, which it never changes, and copies of the other files.
 */
import {
  type FileSystem,
  makeTemporaryFolder,
  nodeFileSystem,
  removeFolder,
  shadowFolder,
} from '../../../runtime/io/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import { levelStores, repairLevelDb } from '../../../storage/state/index.js';
import type { RepairableStores } from './backend-memory.js';
import { findState } from './state-copy.js';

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
    await shadowFolder(source, this.#path, (name) =>
      /\.(?:ldb|sst)$/.test(name) ? 'link' : 'copy',
    );
  }

  async close(): Promise<void> {
    await removeFolder(this.#path);
  }

  /** Maps every path to the copy; setting the state aside deletes the copy. */
  get stores(): RepairableStores {
    const stores = levelStores(this.#files, this.#kernel.name);
    return {
      open: () => stores.open(this.#path),
      exists: () => stores.exists(this.#path),
      rename: () => stores.remove(this.#path),
      remove: () => stores.remove(this.#path),
      repair: () => repairLevelDb(this.#files, this.#path, this.#kernel),
    };
  }
}
