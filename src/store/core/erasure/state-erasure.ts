/**
 * Removes from one state the keys and values that were deleted or replaced up to a version.
 *
 *   1  history   waits for the readers of older versions, and for the pruning of their values
 *   2  compact   compacts all keys
 *   3  verify    reads the tables, and rewrites each one that still has a dead value or tombstone
 *   4  release   waits until LevelDB has deleted the replaced files, which an iterator may hold
 *   5  renew     replaces the MANIFEST, which has the first and last key of each former table
 *
 * Without the addon, tombstones and the MANIFEST stay: classic-level has no calls to remove them.
 *
 * Writes and reads go on meanwhile. The caller then replaces the snapshots, which share tables with
 * the state or are copies of older ones.
 */

import { isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { quotedKey } from '../../../storage/blob/index.ts';
import type { DeadValue } from '../../../storage/tables/index.ts';
import type { ErasureWaits, Obstacle } from '../../contract/index.ts';
import type { Backend, OpenState } from '../backend/backend.ts';
import { firstKey, lastKey } from '../shard/shard-space.ts';
import type { Checkpoint } from '../upkeep/checkpoint.ts';

export interface StateErasureDeps {
  readonly backend: Backend;
  readonly state: OpenState;
  readonly checkpoint: Checkpoint;
  readonly waits: ErasureWaits;
}

export const openReader: Obstacle = {
  cause: 'reader',
  why: 'A snapshot, iterator, stream, transaction or backup still reads older data; let it end.',
};

export const repairedState: Obstacle = {
  cause: 'replica',
  why: 'The state needs a repair, or has had one meanwhile; wait until health() shows no repair.',
};

export const lostKeys: Obstacle = {
  cause: 'damage',
  why:
    'The keys that health() names are damaged beyond repair, so the log and the damaged files ' +
    'are kept. Check the drive, and open the store again. If the keys stay lost, restore a ' +
    "backup, or discard them: open once with recovery: 'accept-loss', or restart each node of " +
    'the shard with --recovery accept-loss.',
};

/** Resolves with null when it is done. Throws the errors of a damaged state and of a full disk. */
export function eraseState(deps: StateErasureDeps, version: number): Promise<Obstacle | null> {
  return new StateErasure(deps).run(version);
}

class StateErasure {
  readonly #deps: StateErasureDeps;
  /** A rebuild moves the state to another folder, and may bring back old tables. */
  readonly #statePath: string;

  constructor(deps: StateErasureDeps) {
    this.#deps = deps;
    this.#statePath = deps.state.path;
  }

  async run(version: number): Promise<Obstacle | null> {
    const { backend, state } = this.#deps;
    await state.client.whenApplied(version);
    const isPruned = await this.#pruneHistory(version);
    const hasTables = await backend.compute('has-tables', this.#target);
    const inTables = hasTables ? await this.#eraseTables() : null;
    if (state.path !== this.#statePath) return repairedState;
    return isPruned ? inTables : openReader;
  }

  #pruneHistory(version: number): Promise<boolean> {
    const { client, liveSnapshots } = this.#deps.state;
    return this.#deps.waits.until('reader', async () => {
      const isRead = liveSnapshots.versions().some((read) => read < version);
      await client.whenPruned(liveSnapshots);
      return !isRead || liveSnapshots.historyRecords === 0;
    });
  }

  async #eraseTables(): Promise<Obstacle | null> {
    await this.#flush();
    await this.#verifyOrder();
    const { lastSequence, lastLevel } = await this.#describe();
    // LevelDB compacts down to the level that was the last at the call, and may add one meanwhile.
    for (let [before, level] = [-1, lastLevel]; level > before;) {
      await this.#compact(firstKey, lastKey);
      [before, level] = [level, (await this.#describe()).lastLevel];
    }
    const obstacle = (await this.#removeDeadValues(lastSequence)) ?? (await this.#releaseFiles());
    if (obstacle === null) await this.#deps.state.store.tables?.renewManifest();
    return obstacle;
  }

  /** A compaction keeps the tombstone of a key until the order of its versions is verified. */
  async #verifyOrder(): Promise<void> {
    const { store } = this.#deps.state;
    for (let isVerified = false; !isVerified;) {
      const step = await this.#reportingDamage(store.tables?.checkOrder(limits.orderStepBytes));
      isVerified = step?.endsPass ?? true;
    }
  }

  async #removeDeadValues(sequence: number): Promise<Obstacle | null> {
    for (let from: Uint8Array = firstKey; ;) {
      const dead = await this.#findDead(sequence, from);
      if (dead === null) return null;
      let hasOneKey = false;
      const isRemoved = await this.#deps.waits.until('reader', async () => {
        hasOneKey = !(await this.#rewrite(dead));
        const step = await this.#search(sequence, dead.key, 1);
        return step.kind !== 'found';
      });
      if (!isRemoved) return hasOneKey ? loneKey(dead.key) : openReader;
      from = dead.key;
    }
  }

  async #findDead(sequence: number, start: Uint8Array) {
    for (let from = start; ;) {
      const step = await this.#search(sequence, from, limits.erasureStepBytes);
      if (step.kind !== 'more') return step.kind === 'found' ? step : null;
      from = step.next;
    }
  }

  #search(sequence: number, from: Uint8Array, bytesMax: number) {
    const { backend, state } = this.#deps;
    const findsTombstones = state.store.tables !== undefined;
    const query = { ...this.#target, sequence, from, bytesMax, findsTombstones };
    return this.#settled(async () => {
      const step = await this.#reportingDamage(backend.compute('find-dead-value', query));
      return step.kind === 'changed' ? null : step;
    });
  }

  /** No read or compaction may ever meet a damaged table, so its repair begins here. */
  async #reportingDamage<T>(read: T): Promise<Awaited<T>> {
    const { checkpoint, state } = this.#deps;
    const { path } = state;
    try {
      return await read;
    } catch (error) {
      const isInUse = state.path === path;
      if (isInUse && isThemisError(error, 'THEMIS_STATE_CORRUPT')) checkpoint.reportDamage(error);
      throw error;
    }
  }

  /** False for a table that cannot be rewritten. */
  async #rewrite({ key, first, last }: DeadValue): Promise<boolean> {
    const { backend, checkpoint, state } = this.#deps;
    const { tables } = state.store;
    if (!checkpoint.mayCompact) throw noCompaction();
    if (tables !== undefined) {
      await this.#reportingDamage(tables.rewrite(key));
      return true;
    }
    // A replica does not close its state while a task runs alone.
    const isOverlapped = await checkpoint.alone(() => {
      if (!checkpoint.mayCompact) throw noCompaction();
      return backend.compute('overlap-table', { ...this.#target, first, last });
    });
    await this.#compact(first, last);
    return isOverlapped;
  }

  async #releaseFiles(): Promise<Obstacle | null> {
    const { backend, waits } = this.#deps;
    const held = await waits.untilGone('reader', async () => {
      // LevelDB deletes unused files only after a flush or a compaction.
      await this.#compact(firstKey, firstKey);
      const former = await backend.compute('list-former-states', this.#target);
      return [...former, ...(await this.#describe()).unused];
    });
    return held.length === 0 ? null : openReader;
  }

  async #flush(): Promise<void> {
    // No table contains the empty key, so its compaction only flushes.
    await (this.#deps.state.store.tables?.flush() ?? this.#compact(firstKey, firstKey));
  }

  async #compact(from: Uint8Array, to: Uint8Array): Promise<void> {
    const { store, client } = this.#deps.state;
    await store.compact(from, to);
    // A compaction reports no error. The next write does.
    await client.sync();
  }

  #describe() {
    return this.#settled(() => this.#deps.backend.compute('describe-tables', this.#target));
  }

  /** Repeats a read of the state's files that a compaction has disturbed. */
  async #settled<T>(read: () => Promise<T | null>): Promise<T> {
    for (let tries = 0; tries < limits.erasureReadTriesMax; tries++) {
      const result = await read();
      if (result !== null) return result;
    }
    const message = `The list of tables in ${this.#target.statePath} cannot be read; see health().`;
    throw new ThemisError('THEMIS_STATE_CORRUPT', message);
  }

  get #target() {
    const { setting, path } = this.#deps.state;
    return { ...setting, statePath: path };
  }
}

function loneKey(key: Uint8Array): Obstacle {
  const why = `A table has older values of the key ${quotedKey(key)}; write or delete it again.`;
  return { cause: 'table', why };
}

function noCompaction(): ThemisError {
  const message = 'The disk is full or the state is damaged, so no table can be rewritten.';
  return new ThemisError('THEMIS_DISK_FULL', `${message} See health().`);
}
