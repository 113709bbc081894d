/**
 * A watch: the commits of a store after a version, in log order, each once and complete. Each shard
 * has its own order, and a cross-shard transaction arrives as one commit per shard.
 *
 * It reads one page of the log at a time, on demand. So a slow consumer takes no memory, and an
 * idle watch costs only its object. At the end of the log, `next` waits for the next commit.
 */
import type { AbstractResource } from 'abstract-level';
import { must, ThemisError } from '../base/index.js';
import {
  type ChangeFeed,
  type ChangePage,
  type ChangePlace,
  commitsOf,
  isSplit,
  type LoggedChange,
  positionOf,
  shardSplit,
  type Versions,
} from '../shard/index.js';
import type { KeyRange } from '../state/index.js';

export type Change<K = string, V = string> =
  /** `value` is undefined for a large value: read it with `get` or `getStream`. */
  | { readonly type: 'put'; readonly key: K; readonly value: V | undefined }
  | { readonly type: 'del'; readonly key: K; readonly value?: undefined };

/** Watched changes of one write, batch or transaction. */
export interface Commit<K = string, V = string> {
  /** Index in its shard's log. As `since`, it resumes a watch of one shard after this commit. */
  readonly version: number;
  /** As `since`, it resumes a watch of any store after this commit. */
  readonly position: string;
  readonly changes: readonly Change<K, V>[];
}

/** By the number of the shard. */
export type ShardFeeds = ReadonlyMap<number, ChangeFeed>;

export interface WatchSource<K, V> {
  /** Null once the database is closed. */
  readonly feeds: () => Promise<ShardFeeds | null>;
  readonly range: KeyRange;
  /** The version of each shard to begin after; the newest one for a shard that is missing. */
  readonly since: Versions | Promise<Versions>;
  readonly decodeKey: (key: Buffer) => K;
  readonly decodeValue: (value: Buffer) => V;
  /** Makes the database close the watch with itself, until the returned function is called. */
  readonly attach: (watch: AbstractResource) => () => void;
}

export class Watch<K = string, V = string> implements AsyncIterableIterator<Commit<K, V>> {
  readonly #source: WatchSource<K, V>;
  readonly #commits: AsyncGenerator<Commit<K, V>, undefined, undefined>;
  #isClosed = false;
  #wake: () => void = () => undefined;
  /** Pending calls of `next`; they settle in order. */
  #waiting = 0;
  #last: Promise<unknown> = Promise.resolve();
  #detach: () => void = () => undefined;

  constructor(source: WatchSource<K, V>) {
    this.#source = source;
    this.#commits = this.#read();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** The next commit that has a change of the range; waits for one. Done when the watch is closed. */
  async next(): Promise<IteratorResult<Commit<K, V>, undefined>> {
    if (this.#waiting++ === 0) this.#detach = this.#source.attach(this);
    const next = this.#commits.next();
    this.#last = next.catch(() => undefined); // The caller gets the rejection.
    try {
      return await next;
    } finally {
      if (--this.#waiting === 0) this.#detach();
    }
  }

  /** For loops that end early. */
  async return(): Promise<IteratorResult<Commit<K, V>, undefined>> {
    await this.close();
    return { done: true, value: undefined };
  }

  /** Ends the watch; a pending `next` resolves as done. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#wake();
    await this.#last;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async *#read(): AsyncGenerator<Commit<K, V>, undefined, undefined> {
    const since = await this.#source.since;
    const places = new Map<number, ChangePlace>();
    while (!this.#isClosed) {
      const feeds = await this.#source.feeds();
      if (feeds === null) return;
      const lagging: [shard: number, feed: ChangeFeed][] = [];
      const hasBegun = places.size > 0 || since.size > 0;
      for (const [shard, feed] of feeds) {
        const known = places.get(shard)?.after ?? since.get(shard);
        if (known === undefined && hasBegun && isSplit(shard)) throw shardSplit();
        const after = known ?? feed.version;
        if (after > feed.version) throw notReached(after, feed.version);
        if (!places.has(shard)) places.set(shard, { after, position: null });
        if (after < feed.version) lagging.push([shard, feed]);
      }
      if (lagging.length === 0) await this.#wait(feeds, places);
      for (const [shard, feed] of lagging) yield* this.#commitsOf(shard, feed, places);
    }
  }

  /** Yields the commits of one page. */
  async *#commitsOf(
    shard: number,
    feed: ChangeFeed,
    places: Map<number, ChangePlace>,
  ): AsyncGenerator<Commit<K, V>, undefined, undefined> {
    const { range } = this.#source;
    const page = await this.#page(feed, must(places.get(shard), 'a place'), range);
    if (page === null) return;
    const versions = new Map(Array.from(places, ([other, { after }]) => [other, after]));
    for (const { version, changes: logged } of commitsOf(page, range)) {
      const changes = await this.#decoded(feed, logged);
      if (this.#isClosed) return;
      versions.set(shard, version);
      if (changes.length > 0) yield { version, position: positionOf(versions), changes };
    }
    places.set(shard, { after: page.upTo, position: page.position });
  }

  /** Null if the watch and its store were closed meanwhile. */
  async #page(feed: ChangeFeed, place: ChangePlace, range: KeyRange): Promise<ChangePage | null> {
    try {
      return await feed.read(place, range);
    } catch (error) {
      if (this.#isClosed) return null;
      throw error;
    }
  }

  async #decoded(feed: ChangeFeed, changes: readonly LoggedChange[]): Promise<Change<K, V>[]> {
    const gone = await this.#expired(feed, changes);
    const { decodeKey, decodeValue } = this.#source;
    const decoded: Change<K, V>[] = [];
    for (const change of changes) {
      const key = decodeKey(Buffer.from(change.key));
      if (change.kind === 'put') {
        decoded.push({ type: 'put', key, value: decodeValue(Buffer.from(change.value)) });
      } else if (change.kind === 'large') decoded.push({ type: 'put', key, value: undefined });
      else if (change.kind === 'delete' || gone.has(change)) decoded.push({ type: 'del', key });
    }
    return decoded;
  }

  /**
   * The log does not record whether an expiry took effect. If the key has a value, either the
   * expiry had no effect, or a later commit has put that value.
   */
  async #expired(
    feed: ChangeFeed,
    changes: readonly LoggedChange[],
  ): Promise<ReadonlySet<LoggedChange>> {
    const expiries = changes.filter(({ kind }) => kind === 'expire');
    if (expiries.length === 0) return new Set();
    const areGone = await feed.areGone(expiries.map(({ key }) => key));
    return new Set(expiries.filter((_, at) => must(areGone[at], 'one answer a key')));
  }

  /** Waits until one of the shards has a further commit. */
  async #wait(feeds: ShardFeeds, places: ReadonlyMap<number, ChangePlace>): Promise<void> {
    const ends: (() => void)[] = [];
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      for (const [shard, feed] of feeds) {
        ends.push(feed.hold(), feed.follow(resolve));
        if (feed.version > must(places.get(shard), 'a place').after) resolve();
      }
      if (this.#isClosed) resolve();
    });
    for (const end of ends) end();
  }
}

function notReached(since: number, newest: number): ThemisError {
  const message =
    `The newest version is ${newest}, and the watch is to begin behind ${since}: the store was ` +
    'restored from an earlier state. Read the entries at a snapshot, and watch since that snapshot.';
  return new ThemisError('THEMIS_REVISION_COMPACTED', message);
}
