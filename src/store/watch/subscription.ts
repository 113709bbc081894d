/** One watch at one shard: how far its range was read, and the commits that it has yet to take. */

import { type KeySpan, nameOf, spanOf } from '../../protocols/transaction/index.js';
import { assert, type KeyRange } from '../../runtime/base/index.js';
import type { BlobReference, Runs } from '../../storage/state/index.js';
import type { FeedPosition } from './change-feed.js';

/** Watches of the same key share the bytes. */
export type RawChange =
  | {
      readonly type: 'put';
      readonly key: Uint8Array;
      /** Undefined for a large value, until FilledStream has read it from `large`. */
      readonly value: Uint8Array | undefined;
      readonly large?: BlobReference;
    }
  | { readonly type: 'del'; readonly key: Uint8Array };

export interface ShardCommit {
  readonly version: number;
  readonly changes: RawChange[];
}

/** The buffer is full at this many bytes; it may exceed them by one page. */
const bufferBytesMax = 1 << 20;
/** Memory of a change beside its key and value. */
const changeBytes = 128;

/**
 * Invariants: `after` never falls; the buffered commits are in log order, and each is taken once.
 */
export class Subscription {
  /** The watched range, with its exclusive bounds included; `add` filters those out. */
  readonly span: KeySpan;
  /** Called when a commit or a failure arrives while the watch waits. */
  readonly wake: () => void;
  /** The runs of the log that the versions refer to. */
  runs: Runs;
  readonly #excluded: readonly string[];
  #place: FeedPosition;
  /** The end of the log, while the subscription gets every page that is read there. */
  #head: { readonly version: number } | null = null;
  #commits: ShardCommit[] = [];
  #taken = 0;
  #bytes = 0;
  /** Thrown after the buffered commits. */
  failure: { readonly error: unknown } | null = null;

  constructor(range: KeyRange, { after, runs }: { after: number; runs: Runs }, wake: () => void) {
    this.runs = runs;
    this.span = spanOf(range);
    this.wake = wake;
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
    return this.#bytes >= bufferBytesMax;
  }

  get hasCommit(): boolean {
    return this.#taken < this.#commits.length;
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
    const next = this.#commits[this.#taken];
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
  add(version: number, name: string, change: RawChange): boolean {
    if (version <= this.after || this.#excluded.includes(name)) return false;
    const last = this.#commits.at(-1);
    if (last?.version === version) last.changes.push(change);
    else this.#commits.push({ version, changes: [change] });
    this.#bytes += changeBytes + name.length;
    if (change.type === 'put') this.#bytes += (change.value ?? change.large?.manifest)?.length ?? 0;
    return true;
  }

  take(): ShardCommit | undefined {
    const commit = this.#commits[this.#taken];
    if (commit === undefined || ++this.#taken < this.#commits.length) return commit;
    this.#commits = [];
    this.#taken = 0;
    this.#bytes = 0;
    return commit;
  }
}
