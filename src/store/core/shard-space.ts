/** Disk usage of one log and its state. */
import { compareBytes } from '../../runtime/base/index.js';
import { decodeManifest, storedBytes } from '../../storage/blob/index.js';
import {
  historyBound,
  reservedKeysStart,
  toStoredKey,
  versionsKey,
} from '../../storage/state/index.js';
import type { KeyTotals, StoreContents, StoreSpace } from '../contract/index.js';
import type { Backend } from './backend/backend.js';
import type { OpenState } from './backend/open-state.js';
import { BlobCatalog } from './blob-catalog.js';
import { estimateKeys } from './key-estimate.js';
import type { Checkpoint } from './upkeep/checkpoint.js';
import { freeSpace } from './upkeep/space-relief.js';

export interface ShardSpaceDeps {
  readonly backend: Backend;
  readonly log: { readonly committedIndex: number };
  readonly state: OpenState;
  readonly checkpoint: Checkpoint;
}

/** Keys that are counted exactly, which takes about 50 ms. The rest is estimated by size. */
const countedKeysMax = 100_000;
/** Large values that are read from the state in one call. */
const listedMax = 256;
const keysEnd = toStoredKey(reservedKeysStart);

export class ShardSpace implements StoreSpace {
  readonly #deps: ShardSpaceDeps;
  readonly #catalog: BlobCatalog;

  constructor(deps: ShardSpaceDeps) {
    this.#deps = deps;
    this.#catalog = new BlobCatalog(deps.state.store, deps.backend.kernel.kernel);
  }

  async approximateSize(start: Uint8Array, end: Uint8Array): Promise<number> {
    const { state, log } = this.#deps;
    if (compareBytes(start, end) >= 0) return 0;
    await state.client.tryToApply(log.committedIndex);
    const stateBytes = await state.store.approximateBytes(toStoredKey(start), toStoredKey(end));
    const isInside = (key: Uint8Array) =>
      compareBytes(start, key) <= 0 && compareBytes(key, end) < 0;
    return stateBytes + (await this.#large(isInside)).bytes;
  }

  async compact(start: Uint8Array, end: Uint8Array): Promise<void> {
    const { log, checkpoint } = this.#deps;
    const { client, store, liveSnapshots } = this.#deps.state;
    if (compareBytes(start, end) >= 0) return;
    await client.unlessStalled(client.whenApplied(log.committedIndex));
    await client.unlessStalled(client.whenPruned(liveSnapshots));
    await store.tables?.flush();
    // Old versions for snapshots are stored in separate key ranges, in the same order.
    for (const boundOf of [toStoredKey, historyBound, versionsKey]) {
      await store.compact(boundOf(start), boundOf(end));
    }
    // A linked snapshot keeps the tables that were replaced.
    if (checkpoint.newest?.kind === 'links') await client.unlessStalled(checkpoint.take());
  }

  /** On a full disk: frees the space of deleted entries. `statePaths`: all states on that disk. */
  free(statePaths?: readonly string[]): Promise<boolean> {
    const { backend, log, state, checkpoint } = this.#deps;
    return freeSpace({
      applied: () => state.client.whenApplied(log.committedIndex),
      state: state.store,
      stepAfter: (after) => {
        const paths = { statePath: state.path, statePaths: statePaths ?? [state.path] };
        return backend.compute('plan-compaction', { ...state.setting, ...paths, after });
      },
      syncState: () => state.client.sync(),
      checkpoint,
    });
  }

  async totals(): Promise<KeyTotals> {
    const isApplied = await this.#deps.state.client.tryToApply(this.#deps.log.committedIndex);
    const { count, bytes } = await this.#large(() => true);
    const { keys, isExact } = await this.#keys();
    return { keys, isExact: isExact && isApplied, largeValues: count, largeBytes: bytes };
  }

  /** Counts the first keys, and estimates the others. */
  async #keys(): Promise<Pick<StoreContents, 'keys' | 'isExact'>> {
    const { store } = this.#deps.state;
    const { keys, last } = await store.countKeys({ lt: keysEnd }, countedKeysMax);
    if (keys < countedKeysMax || last === null) return { keys, isExact: true };
    return { keys: keys + (await estimateKeys(store, last, keysEnd)), isExact: false };
  }

  async #large(isWanted: (key: Uint8Array) => boolean) {
    let [count, bytes, after] = [0, 0, 0];
    for (;;) {
      const entries = await this.#catalog.list(after, listedMax);
      for (const { blob, key, manifest } of entries) {
        after = blob;
        if (!isWanted(key)) continue;
        const layout = decodeManifest(this.#deps.backend.kernel.kernel, manifest);
        count++;
        bytes += Math.round((storedBytes(layout) * (layout.data + layout.parity)) / layout.data);
      }
      if (entries.length < listedMax) return { count, bytes };
    }
  }
}
