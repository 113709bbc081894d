/** One watch at one shard: how far its range was read, and the commits that it has yet to take. */

import { type KeySpan, nameOf, spanOf } from '../../protocols/transaction/index.ts';
import { assert, type KeyRange } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Runs } from '../../storage/state/index.ts';
import type { FeedPosition } from './change-feed.ts';
import type { SharedChange } from './shared-changes.ts';
import { bytesAlone, type WatchMemory } from './watch-memory.ts';

export interface ShardCommit {
  readonly version: number;
  readonly changes: SharedChange[];
}

/**
 * Invariants: `takenUpTo` never falls, and `after` only in `shorten`. The buffered commits are in
 * log order, and each is taken once.
 */
export class Subscription {
  /** The watched range, with its exclusive bounds included; `add` filters those out. */
  readonly span: KeySpan;
  /** Called when a commit or a failure arrives while the watch waits. */
  readonly wake: () => void;
  /** Set by the reader: makes it drop the subscription. */
  drop: () => void = () => undefined;
  /** Set by the reader while the watch waits. */
  isAwaited = false;
  /** The runs of the log that the versions refer to. */
  runs: Runs;
  readonly #memory: WatchMemory;
  readonly #excluded: readonly string[];
  #place: FeedPosition;
  /** The end of the log, while the subscription gets every page that is read there. */
  #head: { readonly version: number } | null = null;
  /** Undefined for the `#taken` first ones. */
  #commits: (ShardCommit | undefined)[] = [];
  /** A position in the log before the buffered commits, if one is known. */
  #rereadAt: number | null = null;
  #taken = 0;
  #bytes = 0;
  /** Thrown after the buffered commits. */
  failure: { readonly error: unknown } | null = null;

  constructor(
    range: KeyRange,
    { after, runs }: { after: number; runs: Runs },
    memory: WatchMemory,
    wake: () => void,
  ) {
    this.runs = runs;
    this.span = spanOf(range);
    this.wake = wake;
    this.#memory = memory;
    this.#place = { after, position: null };
    const open = [range.gte === undefined && range.gt, range.lte === undefined && range.lt];
    this.#excluded = open.flatMap((key) => (key ? [nameOf(key)] : []));
  }

  /** Continues in a log with these runs. False if that log lacks a commit that was read. */
  adopt(runs: Runs): boolean {
    const { after } = this;
    if (runs !== this.runs && !runs.has(this.runs.idAt(after), after)) return false;
    this.runs = runs;
    return true;
  }

  get isLive(): boolean {
    return this.#head !== null;
  }

  get isFull(): boolean {
    return this.#bytes >= limits.watchBufferBytesMax;
  }

  /** The commit that `take` would return. */
  get next(): ShardCommit | undefined {
    return this.#commits[this.#taken];
  }

  /** All changes up to this version are buffered or taken. */
  get after(): number {
    return Math.max(this.#place.after, this.#head?.version ?? 0);
  }

  get place(): FeedPosition {
    return this.#place;
  }

  /** All changes up to this version are taken. */
  get takenUpTo(): number {
    const { next } = this;
    return next === undefined ? this.after : next.version - 1;
  }

  /** Makes the subscription live: `after` rises with the head, at no cost for each page. */
  join(head: { readonly version: number }): void {
    assert(this.#head === null, 'a subscription is live at one reader');
    this.#head = head;
  }

  leave(): void {
    this.advance({ after: this.after, position: null });
    this.#head = null;
  }

  advance(place: FeedPosition): void {
    const { after } = this.#place;
    if (place.after > after || (place.after === after && place.position !== null)) {
      this.#place = place;
    }
  }

  /** Buffers a change whose key is in the span; false for one that is excluded or not new. */
  add(version: number, name: string, change: SharedChange): boolean {
    if (version <= this.after || this.#excluded.includes(name)) return false;
    const last = this.#commits.at(-1);
    if (last === undefined) this.#rereadAt = this.isLive ? null : this.#place.position;
    if (last?.version === version) last.changes.push(change);
    else this.#commits.push({ version, changes: [change] });
    this.#bytes += bytesAlone(change);
    this.#memory.hold(this, change);
    return true;
  }

  take(): ShardCommit | undefined {
    const commit = this.next;
    if (commit === undefined) return undefined;
    this.#commits[this.#taken++] = undefined;
    this.#release(commit);
    return commit;
  }

  /**
   * Discards the newest commits beyond `bytesMax`, and goes back to the place before them. A
   * waiting watch keeps its next commit, so that it always advances.
   */
  shorten(bytesMax: number): void {
    const keptMin = this.isAwaited ? 1 : 0;
    while (this.#bytes > bytesMax && this.#commits.length - this.#taken > keptMin) {
      this.drop();
      const commit = this.#commits.pop() as ShardCommit;
      this.#place = { after: commit.version - 1, position: this.#rereadAt };
      this.#release(commit);
    }
  }

  /** Frees the buffer of a watch that has ended. `takenUpTo` stays. */
  close(): void {
    this.isAwaited = false;
    this.shorten(0);
  }

  #release({ changes }: ShardCommit): void {
    for (const change of changes) this.#bytes -= bytesAlone(change);
    this.#memory.release(this, changes);
    if (this.next !== undefined) return;
    this.#commits = [];
    this.#taken = 0;
  }
}
