/**
 * The change feed of a store with one log. While it has followers, each commit looks its keys up in
 * an index of their spans, and wakes only those that it concerns.
 */

import type { ReplicatedLog } from '../../../protocols/consensus/index.ts';
import { nameOf } from '../../../protocols/transaction/index.ts';
import { assert, closingError, type KeyRange, MiB, unpooled } from '../../../runtime/base/index.ts';
import type { TimerHandle, Timers } from '../../../runtime/io/index.ts';
import type { VersionedReader } from '../../../storage/state/index.ts';
import { RingReader } from '../../../storage/wal/index.ts';
import {
  type ChangeFeed,
  type ChangeFollower,
  type ChangePage,
  ChangePageBuilder,
  changesIn,
  type FeedPosition,
  type FollowedPage,
  isOfTerritory,
  type SpanEdit,
  SpanIndex,
} from '../../watch/index.ts';
import type { StateClient } from '../apply/state-client.ts';
import { TailPages } from './tail-pages.ts';

/** Reads the commands from a position up to a committed version. */
export type ReadChanges = (
  place: FeedPosition,
  range: KeyRange,
  upTo: number,
) => Promise<ChangePage>;

interface LogFollower {
  readonly spans: SpanIndex<null>;
  /** By span number, a function that removes the span from both indexes. */
  readonly removals: Map<number, () => void>;
  /** The end of its last page; null before the first. */
  after: number | null;
}

/**
 * Waiting followers are woken this long after unrelated commits, so that their position stays
 * within the retained log.
 */
const progressMs = 1_000;

/**
 * Invariants: `committed` sees every record once, in order; a follower has one call of `next` at a
 * time.
 */
export class StoreChanges implements ChangeFeed {
  readonly #log: ReplicatedLog;
  readonly #reader: VersionedReader;
  readonly #state: StateClient;
  readonly #timers: Timers;
  readonly #readChanges: ReadChanges;
  readonly #ring: RingReader;
  readonly #index = new SpanIndex<LogFollower>();
  readonly #waiting = new Map<LogFollower, () => void>();
  #followers = 0;
  /** The end of the committed records in the ring. */
  #position = 0;
  /**
   * Created for the first follower. Dropped after `recentBytesMax` of commits without a follower.
   */
  #recent: RecentCommands | null = null;
  #unfollowedBytes = 0;
  #tail: TailPages | null = null;
  #progress: TimerHandle | null = null;
  #isClosed = false;

  constructor(
    log: ReplicatedLog,
    reader: VersionedReader,
    state: StateClient,
    timers: Timers,
    readChanges: ReadChanges,
  ) {
    this.#log = log;
    this.#reader = reader;
    this.#state = state;
    this.#timers = timers;
    this.#readChanges = readChanges;
    this.#ring = new RingReader(log.memory);
  }

  get version(): number {
    return this.#log.committedIndex;
  }

  async read(place: FeedPosition, range: KeyRange): Promise<ChangePage> {
    const recent = this.#recent;
    if (recent === null || place.after < recent.after) {
      return this.#readChanges(place, range, this.version);
    }
    const page = new ChangePageBuilder(range, place.after);
    recent.fill(page);
    return page.build(null);
  }

  async consume(place: FeedPosition, range: KeyRange, spent: ChangePage): Promise<ChangePage> {
    this.#tail ??= new TailPages(this.#ring.memory, range, this.version);
    return this.#tail.take(place.after, spent) ?? this.read(place, range);
  }

