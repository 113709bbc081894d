/**
 * A leader's members whose entries have left its memory. It reads their entries from the node's log
 * on disk, holds that log until they have caught up, and reports those that do not.
 *
 * The hold adds twice the size of the state to the log's history. If clients log more than that
 * during one copy of the state, they write faster than the link carries, and no hold would help.
 */

import { EntryBlock, type PaxosGroup } from '../../../protocols/consensus/index.js';
import { isThemisError, messageOf } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { pause, type TimerHandle } from '../../../runtime/io/index.js';
import type { Backend, EntriesQuery, StoredEntries } from '../../../store/core/index.js';
import { groupName } from '../../../store/health/index.js';
import { CopyProgress } from './copy-progress.js';
import type { ReplicaNode } from './replica-node.js';

/** `leftBytes`: the node's log after these entries. */
type ReadEntries = StoredEntries & { readonly leftBytes: number };

export interface LogOnDisk {
  read(query: Pick<EntriesQuery, 'after' | 'last' | 'position'>): Promise<ReadEntries>;
  /** Replaces this group's part of the hold. */
  hold(bytes: number): void;
}

export interface LaggingMembersDeps {
  readonly backend: Pick<Backend, 'clock' | 'timers' | 'events'>;
  readonly group: number;
  readonly logOnDisk: LogOnDisk;
  readonly snapshotLogBytes: number;
}

interface LaggingHost {
  readonly node: () => ReplicaNode;
  readonly stateBytes: () => number;
  /** Starts a copy that covers the entry `first`, unless one is under way. */
  readonly sendSnapshot: (to: number, first: number) => void;
}

interface LaggingMember {
  /** The entry that was last asked for. */
  first: number;
  /** Where the last read has ended. */
  next: { readonly first: number; readonly position: number } | null;
  /** Copies that were begun for it. */
  attempts: number;
  /** Of its lag in entries; null unless it is reachable and fed from the log. */
  progress: CopyProgress | null;
  heardMs: number;
  /** Its last durable entry, and since when it has been reachable without storing more. */
  stored: { readonly index: number; readonly sinceMs: number };
  isOutrun: boolean;
}

/** Invariant: the log is held, and the timer runs, exactly while there is a lagging member. */
export class LaggingMembers {
  readonly #deps: LaggingMembersDeps;
  readonly #host: LaggingHost;
  readonly #members = new Map<number, LaggingMember>();
  #checks: TimerHandle | null = null;

  constructor(deps: LaggingMembersDeps, host: LaggingHost) {
    this.#deps = deps;
    this.#host = host;
  }

