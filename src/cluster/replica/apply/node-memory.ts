/**
 * The memory that the groups of a node share, so that an idle group uses almost none and a busy one
 * may use all. It is divided again after a number of applied bytes or missed reads, never by time.
 *
 *   rings, caches   by recent use (MemoryShares)
 *   entries         settled ones go at each apply; of the rest, the oldest of the largest groups
 *   memtables       the largest is written to a table
 */

import type { PaxosGroup } from '../../../protocols/consensus/index.ts';
import { ByteQueue } from '../../../runtime/base/index.ts';
import { limits, type MemoryPlan } from '../../../runtime/config/index.ts';
import {
  CacheBudget,
  type CacheUse,
  MemoryShares,
  type Share,
  type SharedBuffer,
} from '../../../storage/state/index.ts';
import type { NodeDriver } from '../driver/node-driver.ts';
import type { GroupChanges } from './group-changes.ts';
import type { ReplicaState } from './replica-state.ts';

/**
 * The log entries that a group keeps in memory. Entries that its state has not applied are never
 * discarded.
 */
export interface KeptEntries {
  readonly bytes: number;
  /** Discards the oldest ones, down to `bytesMax`. */
  trim(bytesMax: number): void;
}

export interface GroupBuffers {
  readonly ring: SharedBuffer;
  readonly cache: SharedBuffer;
  /** Returns undefined once the node has stopped. */
  entries(): KeptEntries | undefined;
  /** Discards the entries that no member, archive or snapshot needs, but for the last batch. */
  dropSettled(batchBytes: number): void;
  /** Writes the memtable to a table; never rejects. */
  flush(): Promise<void>;
}

/** Receives a group's applied bytes and cache reads, by which the memory is divided. */
export interface GroupMemory extends CacheUse {
  applied(bytes: number): void;
}

interface JoinedGroup {
  readonly buffers: GroupBuffers;
  /** An upper bound: LevelDB does not report when it writes a full memtable by itself. */
  memtableBytes: number;
}

/** How often memory is divided while one budget of the rings is written. */
const divisionsPerFill = 8;

/** Invariant: one memtable of the node is flushed at a time. */
export class NodeMemory {
  readonly #plan: MemoryPlan;
  readonly #rings: MemoryShares;
  readonly #caches: CacheBudget;
  readonly #members = new Set<JoinedGroup>();
  readonly #divisionBytes: number;
  #appliedBytes = 0;
  #isFlushing = false;
  readonly snapshotTurns = new SnapshotTurns();
  /** The reads of several keys that are at the tables. */
  readonly manyReads = new ByteQueue(limits.manyReadsBytesMax);

  constructor(plan: MemoryPlan) {
    this.#plan = plan;
    this.#rings = new MemoryShares(plan.ringsBytes);
    this.#caches = new CacheBudget(() => plan.cacheBytes);
    this.#divisionBytes = Math.min(plan.ringsBytes / divisionsPerFill, limits.acceptBytesMax);
  }

  join(buffers: GroupBuffers): GroupMemory {
    const member = { buffers, memtableBytes: 0 };
    const ring = this.#rings.add(buffers.ring);
    const cache = this.#caches.join(buffers.cache);
    this.#members.add(member);
    return {
      applied: (bytes) => this.#applied(member, ring, bytes),
      hit: cache.hit,
      missed: cache.missed,
      leave: () => {
        this.#members.delete(member);
        this.#rings.delete(buffers.ring);
        cache.leave();
      },
    };
  }

  #applied(member: JoinedGroup, ring: Share, bytes: number): void {
    ring.use += bytes;
    // A batch goes into one memtable, however long it is.
    const most = Math.max(this.#plan.memtableBytes, bytes);
    member.memtableBytes = Math.min(most, member.memtableBytes + bytes);
    member.buffers.dropSettled(bytes);
    this.#appliedBytes += bytes;
    if (this.#appliedBytes < this.#divisionBytes) return;
    this.#appliedBytes = 0;
    this.#rings.divide();
    this.#trimEntries();
    if (!this.#isFlushing) void this.#flushMemtables();
  }

  #trimEntries(): void {
    const all = [...this.#members].flatMap(({ buffers }) => buffers.entries() ?? []);
    trimLargest(all, this.#plan.entriesBytes);
  }

  /** One at a time, because each holds a thread of libuv. */
  async #flushMemtables(): Promise<void> {
    this.#isFlushing = true;
    for (let member = this.#tooLarge(); member !== null; member = this.#tooLarge()) {
      member.memtableBytes = 0;
      await member.buffers.flush();
    }
    this.#isFlushing = false;
  }

  /** The group with the largest memtable, if the memtables together exceed their budget. */
  #tooLarge(): JoinedGroup | null {
    let largest: JoinedGroup | null = null;
    let bytes = 0;
    for (const member of this.#members) {
      bytes += member.memtableBytes;
      if (member.memtableBytes > (largest?.memtableBytes ?? 0)) largest = member;
    }
    return bytes > this.#plan.memtablesBytes ? largest : null;
  }
}

/** Trims the groups to the largest common size at which they fit `bytesMax` together. */
function trimLargest(all: KeptEntries[], bytesMax: number): void {
  if (all.reduce((sum, { bytes }) => sum + bytes, 0) <= bytesMax) return;
  let left = bytesMax;
  for (const [at, entries] of all.sort((a, b) => a.bytes - b.bytes).entries()) {
    const level = left / (all.length - at);
    left -= Math.min(level, entries.bytes);
    entries.trim(level);
  }
}

export interface SnapshotTaker {
  /** Whether it is writing a snapshot, or is about to. */
  readonly isBusy: boolean;
  /** Called when the running snapshot has ended. */
  retry(): void;
}

/**
 * The groups of a node begin their snapshots one after another. Each snapshot takes a thread with a
 * heap of its own, and a core from the writers.
 */
class SnapshotTurns {
  #last: SnapshotTaker | null = null;
  readonly #waiting = new Set<SnapshotTaker>();