  async areGone(keys: readonly Uint8Array[]): Promise<boolean[]> {
    const [state, reader] = [this.#state, this.#reader];
    await state.whenApplied(this.version);
    return (await reader.newestVersions(keys)).map((version) => version === 0);
  }

  follow(): ChangeFollower {
    const follower: LogFollower = { spans: new SpanIndex(), removals: new Map(), after: null };
    const recent = this.#recent ?? new RecentCommands(this.version);
    this.#recent = recent;
    this.#unfollowedBytes = 0;
    this.#followers++;
    let isOpen = true;
    return {
      next: async (edit, admits = () => true) => {
        if (this.#isClosed || !isOpen) throw closingError();
        this.#edit(follower, edit);
        return this.#next(follower, recent, admits);
      },
      wake: () => this.#wake(follower, this.version),
      close: () => {
        if (!isOpen) return;
        isOpen = false;
        this.#followers--;
        this.#edit(follower, { removed: [...follower.removals.keys()], added: [] });
        this.#wake(follower, this.version);
      },
    };
  }

  /** Must be called before the ring may reuse the records up to `position`. */
  committed(index: number, position: number): void {
    const from = this.#position;
    this.#position = position >>> 0;
    const tail = this.#tail;
    if (tail !== null) {
      this.#ring.visitBetween(from, this.#position, tail.add);
      assert(tail.version === index, 'each version has one record');
      if (tail.isAbandoned) this.#tail = null;
    }
    if (this.#recent === null) return;
    const commands = this.#ring.payloadsBetween(from, this.#position);
    const firstVersion = index - commands.length + 1;
    const bytes = this.#recent.add(firstVersion, commands);
    if (this.#followers === 0) this.#unfollowedBytes += bytes;
    if (this.#unfollowedBytes > recentBytesMax) this.#recent = null;
    for (let at = 0; at < commands.length && this.#waiting.size > 0; at++) {
      this.#notify(firstVersion + at, commands[at] as Uint8Array);
    }
    if (this.#waiting.size > 0) this.#reportProgress();
  }

  /** Answers all waiting followers with the newest version. */
  wakeAll(): void {
    this.#progress?.cancel();
    this.#progress = null;
    for (const follower of this.#waiting.keys()) this.#wake(follower, this.version);
  }

  close(): void {
    this.#isClosed = true;
    this.wakeAll();
  }

  #reportProgress(): void {
    this.#progress ??= this.#timers.after(progressMs, () => this.wakeAll());
  }

  #notify(version: number, command: Uint8Array): void {
    const wake = (follower: LogFollower): void => this.#wake(follower, version - 1);
    if (isOfTerritory(command)) for (const follower of this.#waiting.keys()) wake(follower);
    else for (const { key } of changesIn(command)) this.#index.find(nameOf(key), wake);
  }

  /** Resumes a waiting follower. No command up to `quietUpTo` touches its spans. */
  #wake(follower: LogFollower, quietUpTo: number): void {
    const resume = this.#waiting.get(follower);
    if (resume === undefined) return;
    this.#waiting.delete(follower);
    follower.after = quietUpTo;
    resume();
  }

  #edit(follower: LogFollower, { removed, added }: SpanEdit): void {
    const { spans, removals } = follower;
    for (const number of [...removed, ...added.map(({ number }) => number)]) {
      removals.get(number)?.();
      removals.delete(number);
    }
    for (const { number, span } of added) {
      if (removals.has(number)) continue;
      const [own, shared] = [spans.add(span, null), this.#index.add(span, follower)];
      removals.set(number, () => {
        own();
        shared();
      });
    }
  }

  async #next(
    follower: LogFollower,
    recent: RecentCommands,
    admits: (page: ChangePage) => boolean,
  ): Promise<FollowedPage> {
    assert(!this.#waiting.has(follower), 'a follower has one call at a time');
    const pageAfter = (after: number): ChangePage => {
      const page = new ChangePageBuilder((name) => follower.spans.has(name), after);
      recent.fill(page);
      follower.after = page.upTo;
      return page.build(null);
    };
    const { after } = follower;
    const skipped = () => ({ after: this.version, page: pageAfter(this.version) });
    if (after === null || after < recent.after) return skipped();
    let page = pageAfter(after);
    if (page.commands.length === 0) {
      if (page.upTo > after) this.#reportProgress();
      await new Promise<void>((resolve) => this.#waiting.set(follower, resolve));
      const quietUpTo = follower.after ?? after;
      if (quietUpTo < recent.after) return skipped();
      page = pageAfter(quietUpTo);
    }
    return admits(page) ? { after, page } : skipped();
  }
}

interface CommandSeries {
  readonly firstVersion: number;
  readonly commands: readonly Uint8Array[];
  readonly bytes: number;
}

/** Maximum bytes cached, unless the newest commit alone is larger. */
const recentBytesMax = 4 * MiB;
/** Heap bytes of the view of one command. */
const viewBytes = 96;
/** Bytes of a run's objects, and of the bookkeeping of its memory. */
const runBytes = 320;

/**
 * Copies of the newest committed commands, so that a watch that keeps up reads no file.
 *
 * Invariant: the cached commands have consecutive versions, from `after` + 1 on.
 */
class RecentCommands {
  #runs: CommandSeries[] = [];
  #bytes = 0;
  /** All commands after this version are cached. */
  after: number;

  constructor(after: number) {
    this.after = after;
  }

  /** Copies the next commands into one piece of memory; returns the bytes that they take. */
  add(firstVersion: number, views: readonly Uint8Array[]): number {
    const last = this.#runs.at(-1);
    const isNext = last === undefined || firstVersion === last.firstVersion + last.commands.length;
    assert(isNext, 'cached commands have consecutive versions');
    const memory = unpooled(views);
    let at = 0;
    const commands = views.map(({ length }) => {
      at += length;
      return memory.subarray(at - length, at);
    });
    const bytes = runBytes + memory.length + commands.length * viewBytes;
    this.#runs.push({ firstVersion, commands, bytes });
    this.#bytes += bytes;
    if (this.#bytes > recentBytesMax) this.#trim();
    return bytes;
  }

  /** Adds the commands after the end of the page, until it is full. */
  fill(page: ChangePageBuilder): void {
    const from = this.#runs.findLastIndex(({ firstVersion }) => firstVersion <= page.upTo + 1);
    for (const { firstVersion, commands } of this.#runs.slice(Math.max(0, from))) {
      for (let at = page.upTo + 1 - firstVersion; at < commands.length; at++) {
        if (page.isFull) return;
        page.add(firstVersion + at, commands[at] as Uint8Array);
      }
    }
  }

  /** Frees a quarter at a time, so that the list is copied rarely. */
  #trim(): void {
    let dropped = 0;
    for (const { firstVersion, commands, bytes } of this.#runs.slice(0, -1)) {
      if (this.#bytes <= 0.75 * recentBytesMax) break;
      this.#bytes -= bytes;
      this.after = firstVersion + commands.length - 1;
      dropped++;
    }
    this.#runs = this.#runs.slice(dropped);
  }
}
