/** Disk usage of one log and its state. */
import { compareBytes } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { decodeManifest, storedBytes } from '../../../storage/blob/index.ts';
import {
  blobEntries,
  historyBound,
  pagesOf,
  reservedKeysStart,
  toStoredKey,
  versionsKey,
} from '../../../storage/state/index.ts';
import type { KeyTotals, StoreContents, StoreSpace } from '../../contract/index.ts';
import type { Backend, OpenState } from '../backend/backend.ts';
import type { Checkpoint } from '../upkeep/checkpoint.ts';
import { estimateKeys } from './key-estimate.ts';

export interface ShardSpaceDeps {
  readonly backend: Backend;
  readonly log: { readonly committedIndex: number };
  readonly state: OpenState;
  readonly checkpoint: Checkpoint;
}

/** Keys that are counted exactly, which takes about 50 ms. The rest is estimated by size. */
const countedKeysMax = 100_000;
const keysEnd = toStoredKey(reservedKeysStart);
/** Bounds that enclose every key of the state. */
export const firstKey = new Uint8Array(0);
export const lastKey = Uint8Array.of(0xff, 0xff);

export class ShardSpace implements StoreSpace {
  readonly #deps: ShardSpaceDeps;
  /** Bytes of log at the last flush by `cleanUp`; less than any while an open replays. */
  #flushedBytes: number;

  constructor(deps: ShardSpaceDeps) {
    this.#deps = deps;
    const isReplaying = deps.state.client.appliedIndex < deps.log.committedIndex;
    this.#flushedBytes = isReplaying ? Number.NEGATIVE_INFINITY : 0;
  }

  async approximateSize(start: Uint8Array, end: Uint8Array): Promise<number> {
    const { state, log } = this.#deps;
    if (compareBytes(start, end) >= 0) return 0;
    await state.client.tryToApply(log.committedIndex);
    const { stateBytes, largeBytes } = await this.sizeOf(start, end);
    return stateBytes + largeBytes;
  }

  /** Of the applied entries. `largeBytes` has the fragments on all devices or nodes. */
  async sizeOf(start: Uint8Array, end: Uint8Array) {
    const { store } = this.#deps.state;
    const stateBytes = await store.approximateBytes(toStoredKey(start), toStoredKey(end));
    const isInside = (key: Uint8Array) =>
      compareBytes(start, key) <= 0 && compareBytes(key, end) < 0;
    return { stateBytes, largeBytes: (await this.#large(isInside)).bytes };
  }

  /**
   * The `stateBytes` of `sizeOf` omit the memtable. Where that may hold most of the range, this
   * adds up the entries instead, to the size of tables and memtable at most.
   */
  async withMemtable(start: Uint8Array, end: Uint8Array, stateBytes: number): Promise<number> {
    const { store } = this.#deps.state;
    const unflushedBytes = store.tables?.unflushedBytes() ?? limits.stateWriteBufferBytes;
    if (stateBytes >= unflushedBytes) return stateBytes;
    const iterator = store.iterate({ gte: toStoredKey(start), lt: toStoredKey(end) });
    let bytes = 0;
    for await (const page of pagesOf(iterator, limits.sliceKeys)) {
      for (const [key, record] of page) bytes += key.length + record.length;
      if (bytes >= stateBytes + unflushedBytes) break;
    }
    return Math.max(stateBytes, Math.min(bytes, stateBytes + unflushedBytes));
  }

  /** The part of the bytes in the tables that lies before a key, from 0 to 1. */
  async partBefore(key: Uint8Array): Promise<number> {
    const { store } = this.#deps.state;
    const before = await store.approximateBytes(firstKey, toStoredKey(key));
    return before / Math.max(1, before, await store.approximateBytes(firstKey, keysEnd));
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

  /**
   * See idle-cleanup.ts. Resolves with the size of the state, which bounds the log's reserves. It
   * is infinite while the state lags or is damaged, and so may need all of them.
   */
  async cleanUp(isPaused: () => boolean): Promise<number> {
    const { backend, log, state, checkpoint } = this.#deps;
    const isApplied = checkpoint.mayCompact && (await state.client.tryToApply(log.committedIndex));
    if (!isApplied) return Number.POSITIVE_INFINITY;
    await checkpoint.alone(async () => {
      const { logBytes } = checkpoint;
      if (logBytes > this.#flushedBytes) {
        // No table contains the empty key, so its compaction only flushes.
        await (state.store.tables?.flush() ?? state.store.compact(firstKey, firstKey));
        this.#flushedBytes = logBytes;
      }
    });
    await this.#joinTables(isPaused);
    const replacedBytes = await checkpoint.alone(async () => {
      if (checkpoint.newest?.kind !== 'links') return 0;
      return backend.compute('measure-replaced', { ...state.setting, statePath: state.path });
    });
    await checkpoint.renew(replacedBytes);
    return checkpoint.newest?.bytes ?? 0;
  }

  /** LevelDB bounds the surplus of short tables, and so the steps (native/leveldb/sorted_input.h). */
  async #joinTables(isPaused: () => boolean): Promise<void> {
    const { backend, state, checkpoint } = this.#deps;
    if (state.store.tables === undefined) return;
    const pass = backend.background.begin('tables');
    const join = () => isPaused() && checkpoint.mayCompact && state.store.tables?.join();
    while (await pass.step(join));
  }

  /**
   * On a full disk: compacts the committed deletions out of the state, then truncates the log.
   * False if a part of the compaction is left for later. `statePaths`: all states on that disk.
   */
  async free(statePaths?: readonly string[]): Promise<boolean> {
    const { log, state, checkpoint } = this.#deps;
    await state.client.whenApplied(log.committedIndex);
    const isComplete = await checkpoint.alone(async () => {
      await checkpoint.dropLinks();
      return this.#compactInSteps(statePaths);
    });
    // A compaction that runs out of space reports no error, and its tables fill the disk. Only a
    // write to the state reveals the failure, and none may come while the log waits for that space.
    await state.client.sync();
    if (isComplete || checkpoint.isBehind) await checkpoint.take();
    return isComplete;
  }

  async #compactInSteps(statePaths?: readonly string[]): Promise<boolean> {
    const { backend, state } = this.#deps;
    const stepAfter = (after: Uint8Array) => {
      const paths = { statePath: state.path, statePaths: statePaths ?? [state.path] };
      return backend.compute('plan-compaction', { ...state.setting, ...paths, after });
    };
    // No table contains the empty key, so the first step only flushes the memtable and deletes
    // tables that readers have released.
    let key: Uint8Array = firstKey;
    for (let steps = 0; ; steps++) {
      await state.store.compact(key, key);
      const step = await stepAfter(key);
      if (step.kind === 'whole') await state.store.compact(firstKey, lastKey);
      if (step.kind !== 'key') return step.kind !== 'later';
      // Ongoing deletes keep adding tables. Stop, because the log and other states are waiting.
      if (steps > 2 * step.tables) return false;
      key = step.key;
    }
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
    const { kernel } = this.#deps.backend.kernel;
    let [count, bytes] = [0, 0];
    for await (const { key, manifest } of blobEntries(this.#deps.state.store, kernel, 0)) {
      if (!isWanted(key)) continue;
      const layout = decodeManifest(kernel, manifest);
      count++;
      bytes += Math.round((storedBytes(layout) * (layout.data + layout.parity)) / layout.data);
    }
    return { count, bytes };
  }
}
