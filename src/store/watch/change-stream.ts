/**
 * A watch before decoding: returns each commit of a key range once, from all shards that own a part
 * of it. It has one *source* for each of these shards: a subscription, which the shard's shared
 * reader fills while the stream waits. Calls to the shards are retried through outages.
 *
 *   1  start    the versions come from the store, or from a caller's position, which is validated
 *   2  match    the sources are matched with the slot map, again whenever the map changes
 *   3  read     `next` takes the buffered commits of the sources in rotation
 *   4  split    a new shard gets its source only when its parent's log was read to the end. So the
 *               changes of a key keep their order, and the copies of the move stay hidden
 *
 * Sources and positions count log indexes. The runs of a log (runs.ts) turn an index into the
 * version that users see, and tell whether a position is in the past of that log.
 *
 * Invariants: a group has at most one source; `position` covers exactly the commits that `next` has
 * returned.
 */

import { generationOf, groupOf, shownVersion } from '../../protocols/metadata/index.ts';
import { isInOrderedSublevel, isInRange, nameOf } from '../../protocols/transaction/index.ts';
import { assert, type KeyRange, must, ThemisError, Waiters } from '../../runtime/base/index.ts';
import { throughOutages } from '../../runtime/io/index.ts';
import type { Runs } from '../../storage/state/index.ts';
import type { RawChange } from './shared-changes.ts';
import type { SharedReader } from './shared-reader.ts';
import { type ShardCommit, Subscription } from './subscription.ts';
import type { WatchMemory } from './watch-memory.ts';
import {
  type GivenPosition,
  hashesText,
  indexesOf,
  keyHashOf,
  positionInvalid,
  positionOf,
  runsText,
  soleShard,
  type Versions,
  versionAmbiguous,
} from './watch-position.ts';
import type { WatchedLogs } from './watched-logs.ts';

export interface RawCommit {
  /** As `getEntry` shows it. */
  readonly version: number;
  readonly position: string;
  readonly changes: readonly RawChange[];
}

export type CommitStream = Pick<ChangeStream, 'position' | 'whenStarted' | 'next' | 'close'>;

export interface ChangeStreamOptions {
  readonly range: KeyRange;
  /** The stream is refused, or ends, unless the commits of the range have one order. */
  readonly isOrdered: boolean;
  readonly logs: WatchedLogs;
  readonly memory: WatchMemory;
  /** Asked before each commit is taken, and again after a wait. Null if there is room for it. */
  readonly reserve: ((commit: ShardCommit) => Promise<void> | null) | undefined;
  readonly isOpen: () => boolean;
  readonly readerOf: (shard: number) => SharedReader;
  /** Reads the runs of a shard, with its present version floor. */
  readonly readRuns: (shard: number) => Promise<Runs>;
  /** By shard, where they cannot change while the store is open. */
  readonly fixedRuns: ReadonlyMap<number, Runs>;
  /** The start waits for it; see HistoryKeeper.markWatched. */
  readonly marking: Promise<void> | null;
}

export type StreamStart =
  /** A caller's position, which the store may not have reached. */
  | { readonly kind: 'position'; readonly given: GivenPosition }
  | { readonly kind: 'store'; readonly snapshot: number | undefined };

interface ShardSource {
  /** Changes when the shard is split; its group stays. */
  shard: number;
  readonly subscription: Subscription;
  /** Null until the stream first waits. */
  reader: SharedReader | null;
}

/** The new shard is read from `origin` on, once `parent` has delivered up to `parentEnd`. */
interface PendingSplit {
  readonly shard: number;
  readonly origin: number;
  readonly parent: Subscription;
  readonly parentEnd: number;
}

type StreamState =
  /** The first `next` validates the caller's position. */
  | { readonly kind: 'unvalidated'; readonly given: GivenPosition }
  /** A call to the shards is running. Its result is the next state. */
  | { readonly kind: 'asking' }
  /** The sources were not matched with a slot map yet. */
  | { readonly kind: 'unmatched' }
  | { readonly kind: 'reading'; readonly mapVersion: number }
  | { readonly kind: 'draining'; readonly split: PendingSplit }
  | { readonly kind: 'failed'; readonly error: unknown };