  /**
   * False while another group takes a snapshot; `retry` is then called, unless that snapshot fails.
   */
  isFreeFor(taker: SnapshotTaker): boolean {
    if (this.#last?.isBusy !== true) return true;
    this.#waiting.add(taker);
    return false;
  }

  began(taker: SnapshotTaker): void {
    this.#last = taker;
  }

  ended(): void {
    this.#last = null;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const taker of waiting) taker.retry();
  }

  leave(taker: SnapshotTaker): void {
    this.#waiting.delete(taker);
  }
}

interface GroupBuffersDeps {
  readonly group: number;
  readonly driver: NodeDriver;
  readonly state: ReplicaState;
  readonly changes: GroupChanges;
  readonly isTakingSnapshot: () => boolean;
  readonly metrics: { readonly countFailure: (error: unknown) => void };
}

/** A key above every stored key. Compacting it flushes the memtable and merges no table. */
const noKey = Uint8Array.of(0xff, 0xff);

/** The buffers of one replica, as the memory of its node sees them. */
export function groupBuffers(
  deps: GroupBuffersDeps,
  { ring, cache }: Pick<GroupBuffers, 'ring' | 'cache'>,
): GroupBuffers {
  const { group, driver, state, metrics } = deps;
  return {
    ring: {
      get bytes() {
        return ring.bytes;
      },
      resize: (bytesMax) => {
        ring.resize(bytesMax);
        state.client.ringResized(bytesMax);
      },
    },
    cache,
    entries: () => {
      const replica = driver.runningReplica(group);
      if (replica === undefined) return undefined;
      const trim = (bytesMax: number) => replica.trim(state.client.appliedIndex, bytesMax);
      return { bytes: replica.memoryBytes, trim };
    },
    dropSettled: (batchBytes) => dropSettled(deps, batchBytes),
    // A failure of LevelDB also fails its next write, which restores the state.
    flush: () => state.store.compact(noKey, noKey).catch(metrics.countFailure),
  };
}

/**
 * Runs at each apply, because an entry that outlives two scavenges stays until a full collection.
 * A journal that is short and wholly in memory is kept: the log's space is freed by rewriting it
 * from there, where a longer one needs a snapshot.
 */
function dropSettled(deps: GroupBuffersDeps, batchBytes: number): void {
  const replica = deps.driver.runningReplica(deps.group);
  // A snapshot ends by looking up its last entry, which would take a search of the log on disk.
  if (replica === undefined || deps.isTakingSnapshot()) return;
  const bytesMax = limits.settledEntriesBytes + batchBytes;
  if (replica.memoryBytes <= bytesMax) return;
  const { journalBase, firstIndex, memoryBytes } = replica;
  const keepsJournal = firstIndex <= journalBase + 1 && memoryBytes <= limits.linkingRebaseBytes;
  const index = Math.min(
    keepsJournal ? journalBase : Infinity,
    deps.state.client.appliedIndex,
    deps.changes.wantedAfter,
    storedByAll(replica, deps.driver),
  );
  replica.trim(index, bytesMax);
}

/**
 * The index up to which no member needs entries. Only a leader knows it. A follower that hears all
 * members expects none to lag; if it comes to lead one that does, it reads the log on disk.
 */
function storedByAll(replica: PaxosGroup, driver: NodeDriver): number {
  const { leader, membership } = replica;
  const nodes = membership.members.map((member) => member.node);
  if (leader === null || nodes.length === 0) return 0;
  if (leader === driver.self.node) return Math.min(...nodes.map((one) => replica.storedBy(one)));
  return nodes.every((one) => driver.hears(one)) ? Infinity : 0;
}
