/**
 * Keeps LevelDB from running into a full disk or out of file descriptors: writes wait until there
 * is enough of both.
 *
 * LevelDB does not recover from a table that it could not write. Every later write fails until all
 * handles of the folder are closed, and a store that is served cannot do that. So its batches wait
 * while less is free than a memtable takes when it is written out; they stay in the log, and reads
 * find them in the pending index. Deletes wait, too: the log reserves space for them.
 *
 * With the addon, a batch that stays in the memtable needs no space, and never waits. So an open on
 * a full disk can replay the memtable that a crash has lost.
 *
 * A small batch waits only briefly: it may hold the deletions that free space on a disk that others
 * have filled. A trial write checks for room, because a full btrfs reports no free space.
 */
import { assert, KiB, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  type FileSystem,
  hasDescriptors,
  keepProcessAlive,
  pause,
  type Timing,
} from '../../../runtime/io/index.ts';
import { makeBallast } from '../../wal/index.ts';
import type { KeyValueBatch, KeyValueStore, KeyValueStores } from './key-value-store.ts';

/** Free space that a batch, and the memtable that it may fill, need. */
const neededBytes = limits.stateWriteBufferBytes + limits.applyBytesMax;
/** On a small file system, at most this fraction is required to be free. */
const smallestPart = 1 / 32;
/** Files that LevelDB opens at once for a compaction, of which most are open already. */
const neededDescriptors = 8;
/** How long a measurement is reused; taking one costs a tenth of a millisecond. */
const checkMs = 50;
/** Interval at which a waiting write checks again. */
const retryMs = 100;
/** Failed checks after which a small batch is written, if a trial write succeeds. */
const checksMax = 5;
const smallBatchBytes = 64 * KiB;
/** A trial write has this many bytes plus four times the batch's size. */
const probeBytesMin = 16 * KiB;

export interface SpaceGateDeps extends Timing {
  readonly fileSystem: FileSystem;
  /** Ends the wait; unwritten records stay in the log. */
  readonly isStopping: () => boolean;
  /** Called when a batch has found no space for some time, and when its wait ends. */
  readonly stalled: (isStalled: boolean) => void;
}

/** Wraps stores so that their writes wait; if stopped meanwhile, a write throws the shortage. */
export function gatedStores(stores: KeyValueStores, deps: SpaceGateDeps): KeyValueStores {
  return {
    open: async (path) => gated(await stores.open(path), new SpaceGate(path, deps)),
    exists: (path) => stores.exists(path),
    rename: (from, to) => stores.rename(from, to),
    remove: (path) => stores.remove(path),
  };
}

/** Whether a write to the state in this folder would wait for space. */
export function lacksSpaceForState(fileSystem: FileSystem, path: string): boolean {
  const { freeBytes, totalBytes } = fileSystem.space(path);
  return freeBytes < Math.min(neededBytes, totalBytes * smallestPart);
}

function gated(store: KeyValueStore, gate: SpaceGate): KeyValueStore {
  return {
    batch: () => new SizedBatch(store.batch()),
    write: async (batch, { sync }) => {
      assert(batch instanceof SizedBatch, 'a batch of this store');
      const touchesFile = () => sync || (store.tables?.isMemtableFull() ?? true);
      if (!gate.isOpen() && touchesFile()) {
        await gate.opened(batch.bytes, () => store.write(store.batch(), { sync: false }));
      }
      return store.write(batch.inner, { sync });
    },
    get: (key) => store.get(key),
    getSync: (key) => store.getSync(key),
    getMany: (keys) => store.getMany(keys),
    iterate: (range) => store.iterate(range),
    snapshot: () => store.snapshot(),
    clear: (range) => store.clear(range),
    approximateBytes: (from, to) => store.approximateBytes(from, to),
    compact: (from, to) => store.compact(from, to),
    countKeys: (range, most) => store.countKeys(range, most),
    get tables() {
      return store.tables;
    },
    close: () => store.close(),
  };
}

class SizedBatch implements KeyValueBatch {
  readonly inner: KeyValueBatch;
  bytes = 0;

  constructor(inner: KeyValueBatch) {
    this.inner = inner;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.bytes += key.length + value.length;
    this.inner.put(key, value);
  }

  delete(key: Uint8Array): void {
    this.bytes += key.length;
    this.inner.delete(key);
  }

  clear(): void {
    this.bytes = 0;
    this.inner.clear();
  }
}

class SpaceGate {
  readonly #path: string;
  readonly #deps: SpaceGateDeps;
  #checkedMs = Number.NEGATIVE_INFINITY;

  constructor(path: string, deps: SpaceGateDeps) {
    this.#path = path;
    this.#deps = deps;
  }

  isOpen(): boolean {
    const nowMs = this.#deps.clock.monotonicMs();
    if (nowMs - this.#checkedMs < checkMs) return true;
    if (this.#shortage() !== null) return false;
    this.#checkedMs = nowMs;
    return true;
  }

  /**
   * Resolves once space and descriptors suffice. `check` writes nothing and throws if LevelDB has
   * failed: its leftover files may be the only reason that the disk is full.
   */
  async opened(batchBytes: number, check: () => Promise<void>): Promise<void> {
    const release = keepProcessAlive();
    try {
      let checks = 0;
      for (let why = this.#shortage(); why !== null; why = this.#shortage()) {
        if (this.#deps.isStopping()) throw why;
        if (++checks > checksMax && this.#takes(batchBytes)) return;
        if (checks > checksMax) this.#deps.stalled(why.code === 'THEMIS_DISK_FULL');
        if (checks % checksMax === 0) await check();
        await pause(this.#deps.timers, retryMs);
      }
    } finally {
      this.#deps.stalled(false);
      release();
    }
  }

  #takes(batchBytes: number): boolean {
    const { fileSystem } = this.#deps;
    if (batchBytes > smallBatchBytes || !hasDescriptors(fileSystem, neededDescriptors))
      return false;
    const probe = `${this.#path}/probe`;
    makeBallast(fileSystem, probe, probeBytesMin + 4 * batchBytes);
    if (fileSystem.stat(probe) === null) return false;
    fileSystem.unlink(probe);
    return true;
  }

  #shortage(): ThemisError | null {
    const { fileSystem } = this.#deps;
    if (lacksSpaceForState(fileSystem, this.#path)) {
      const message = `No space for the state in ${this.#path}; free space, then open again.`;
      return new ThemisError('THEMIS_DISK_FULL', message);
    }
    if (hasDescriptors(fileSystem, neededDescriptors)) return null;
    const message = 'No file descriptors for the state; raise their limit (ulimit -n).';
    return new ThemisError('THEMIS_RESOURCES_EXHAUSTED', message);
  }
}
