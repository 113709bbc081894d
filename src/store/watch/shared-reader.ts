/**
 * Reads the log of one shard for all watches of a store, with two cursors:
 *
 *   head       follows the end of the log, and serves the live subscriptions
 *   catch-up   reads older pages, each for all waiting subscriptions that it concerns
 *
 * An index finds the subscriptions of a key, so a change costs only what its own watches cost. A
 * subscription that is full, shortened or idle is dropped with its place, and catches up when it
 * waits again.
 */

import { joined, nameOf, rangeOf } from '../../protocols/transaction/index.ts';
import { assert, ThemisError } from '../../runtime/base/index.ts';
import { type TimerHandle, throughOutages } from '../../runtime/io/index.ts';
import type { Runs } from '../../storage/state/index.ts';
import type { ChangeFeed, ChangeFollower, FollowedPage, SpanEdit } from './change-feed.ts';
import { type ChangePage, commitsOf, type LoggedChange } from './change-page.ts';
import { type SharedChange, SharedChanges } from './shared-changes.ts';
import { SpanIndex } from './span-index.ts';
import type { Subscription } from './subscription.ts';
import type { WatchMemory } from './watch-memory.ts';
import { notInPast } from './watch-position.ts';
import type { WatchedLogs } from './watched-logs.ts';

type PageCommits = readonly { version: number; changes: readonly LoggedChange[] }[];

interface ReaderMember {
  readonly number: number;
  readonly unindex: () => void;
}

export interface SharedReaderDeps {
  readonly logs: WatchedLogs;
  readonly memory: WatchMemory;
  readonly readRuns: () => Promise<Runs>;
  /** Called when the reader has no members left, and closes. */
  readonly ended: () => void;
}

/** A subscription is dropped after one to two such intervals without a wait, in milliseconds. */
const idleMs = 1_000;

/**
 * Invariants: a member is either live or behind; the index has exactly the members' spans; a closed
 * reader has no members.
 */
export class SharedReader {
  readonly #deps: SharedReaderDeps;
  readonly #shard: number;
  readonly #members = new Map<Subscription, ReaderMember>();
  readonly #index = new SpanIndex<Subscription>();
  readonly #changes = new SharedChanges();
  /** Changes of spans that were not yet sent to the follower: new members, and removed numbers. */
  #unsent = new Set<Subscription>();
  #removed: number[] = [];
  /** Members that are not live, in the order in which they are served. */
  readonly #behind = new Set<Subscription>();
  /** Members whose watch is not waiting, each with the value of `#checks` when it stopped. */
  readonly #idle = new Map<Subscription, number>();
  /** Members that every page wakes. */
  readonly #eager = new Set<Subscription>();
  readonly #head = { version: 0 };
  readonly #idleChecks: TimerHandle;
  #checks = 0;
  /** The highest target that the follower was woken for. */
  #target = 0;
  #numbers = 0;
  /** Null while no leader is followed. */
  #runs: Runs | null = null;
  #mapVersion: number;
  #follower: ChangeFollower | null = null;
  #isCatchingUp = false;
  #isOpen = true;

  constructor(deps: SharedReaderDeps, shard: number) {
    this.#deps = deps;
    this.#shard = shard;
    this.#mapVersion = deps.logs.mapVersion;
    this.#idleChecks = deps.logs.timers.every(idleMs, () => this.#dropIdle());
    void this.#follow();
  }

