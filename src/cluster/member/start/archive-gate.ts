/**
 * Keeps clients from a new cluster until start-table.ts lets it serve: its nodes may have lost
 * their disks, and the archive then has the data. Only a node that has never served is held back.
 *
 * The leader of the metadata shard decides, and the other nodes see the result in the store. The
 * archive's first base leaves a record there, so the store is no longer blank. A wait for a restore
 * leaves a restore record, for which clients of every release refuse `connect` unless they restore.
 */

import { messageOf } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { pause } from '../../../runtime/io/index.ts';
import { fillStore, RestoreClaim, readsBlank, recordRestore } from '../../../store/backup/index.ts';
import { decodeRestore, restoreKey, restoreText } from '../../../store/contract/index.ts';
import { type NodeContext, notServing } from '../directory/node-context.ts';

export class ArchiveGate {
  readonly #node: NodeContext;
  #why = 'the leader of the metadata shard has not begun the archive yet';
  /** The heartbeat of the restore record at the last step; undefined without a record. */
  #beat: number | undefined;

  constructor(node: NodeContext) {
    this.#node = node;
  }

  /** Why the node serves no client, as a clause; null once it may. */
  get whyClosed(): string | null {
    const { record, environment } = this.#node;
    const { phase, awaitsArchive = false } = record.current ?? {};
    return awaitsArchive || (phase !== 'member' && environment.archiver) ? this.#why : null;
  }

  /** Resolves when `connect` may go on: the gate is open, or the restore record refuses for it. */
  async admitConnect(): Promise<void> {
    for (let polls = 0; this.whyClosed !== null && this.#beat === undefined; polls++) {
      if (polls * limits.startGossipMs > limits.archiveAwaitMs) throw notServing(this.#why);
      await pause(this.#node.environment.timers, limits.startGossipMs);
    }
  }

  /** Call it when the node is ready. Resolves when the gate is open, or the node has stopped. */
  async run(): Promise<void> {
    for (let steps = 1; this.whyClosed !== null && this.#node.phase !== 'stopped'; steps++) {
      await this.#step().catch((error: unknown) => {
        this.#why = messageOf(error).replace(/\.$/, '');
      });
      const waitMs = Math.min(steps * limits.startGossipMs, limits.archiveAwaitMs);
      await pause(this.#node.environment.timers, waitMs);
    }
  }

  async #step(): Promise<void> {
    const { archiver, clock, timers, events } = this.#node.environment;
    const store = this.#node.store();
    // Read the entries first: a restore has its record before any entry, and until its last.
    const isNew = (await readsBlank(store)) && archiver;
    const restore = decodeRestore(await store.get(restoreKey));
    const isUnfinished = restore !== null && !restore.isAwaited && !restore.isRange;
    const isRunning = Boolean(restore?.owner) && restore?.beat !== this.#beat;
    this.#beat = restore?.beat;
    const source = archiver?.status().location ?? '';
    const describe = () => ({ source, startedMs: clock.wallMs(), entries: 0, isRange: false });
    const claim = new RestoreClaim({ store, clock, timers, owner: '', describe });
    if (!isNew && !isUnfinished) {
      if (restore?.isAwaited) await claim.setAwaited(false);
      return this.#node.record.update((own) => own && { ...own, awaitsArchive: undefined });
    }
    if (restore !== null) this.#why = restoreText(restore);
    if (!archiver || isRunning || this.#node.engine?.metadataBallot === null) return;
    const condition = isUnfinished ? 'unfinished' : 'missing';
    const { action, archive, cause } = await archiver.decide(condition, store.watches.storeId);
    if (archive === 'unreachable') throw cause;
    if (action === 'begin') return restore === null ? archiver.flush() : claim.setAwaited(false);
    if (restore === null) return claim.setAwaited(true);
    if (action !== 'restore') return;
    this.#why = 'it restores the cluster from its archive';
    const target = { clock, timers, store, location: 'This cluster', range: null };
    const filled = archiver.restore((point, pace) => fillStore({ ...point, ...target, pace }));
    try {
      recordRestore(events, await filled);
    } catch (error) {
      this.#why = `its restore failed: ${messageOf(error).replace(/\.$/, '')}`;
      await pause(timers, limits.archiveRestoreRetryMs);
    }
  }
}