  get findings(): string[] {
    return [...this.#members].flatMap(([node, { isOutrun }]) => {
      return isOutrun ? this.#outrunText(node) : [];
    });
  }

  /** See GroupListener.readEntries. */
  async read(to: number, first: number): Promise<EntryBlock | null> {
    const member = this.#track(to);
    const { next } = member;
    member.first = first;
    const read = await this.#readFrom(first, next?.first === first ? next.position : null);
    if (read === null) return null;
    if (next === null && member.attempts === 0 && this.#isCopyCheaper(read)) return null;
    member.next = { first: read.block.lastIndex + 1, position: read.position };
    return read.block;
  }

  /** Holds the log for a new copy, and returns the number of this attempt. */
  copyBegins(to: number): number {
    const member = this.#track(to);
    const attempt = ++member.attempts;
    const { group: shard, backend } = this.#deps;
    const message = `Node ${to} gets a copy of ${groupName(shard)}, in attempt ${attempt}.`;
    const level = attempt === 1 ? 'info' : 'warn';
    backend.events.record(level, 'copy started', message, { node: to, shard, attempt });
    if (attempt > limits.copyAttemptsUsual) this.#noteOutrun(to, member);
    return attempt;
  }

  close(): void {
    this.#members.clear();
    this.#release();
  }

  get #replica(): PaxosGroup | undefined {
    const node = this.#host.node();
    return node.isRunning ? node.replica(this.#deps.group) : undefined;
  }

  /** Null if the log no longer has the entry. Other failures are retried: a copy costs far more. */
  async #readFrom(first: number, position: number | null): Promise<ReadEntries | null> {
    const { logOnDisk, backend, group: shard } = this.#deps;
    for (let tries = 1; ; tries++) {
      const last = this.#replica?.nameAt(this.#replica.firstIndex - 1) ?? null;
      if (last === null) return null;
      try {
        const read = await logOnDisk.read({ after: first - 1, last, position });
        return { ...read, block: new EntryBlock(read.block) };
      } catch (error) {
        if (isThemisError(error, 'THEMIS_REVISION_COMPACTED') || !this.#replica) return null;
        const message = `The log of ${groupName(shard)} cannot be read: ${messageOf(error)}`;
        backend.events.record('warn', 'log unreadable', message, { shard });
        if (tries === limits.storedReadTriesMax) return null;
        await pause(backend.timers, limits.acceptRetryMs);
      }
    }
  }

  /** Both estimates of the missing bytes may be far too high, so the lower one counts. */
  #isCopyCheaper({ block, leftBytes }: ReadEntries): boolean {
    const entries = (this.#replica?.commitIndex ?? 0) - block.firstIndex;
    const bytes = Math.min(leftBytes, (entries * block.bytes) / block.count);
    return bytes > Math.max(this.#host.stateBytes(), this.#deps.snapshotLogBytes);
  }

  #track(node: number): LaggingMember {
    const known = this.#members.get(node);
    if (known !== undefined) return known;
    const { backend, logOnDisk } = this.#deps;
    const heardMs = backend.clock.monotonicMs();
    const stored = { index: 0, sinceMs: heardMs };
    const unknown = { first: 0, next: null, progress: null };
    const member = { ...unknown, attempts: 0, heardMs, stored, isOutrun: false };
    this.#members.set(node, member);
    logOnDisk.hold(limits.heldLogPerStateByte * this.#host.stateBytes());
    this.#checks ??= backend.timers.every(limits.copyCheckMs, () => {
      for (const [one, lagging] of this.#members) {
        if (!this.#check(one, lagging)) this.#members.delete(one);
      }
      if (this.#members.size === 0) this.#release();
    });
    return member;
  }

  /** Returns whether the member still needs the hold. */
  #check(node: number, member: LaggingMember): boolean {
    const replica = this.#replica;
    const source = replica?.sourceFor(node) ?? null;
    if (replica === undefined || source === null) return false;
    const index = replica.storedBy(node);
    if (source === 'memory' && index >= replica.firstIndex - 1) return false;
    const nowMs = this.#deps.backend.clock.monotonicMs();
    const isHeard = this.#host.node().hears(node);
    const isFed = isHeard && source !== 'snapshot';
    if (isHeard) member.heardMs = nowMs;
    if (!isFed || index !== member.stored.index) member.stored = { index, sinceMs: nowMs };
    // The member may refuse these entries for good, as after an unsafe recovery.
    const isStuck = source === 'disk' && nowMs - member.stored.sinceMs >= limits.copyStalledMs;
    if (isHeard && (source === 'snapshot' || isStuck)) this.#host.sendSnapshot(node, member.first);
    if (!isFed || index === 0) member.progress = null;
    else {
      member.progress ??= new CopyProgress(this.#deps.backend.clock);
      member.progress.note(replica.commitIndex - index);
      const isLosing = member.progress.stalledSeconds * 1_000 >= limits.copyStalledMs;
      if (isLosing && !isStuck) this.#noteOutrun(node, member);
    }
    return nowMs - member.heardMs < limits.copyKeptMs;
  }

  #noteOutrun(node: number, member: LaggingMember): void {
    if (member.isOutrun) return;
    member.isOutrun = true;
    const { backend, group: shard } = this.#deps;
    backend.events.record('warn', 'catch-up outrun', this.#outrunText(node), { node, shard });
  }

  #outrunText(node: number): string {
    return (
      `Node ${node} does not catch up in ${groupName(this.#deps.group)}: clients write faster ` +
      'than it receives, or its copies keep failing. Write less, or check its link and its disk.'
    );
  }

  #release(): void {
    if (this.#checks === null) return;
    this.#checks.cancel();
    this.#checks = null;
    this.#deps.logOnDisk.hold(0);
  }
}