  /**
   * Reads for the subscription until `rest` is called. With a `target`, a committed version,
   * progress of the log wakes the subscription even without a change in its span.
   */
  wait(subscription: Subscription, target: number | null): void {
    if (this.#runs !== null && !subscription.adopt(this.#runs)) {
      this.#fail([subscription], notInPast('The position of the watch'));
      return;
    }
    this.#idle.delete(subscription);
    subscription.isAwaited = true;
    if (target !== null) this.#eager.add(subscription);
    if (target !== null && target > this.#target) {
      this.#target = target;
      this.#follower?.wake();
    }
    if (!this.#members.has(subscription)) {
      const unindex = this.#index.add(subscription.span, subscription);
      this.#members.set(subscription, { number: ++this.#numbers, unindex });
      subscription.drop = () => this.#drop(subscription);
      this.#behind.add(subscription);
      if (this.#unsent.add(subscription).size === 1) this.#follower?.wake();
    }
    if (this.#lags(subscription)) void this.#catchUp();
  }

  rest(subscription: Subscription): void {
    subscription.isAwaited = false;
    this.#eager.delete(subscription);
    if (this.#members.has(subscription)) this.#idle.set(subscription, this.#checks);
  }

  /** Drops the subscription of a watch that has ended. */
  remove(subscription: Subscription): void {
    this.#drop(subscription);
    if (this.#members.size === 0) this.close();
  }

  /** Wakes the remaining members. */
  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#idleChecks.cancel();
    this.#follower?.close();
    this.#deps.ended();
    for (const subscription of [...this.#members.keys()]) {
      this.#drop(subscription);
      subscription.wake();
    }
    assert(this.#members.size + this.#behind.size === 0, 'a closed reader has no members');
  }

  #drop(subscription: Subscription): void {
    const member = this.#members.get(subscription);
    if (member === undefined) return;
    member.unindex();
    subscription.leave();
    if (!this.#unsent.delete(subscription)) this.#removed.push(member.number);
    for (const all of [this.#members, this.#behind, this.#idle, this.#eager]) {
      all.delete(subscription);
    }
  }

  #dropIdle(): void {
    for (const [subscription, since] of this.#idle) {
      if (since < this.#checks) this.#drop(subscription);
    }
    this.#checks++;
    this.#changes.prune();
    if (this.#members.size === 0) this.close();
  }

  #fail(subscriptions: readonly Subscription[], error: unknown): void {
    for (const subscription of subscriptions) {
      subscription.failure = { error };
      subscription.wake();
      this.remove(subscription);
    }
  }

  #retried<T>(work: () => Promise<T>): Promise<T> {
    return throughOutages(this.#deps.logs.timers, () => this.#isOpen, work);
  }

  /** Opens the feed, and ends the watches that have read commits which its log lacks. */
  async #feed(): Promise<ChangeFeed> {
    const feed = await this.#deps.logs.feedOf(this.#shard);
    const runs = await this.#deps.readRuns();
    this.#runs = runs;
    const ahead = [...this.#members.keys()].filter((member) => !member.adopt(runs));
    if (ahead.length > 0) this.#fail(ahead, notInPast('The position of the watch'));
    return feed;
  }

  async #follow(): Promise<void> {
    try {
      while (this.#isOpen) await this.#retried(() => this.#followLeader());
    } catch (error) {
      this.#fail([...this.#members.keys()], error);
      this.close();
    }
  }

  async #followLeader(): Promise<void> {
    this.#checkMap();
    const follower = (await this.#feed()).follow();
    this.#follower = follower;
    try {
      this.#unsent = new Set(this.#members.keys());
      this.#removed = [];
      while (this.#isOpen) {
        this.#checkMap();
        const followed = await follower.next(this.#takeEdit());
        this.#reachedHead(followed, await this.#commitsOf(followed.page));
      }
    } finally {
      this.#follower = null;
      this.#runs = null;
      follower.close();
    }
  }

  /** After a split, watches must look for the new shard. */
  #checkMap(): void {
    if (this.#mapVersion === this.#deps.logs.mapVersion) return;
    this.#mapVersion = this.#deps.logs.mapVersion;
    for (const subscription of this.#members.keys()) subscription.wake();
  }

  #takeEdit(): SpanEdit {
    const added = Array.from(this.#unsent, (subscription) => {
      return { number: this.#members.get(subscription)?.number ?? 0, span: subscription.span };
    });
    this.#unsent.clear();
    return { removed: this.#removed.splice(0), added };
  }

  #reachedHead({ after, page }: FollowedPage, commits: PageCommits): void {
    const head = this.#head;
    if (after !== head.version) {
      for (const subscription of this.#members.keys()) {
        subscription.leave();
        this.#behind.add(subscription);
      }
      head.version = after;
    }
    for (const subscription of this.#behind) {
      if (subscription.after < after || this.#unsent.has(subscription)) continue;
      subscription.join(head);
      this.#behind.delete(subscription);
    }
    const given = this.#distribute(commits, ({ isLive }) => isLive);
    head.version = page.upTo;
    this.#announce(given);
    if (this.#behind.size > 0) void this.#catchUp();
  }

  #lags(subscription: Subscription): boolean {
    return subscription.after < this.#head.version && !this.#idle.has(subscription);
  }

  async #catchUp(): Promise<void> {
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    while (this.#isOpen) {
      // Watches that begin to wait in this tick share the page.
      await undefined;
      const lagging = [...this.#behind].filter((subscription) => this.#lags(subscription));
      const [first] = lagging;
      if (first === undefined) break;
      const cohort = lagging.filter(({ after }) => after >= first.after);
      const { after } = first;
      try {
        await this.#readFor(first, cohort);
      } catch (error) {
        this.#fail(
          cohort.filter((one) => one.after === after && this.#members.has(one)),
          error,
        );
      }
      if (this.#behind.delete(first)) this.#behind.add(first);
    }
    this.#isCatchingUp = false;
  }

  async #readFor({ place }: Subscription, cohort: readonly Subscription[]): Promise<void> {
    const spans = joined(cohort.map(({ span }) => span));
    const hull = rangeOf({ low: spans[0]?.low ?? '', high: spans.at(-1)?.high ?? null });
    const { page, commits } = await this.#retried(async () => {
      const page = await (await this.#feed()).read(place, hull);
      if (page.upTo <= place.after && page.position === null) throw leaderBehind();
      return { page, commits: await this.#commitsOf(page) };
    });
    // A subscription that was shortened may need commits before this page, or in it.
    const isServed = (one: Subscription) => this.#behind.has(one) && one.after >= place.after;
    const served = new Set(cohort.filter(isServed));
    const given = this.#distribute(commits, (subscription) => served.has(subscription));
    const reached = { after: page.upTo, position: page.position };
    for (const subscription of served) if (isServed(subscription)) subscription.advance(reached);
    this.#announce(given);
  }

  /**
   * Decodes a page. If the log does not say whether an expiry took effect, it is reported if the
   * key has no value now.
   */
  async #commitsOf(page: ChangePage): Promise<PageCommits> {
    const commits = [...commitsOf(page)];
    const doubtful = commits.flatMap(({ changes }) => changes.filter(isDoubtful));
    if (doubtful.length === 0) return commits;
    const feed = await this.#deps.logs.feedOf(this.#shard);
    const areGone = await feed.areGone(doubtful.map(({ key }) => key));
    const kept = new Set(doubtful.filter((_, at) => areGone[at] !== true));
    return commits.map(({ version, changes }) => {
      return { version, changes: changes.filter((change) => !kept.has(change)) };
    });
  }

  /** Returns the subscriptions that got a change. */
  #distribute(commits: PageCommits, isServed: (one: Subscription) => boolean): Set<Subscription> {
    const given = new Set<Subscription>();
    for (const { version, changes } of commits) {
      for (const change of changes) {
        const name = nameOf(change.key);
        let copy: SharedChange | null = null;
        this.#index.find(name, (subscription) => {
          if (!isServed(subscription)) return;
          copy ??= this.#changes.copyOf(change, version, name);
          if (subscription.add(version, name, copy)) given.add(subscription);
        });
      }
      this.#deps.memory.trim();
    }
    return given;
  }

  #announce(given: ReadonlySet<Subscription>): void {
    for (const subscription of [...given, ...this.#eager]) {
      if (subscription.isFull) this.#drop(subscription);
      subscription.wake();
    }
  }
}

function leaderBehind(): ThemisError {
  return new ThemisError('THEMIS_NOT_LEADER', 'The replica lacks commits that another one has.');
}

function isDoubtful(change: LoggedChange): boolean {
  return change.kind === 'expire' && !change.isCertain;
}