const unmatched: StreamState = { kind: 'unmatched' };

export class ChangeStream {
  readonly #options: ChangeStreamOptions;
  #state: StreamState = unmatched;
  #sources: ShardSource[] = [];
  /** The version of the slot map whose shard numbers the sources have. */
  #numberedByMap: number | null = null;
  /** Index of the source that was tried last. */
  #rotation = 0;
  /** The caller's position, until the sources replace it. */
  #givenPosition: string | null = null;
  readonly #skipped = new SkippedChanges();
  /** Read before the first commit, because a restore may set it after the watch began. */
  #versionFloor: number | null = null;
  /** By group. Read before its source is added. */
  readonly #runs = new Map<number, Runs>();
  #isClosed = false;
  /** Ends the wait of `next`. */
  #resume: (() => void) | null = null;
  readonly #wake = (): void => this.#resume?.();
  readonly #isWanted = (): boolean => !this.#isClosed && this.#options.isOpen();
  /** Woken when the start is known, has failed, or is no longer wanted. */
  readonly #onStarted = new Waiters();

  /** Throws THEMIS_ACROSS_SHARDS. */
  constructor(options: ChangeStreamOptions, start: StreamStart) {
    this.#options = options;
    checkOrder(options);
    if (start.kind === 'store') {
      this.#startAtStore(start.snapshot);
      return;
    }
    const { given } = start;
    this.#givenPosition = given.text;
    for (const hash of given.skippedKeys) this.#skipped.add(hash);
    this.#state = { kind: 'unvalidated', given };
  }

