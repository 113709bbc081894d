/**
 * The memory that the groups of a node share, so that an idle group has next to none and a busy one
 * may have all. It is divided again after a number of applied bytes or missed reads, never by time.
 *
 *   rings, caches   by recent use (memory-shares.ts)
 *   entries         the groups that keep most discard their oldest
 *   memtables       the largest is written to a table
 */
import { limits, type MemoryPlan } from '../../../runtime/config/index.js';
import { MemoryShares, type Share, type SharedBuffer } from './memory-shares.js';
import { SnapshotTurns } from './snapshot-turns.js';

/** The entries of a group in memory. Those that its state lacks are never discarded. */
export interface KeptEntries {
  readonly bytes: number;
  /** Whether it follows a leader and hears all members: they lag little, if at all. */
  readonly isSpare: boolean;
  /** Discards the oldest ones, down to `bytesMax`. */
  trim(bytesMax: number): void;
  /** The same, as far as this replica leads and every member has them. */
  trimSettled(bytesMax: number): void;
}

export interface GroupBuffers {
  readonly ring: SharedBuffer;
  readonly cache: SharedBuffer;
  /** Undefined once the node has stopped. */
  entries(): KeptEntries | undefined;
  /** Writes the memtable to a table; never rejects. */
  flush(): Promise<void>;
}

/** A group reports its use here. */
export interface GroupMemory {
  applied(bytes: number): void;
  hit(): void;
  /** May empty any cache of the node. */
  missed(): void;
  leave(): void;
}

interface JoinedGroup {
  readonly buffers: GroupBuffers;
  /** An upper bound: LevelDB does not report when it writes a full memtable by itself. */
  memtableBytes: number;
}

/** Divisions while the rings are filled once. */
const divisionsPerFill = 8;
/** The part of the entries' memory that followers use for the case that they must lead. */
const sparePart = 1 / 4;

export class NodeMemory {
  readonly #plan: MemoryPlan;
  readonly #rings: MemoryShares;
  readonly #caches: MemoryShares;
  readonly #members = new Set<JoinedGroup>();
  readonly #divisionBytes: number;
  #appliedBytes = 0;
  #misses = 0;
  #isFlushing = false;
  readonly snapshotTurns = new SnapshotTurns();

  constructor(plan: MemoryPlan) {
    this.#plan = plan;
    this.#rings = new MemoryShares(plan.ringsBytes);
    this.#caches = new MemoryShares(plan.cacheBytes);
    this.#divisionBytes = Math.min(plan.ringsBytes / divisionsPerFill, plan.settledBytes);
  }

  join(buffers: GroupBuffers): GroupMemory {
    const member = { buffers, memtableBytes: 0 };
    const ring = this.#rings.add(buffers.ring);
    const cache = this.#caches.add(buffers.cache);
    this.#members.add(member);
    return {
      applied: (bytes) => this.#applied(member, ring, bytes),
      hit: () => {
        cache.use++;
      },
      missed: () => {
        cache.use++;
        if (++this.#misses % limits.cacheMissesPerDivision === 0) this.#caches.divide();
      },
      leave: () => {
        this.#members.delete(member);
        this.#rings.delete(buffers.ring);
        this.#caches.delete(buffers.cache);
      },
    };
  }

  #applied(member: JoinedGroup, ring: Share, bytes: number): void {
    ring.use += bytes;
    // A batch goes into one memtable, however long it is.
    const most = Math.max(this.#plan.memtableBytes, bytes);
    member.memtableBytes = Math.min(most, member.memtableBytes + bytes);
    this.#appliedBytes += bytes;
    if (this.#appliedBytes < this.#divisionBytes) return;
    this.#appliedBytes = 0;
    this.#rings.divide();
    this.#trimEntries();
    if (!this.#isFlushing) void this.#flushMemtables();
  }

  #trimEntries(): void {
    const { entriesBytes, settledBytes } = this.#plan;
    const all = [...this.#members].flatMap(({ buffers }) => buffers.entries() ?? []);
    for (const entries of all) entries.trimSettled(settledBytes);
    const spare = all.filter(({ isSpare }) => isSpare);
    trimLargest(spare, entriesBytes * sparePart);
    trimLargest(all, entriesBytes);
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

  /** The largest memtable, if all exceed their memory. */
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

/** Trims all to the highest common level at which they fit. */
function trimLargest(all: KeptEntries[], bytesMax: number): void {
  if (all.reduce((sum, { bytes }) => sum + bytes, 0) <= bytesMax) return;
  let left = bytesMax;
  for (const [at, entries] of all.sort((a, b) => a.bytes - b.bytes).entries()) {
    const level = left / (all.length - at);
    left -= Math.min(level, entries.bytes);
    entries.trim(level);
  }
}
