/**
 * A leader's members whose entries have left its memory. It reads their entries from the node's log
 * on disk, holds that log until they have caught up, and reports those that do not.
 *
 * The log retains extra history of twice the size of the state. If clients log more than that
 * during one copy of the state, they write faster than the link carries, and no history would help.
 */

import { EntryBlock, type EntryName, type PaxosGroup } from '../../../protocols/consensus/index.ts';
import { isThemisError, messageOf, probe } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { pause, type TimerHandle } from '../../../runtime/io/index.ts';
import type { CopyReport } from '../../../store/contract/index.ts';
import type { Backend, EntriesQuery, StoredEntries } from '../../../store/core/index.ts';
import { groupName } from '../../../store/health/index.ts';
import { CopyProgress } from './copy-progress.ts';
import type { NodeDriver } from './node-driver.ts';

/** `leftBytes`: the node's log after these entries. */
type ReadEntries = StoredEntries & { readonly leftBytes: number };

export interface LogOnDisk {
  read(query: Pick<EntriesQuery, 'after' | 'last' | 'position'>): Promise<ReadEntries>;
  /** Replaces this group's part of the retained history. */
  retain(bytes: number): void;
}

export interface LaggingMembersDeps {
  readonly backend: Pick<Backend, 'clock' | 'timers' | 'events'>;
  readonly group: number;
  readonly logOnDisk: LogOnDisk;
  readonly snapshotLogBytes: number;
  readonly driver: () => NodeDriver;
  readonly stateBytes: () => number;
  /** False while the state has doubts. The member may then have the only copy of those keys. */
  readonly canCopy: () => boolean;
  readonly isSending: (to: number) => boolean;
  /** The member needs its copy no more. */
  readonly released: (to: number) => void;
}

interface LaggingMember {
  /** Where the last read has ended. */
  next: { readonly first: number; readonly position: number } | null;
  /** Copies that were begun for it. */
  attempts: number;
  /** Null while it is unreachable, and before it has answered. */
  progress: CopyProgress | null;
  heardMs: number;
  finding: string | null;
}

/** Invariant: the log is retained, and the timer runs, exactly while there is a lagging member. */
export class LaggingMembers {
  readonly #deps: LaggingMembersDeps;
  readonly #members = new Map<number, LaggingMember>();
  #checks: TimerHandle | null = null;

  constructor(deps: LaggingMembersDeps) {
    this.#deps = deps;
  }