  /** Follows the last commit that `next` returned; undefined until the start is known. */
  get position(): string | undefined {
    if (this.#givenPosition === null && this.#sources.length === 0) return undefined;
    return this.#position();
  }

  /** Resolves when `position` is known, or the stream is closed. */
  async whenStarted(): Promise<void> {
    while (this.position === undefined && this.#isWanted()) {
      if (this.#state.kind === 'failed') throw this.#state.error;
      await this.#onStarted.wait();
    }
  }

  /** Null when the stream or its store is closed. One call at a time. */
  async next(): Promise<RawCommit | null> {
    while (this.#isWanted()) {
      this.#advance();
      if (this.#numberedByMap !== this.#options.logs.mapVersion) this.#renumberSources();
      if (this.#versionFloor === null) this.#askVersionFloor();
      if (this.#options.reserve !== undefined) this.#askRoom(this.#options.reserve);
      const state = this.#state;
      if (state.kind === 'failed') throw state.error;
      const commit = state.kind === 'asking' ? null : this.#take();
      if (commit !== null) return commit;
      await this.#wait(state);
    }
    return null;
  }

  close(): void {
    this.#isClosed = true;
    for (const source of this.#sources) closeSource(source);
    this.#wake();
    this.#onStarted.wake();
  }

  #position(): string {
    if (this.#givenPosition !== null) return this.#givenPosition;
    const versions = new Map<number, number>();
    const ids = this.#sources.map(({ shard, subscription: { takenUpTo, runs } }) => {
      versions.set(shard, takenUpTo);
      return runs.idAt(takenUpTo);
    });
    const runs = runsText(ids, this.#sources[0]?.subscription.runs.era ?? 0);
    return positionOf(versions, this.#options.logs.storeId) + runs + this.#skipped.text;
  }

  /** Makes the transition that is due, if any. */
  #advance(): void {
    const state = this.#state;
    switch (state.kind) {
      case 'unvalidated':
        this.#ask(this.#startAtPosition(state.given));
        break;
      case 'unmatched':
        this.#matchSlotMap();
        break;
      case 'reading':
        if (state.mapVersion !== this.#options.logs.mapVersion) this.#matchSlotMap();
        break;
      case 'draining': {
        const { shard, origin, parent, parentEnd } = state.split;
        if (parent.takenUpTo < parentEnd) break;
        this.#addSource(shard, origin);
        this.#matchSlotMap();
        break;
      }
    }
  }

  /** Returns no commit until `next` has settled. */
  #ask(next: Promise<StreamState>): void {
    const enter = (state: StreamState): void => {
      this.#state = state;
      this.#wake();
      this.#onStarted.wake();
    };
    this.#state = { kind: 'asking' };
    next.then(enter, (error: unknown) => enter({ kind: 'failed', error }));
  }

  // 1  start

  /** Synchronous where it can be, so that `position` is defined when the constructor returns. */
  #startAtStore(snapshot: number | undefined): void {
    const { logs, range, fixedRuns, marking } = this.#options;
    const shown = (key: Uint8Array): void => {
      if (isInRange(nameOf(key), range)) this.#skipped.add(keyHashOf(key));
    };
    const versions = logs.start({ range, snapshot, isWanted: this.#isWanted, shown });
    const startAt = (known: Versions): StreamState => {
      this.#addFirstSources(known);
      return unmatched;
    };
    if (marking !== null || !logs.shardsOf(range).every((shard) => fixedRuns.has(shard))) {
      // Runs that are read later cover the versions.
      const started = Promise.all([versions, marking]).then(async ([known]) => {
        await this.#readFirstRuns(known);
        return startAt(known);
      });
      this.#ask(started);
    } else if (versions instanceof Promise) this.#ask(versions.then(startAt));
    else startAt(versions);
  }

  /** Asking the leaders also updates the slot map, which may be older than the position. */
  async #startAtPosition(given: GivenPosition): Promise<StreamState> {
    const { logs, range, marking } = this.#options;
    if (marking !== null) await marking;
    const newest = await this.#retried(() => {
      const asked = logs.shardsOf(range).map(async (shard) => {
        return [shard, await logs.newestOf(shard)] as const;
      });
      return Promise.all(asked);
    });
    const [first = soleShard] = logs.shardsOf(range);
    await this.#readFirstRuns(given.versions);
    const isOwn = (shard: number) => given.kind !== 'foreign' && shard !== soleShard;
    const versions = indexesOf(given, (shard) => this.#runsOf(isOwn(shard) ? shard : first));
    const namesNoShard = given.kind === 'version' || versions.has(soleShard);
    if (namesNoShard && logs.shardsOf(range).some((shard) => generationOf(shard) > 0)) {
      throw versionAmbiguous(given);
    }
    this.#addFirstSources(versions);
    for (const [shard, version] of newest) {
      const after = this.#sourceOf(shard)?.subscription.after ?? 0;
      if (after > version) throw notReached(after, version);
    }
    return unmatched;
  }

  /** Each shard of the range begins at its own version, or else at its closest ancestor's. */
  #addFirstSources(versions: Versions): void {
    const { logs, range } = this.#options;
    const byGroup = new Map(Array.from(versions, (start) => [groupOf(start[0]), start]));
    const starts = new Map<number, number>();
    for (const owner of logs.shardsOf(range)) {
      let shard: number | null = owner;
      while (shard !== null && !byGroup.has(groupOf(shard))) shard = logs.parentOf(shard);
      const start = shard === null ? undefined : byGroup.get(groupOf(shard));
      if (start === undefined) throw positionInvalid(positionOf(versions, logs.storeId));
      starts.set(...start);
    }
    for (const [shard, version] of starts) this.#addSource(shard, version);
    this.#givenPosition = null;
  }

  // 2  match

  /** Begins a split for a shard without a source, or else drops the sources without keys. */
  #matchSlotMap(): void {
    const { logs, range } = this.#options;
    checkOrder(this.#options);
    const owners = logs.shardsOf(range);
    const missing = owners.find((shard) => this.#sourceOf(shard) === undefined);
    if (missing !== undefined) {
      this.#ask(this.#findSplit(missing));
      return;
    }
    const kept = owners.flatMap((shard) => this.#sourceOf(shard) ?? []);
    for (const source of this.#sources) {
      if (!kept.includes(source)) closeSource(source);
    }
    this.#sources = kept;
    this.#rotation = Math.min(this.#rotation, kept.length - 1);
    this.#state = { kind: 'reading', mapVersion: logs.mapVersion };
  }

  /** A split raises the versions of its shard, also while the stream still drains that shard. */
  #renumberSources(): void {
    const { logs, range } = this.#options;
    this.#numberedByMap = logs.mapVersion;
    for (const shard of logs.shardsOf(range)) {
      const source = this.#sourceOf(shard);
      // Only raises the generation: the position may be of a later map than the router's.
      if (source && generationOf(shard) > generationOf(source.shard)) source.shard = shard;
    }
  }

  #addSource(shard: number, after: number): void {
    assert(this.#sourceOf(shard) === undefined, 'a group has one source');
    const { range, memory } = this.#options;
    const runs = must(this.#runsOf(shard), 'the runs of a source were read');
    const subscription = new Subscription(range, { after, runs }, memory, this.#wake);
    this.#sources.push({ shard, subscription, reader: null });
    this.#numberedByMap = null;
  }

  #sourceOf(shard: number): ShardSource | undefined {
    return this.#sources.find((source) => groupOf(source.shard) === groupOf(shard));
  }

  // 3  read

  /** Asks the first source that has a commit, and then returns to the present state. */
  #askVersionFloor(): void {
    const state = this.#state;
    if (state.kind === 'asking' || state.kind === 'failed') return;
    const source = this.#sources.find(({ subscription }) => subscription.next);
    if (source !== undefined) this.#ask(this.#readVersionFloor(source.shard).then(() => state));
  }

  /** The commit stays in its buffer meanwhile, where it counts and can be discarded. */
  #askRoom(reserve: NonNullable<ChangeStreamOptions['reserve']>): void {
    const state = this.#state;
    if (state.kind === 'asking' || state.kind === 'failed') return;
    const sources = this.#sources;
    const inTurn = [...sources.slice(this.#rotation + 1), ...sources];
    const commit = inTurn.find(({ subscription }) => subscription.next)?.subscription.next;
    const room = commit && reserve(commit);
    if (room) this.#ask(room.then(() => state));
  }

  /** The rotation keeps a busy shard from starving the others. */
  #take(): RawCommit | null {
    const sources = this.#sources;
    for (let left = sources.length; left > 0; left--) {
      this.#rotation = (this.#rotation + 1) % sources.length;
      const { shard, subscription } = sources[this.#rotation] as ShardSource;
      const commit = this.#skipped.takeFrom(subscription);
      if (commit === undefined) continue;
      const floor = Math.max(this.#versionFloor ?? 0, subscription.runs.floorAt(commit.version));
      const version = floor + shownVersion(shard, commit.version);
      return { version, changes: commit.changes, position: this.#position() };
    }
    for (const { subscription } of sources) {
      if (subscription.failure !== null) throw subscription.failure.error;
    }
    return null;
  }

  /** Waits for a commit, a failure, the close, or the end of `asking`. */
  async #wait(state: StreamState): Promise<void> {
    const { logs, readerOf } = this.#options;
    const release = logs.keepAlive();
    const sources = state.kind === 'asking' ? [] : this.#sources;
    const split = state.kind === 'draining' ? state.split : null;
    await new Promise<void>((resolve) => {
      this.#resume = resolve;
      for (const source of sources) {
        source.reader = readerOf(source.shard);
        const isParent = source.subscription === split?.parent;
        source.reader.wait(source.subscription, isParent ? split.parentEnd : null);
      }
    });
    this.#resume = null;
    for (const { reader, subscription } of sources) reader?.rest(subscription);
    release();
  }

  // 4  split

  /** The oldest split on the way from a shard that has a source to `shard`. */
  async #findSplit(shard: number): Promise<StreamState> {
    const { logs } = this.#options;
    const parent = logs.parentOf(shard);
    if (parent === null) throw positionInvalid(this.#position());
    const source = this.#sourceOf(parent);
    if (source === undefined) return this.#findSplit(parent);
    const [origin, parentEnd] = await this.#retried(() => {
      return Promise.all([logs.originOf(shard), logs.newestOf(parent)]);
    });
    if (origin === null) throw positionInvalid(this.#position());
    await this.#readRuns(shard);
    return { kind: 'draining', split: { shard, origin, parent: source.subscription, parentEnd } };
  }

  // Calls to the shards

  async #readVersionFloor(shard: number): Promise<void> {
    this.#versionFloor = (await this.#retried(() => this.#options.readRuns(shard))).storeFloor;
  }

  /** Reads the runs of the range's shards, and of the ancestors at whose versions they begin. */
  async #readFirstRuns(versions: Versions): Promise<void> {
    const { logs, range } = this.#options;
    const named = new Set(Array.from(versions.keys(), groupOf));
    const shards = new Set(logs.shardsOf(range));
    for (const one of shards) if (!named.has(groupOf(one))) shards.add(logs.parentOf(one) ?? one);
    await Promise.all(Array.from(shards, (shard) => this.#readRuns(shard)));
  }

  async #readRuns(shard: number): Promise<void> {
    this.#runs.set(groupOf(shard), await this.#retried(() => this.#options.readRuns(shard)));
  }

  #runsOf(shard: number): Runs | undefined {
    return this.#runs.get(groupOf(shard)) ?? this.#options.fixedRuns.get(shard);
  }

  #retried<T>(work: () => Promise<T>): Promise<T> {
    return throughOutages(this.#options.logs.timers, this.#isWanted, work);
  }
}

/**
 * The keys whose next change is skipped, because the starting snapshot already shows it (see
 * ShardCut). Positions carry them, so they are kept as hashes.
 */
class SkippedChanges {
  readonly #hashes = new Set<number>();
  #cachedText: string | null = null;

  /** The suffix of a position. */
  get text(): string {
    this.#cachedText ??= hashesText(this.#hashes);
    return this.#cachedText;
  }

  add(hash: number): void {
    this.#hashes.add(hash);
    this.#cachedText = null;
  }

  /** The next commit that has a change left, without its skipped changes. */
  takeFrom(subscription: Subscription): ShardCommit | undefined {
    for (;;) {
      const commit = subscription.take();
      if (commit === undefined || this.#hashes.size === 0) return commit;
      const hashes = commit.changes.map(({ key }) => keyHashOf(key));
      const changes = commit.changes.filter((_, at) => !this.#hashes.has(hashes[at] as number));
      for (const hash of hashes) if (this.#hashes.delete(hash)) this.#cachedText = null;
      if (changes.length > 0) return { ...commit, changes };
    }
  }
}

function closeSource({ reader, subscription }: ShardSource): void {
  reader?.remove(subscription);
  subscription.close();
}

/** A store with one shard passes until it is split. */
function checkOrder({ isOrdered, range, logs }: ChangeStreamOptions): void {
  if (!isOrdered || isInOrderedSublevel(range) || logs.shardsOf({}).length === 1) return;
  const message =
    'The store has several shards, so the commits of this range have no single order. Keep its ' +
    "keys in a sublevel whose name is in braces, such as db.sublevel('{outbox}'), or watch " +
    'without the option ordered.';
  throw new ThemisError('THEMIS_ACROSS_SHARDS', message);
}

function notReached(since: number, newest: number): ThemisError {
  const message =
    `The newest version is ${newest}, and the watch is to begin behind ${since}: that is no ` +
    'version of this store, or it was restored. Read the entries at a snapshot, and watch since that.';
  return new ThemisError('THEMIS_REVISION_COMPACTED', message);
}