  /** A member that does not answer has a finding of its own. */
  get findings(): string[] {
    const heard = [...this.#members].filter(([node]) => this.#deps.driver().hears(node));
    return heard.flatMap(([, { finding }]) => finding ?? []);
  }

  get reports(): CopyReport[] {
    return [...this.#members].flatMap(([node, { attempts: attempt, progress }]) => {
      return progress ? { shard: this.#deps.group, node, attempt, ...progress.report } : [];
    });
  }

  /** See GroupListener.readEntries. */
  async read(to: number, first: number): Promise<EntryBlock | null> {
    const member = this.track(to);
    const { next } = member;
    const read = await this.readFrom(first, next?.first === first ? next.position : null);
    if (read === null) return null;
    if (next === null && member.attempts === 0 && this.#isCopyCheaper(read)) return null;
    probe('entries read from disk');
    member.next = { first: read.block.lastIndex + 1, position: read.position };
    return read.block;
  }

  /** Null unless the log continues after this entry. */
  async nameAt(index: number): Promise<EntryName | null> {
    const replica = this.#replica;
    if (index >= (replica?.firstIndex ?? 0) - 1) return replica?.nameAt(index) ?? null;
    return (await this.readFrom(index + 1, null))?.block.previous ?? null;
  }

  copyBegins(to: number): void {
    const member = this.track(to);
    const attempt = ++member.attempts;
    const { group: shard, backend } = this.#deps;
    const message = `Node ${to} gets a copy of ${groupName(shard)}, in attempt ${attempt}.`;
    backend.events.record('info', 'copy started', message, { node: to, shard, attempt });
    member.progress = null;
    if (attempt > limits.copyAttemptsUsual) this.#noteOutrun(to, member);
  }

  /** The member has installed a copy that it asked for, which was no failed attempt to catch up. */
  rebuilt(to: number): void {
    const member = this.#members.get(to);
    if (member !== undefined) Object.assign(member, { attempts: 0, finding: null });
  }

  /** `sentBytes` is 0 while the member's position is unknown. */
  copied(to: number, sentBytes: number, totalBytes: number): void {
    const member = this.track(to);
    member.attempts ||= 1;
    const { clock } = this.#deps.backend;
    if (member.progress?.unit !== 'bytes') member.progress = new CopyProgress('bytes', clock);
    member.progress.note(sentBytes, totalBytes);
  }

  /** Retains the log for a member until it has caught up. */
  track(node: number): LaggingMember {
    const known = this.#members.get(node);
    if (known !== undefined) return known;
    const { backend, logOnDisk } = this.#deps;
    const heardMs = backend.clock.monotonicMs();
    const member = { next: null, attempts: 0, progress: null, heardMs, finding: null };
    this.#members.set(node, member);
    logOnDisk.retain(limits.retainedLogPerStateByte * this.#deps.stateBytes());
    this.#checks ??= backend.timers.every(limits.copyCheckMs, () => {
      for (const [one, lagging] of this.#members) {
        if (this.#check(one, lagging)) continue;
        this.#members.delete(one);
        this.#deps.released(one);
      }
      if (this.#members.size === 0) this.close();
    });
    return member;
  }

  close(): void {
    if (this.#checks === null) return;
    this.#checks.cancel();
    this.#checks = null;
    this.#deps.logOnDisk.retain(0);
  }

  get #replica(): PaxosGroup | undefined {
    return this.#deps.driver().runningReplica(this.#deps.group);
  }

  /** Null if the log no longer has the entry. Other failures are retried: a copy costs far more. */
  async readFrom(first: number, position: number | null): Promise<ReadEntries | null> {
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
    if (!this.#deps.canCopy()) return false;
    const entries = (this.#replica?.commitIndex ?? 0) - block.firstIndex;
    const bytes = Math.min(leftBytes, (entries * block.bytes) / block.count);
    const shortBytes = Math.min(limits.windowBytesMax, this.#deps.snapshotLogBytes);
    return bytes > Math.max(this.#deps.stateBytes(), shortBytes);
  }

  /** Returns whether the member still needs the retained log and its copy. */
  #check(node: number, member: LaggingMember): boolean {
    const [replica, { clock }] = [this.#replica, this.#deps.backend];
    const source = this.#deps.isSending(node) ? 'snapshot' : (replica?.sourceFor(node) ?? null);
    if (replica === undefined || source === null) return false;
    const stored = replica.storedBy(node);
    if (source === 'memory' && stored >= replica.firstIndex - 1) return false;
    if (!this.#deps.driver().hears(node)) {
      member.progress = null;
      // A copy keeps the tables that compactions have replaced.
      const hasSpace = this.#deps.driver().room?.disk.spaceLeft !== 0;
      return hasSpace && clock.monotonicMs() - member.heardMs < limits.copyKeptMs;
    }
    member.heardMs = clock.monotonicMs();
    if (source === 'snapshot') member.progress ??= new CopyProgress('bytes', clock);
    if (source !== 'disk' || member.next === null || stored === 0) return true;
    if (member.progress?.unit !== 'entries') member.progress = new CopyProgress('entries', clock);
    member.progress.note(stored, replica.commitIndex);
    const isLosing = member.progress.report.stalledSeconds >= limits.copyStalledSeconds;
    if (isLosing) this.#noteOutrun(node, member);
    return true;
  }

  #noteOutrun(node: number, member: LaggingMember): void {
    if (member.finding !== null) return;
    const { backend, group: shard } = this.#deps;
    member.finding =
      `Node ${node} does not catch up in ${groupName(shard)}: clients write faster than it ` +
      'receives, or its copies keep failing. Write less, or check its link and its disk.';
    backend.events.record('warn', 'catch-up outrun', member.finding, { node, shard });
  }
}
