/**
 * A watch before decoding: the commits of a range from all its shards, each once. It has a
 * subscription at each shard (a leg), and waits through outages.
 *
 * After a split it reads the former owner's log up to its end, and only then the new shard's log
 * from its origin. So the changes of a key keep their order, and the copies of the move stay
 * hidden.
 */

import { generationOf, groupOf, shownVersion } from '../../protocols/metadata/index.js';
import { isInOrderedSublevel, isInRange, nameOf } from '../../protocols/transaction/index.js';
import { assert, type KeyRange, ThemisError, Waiters } from '../../runtime/base/index.js';
import { throughOutages } from '../../runtime/io/index.js';
import type { ChangeHub } from './change-hub.js';
import { type RawChange, Subscription } from './subscription.js';
import {
  checkEra,
  type GivenPosition,
  indexesOf,
  markOf,
  marksText,
  positionInvalid,
  positionOf,
  soleShard,
  type Versions,
  versionAmbiguous,
} from './watch-position.js';
import type { StartVersions, WatchedLogs } from './watched-logs.js';

export interface RawCommit {
  /** As `getEntry` shows it. */
  readonly version: number;
  readonly position: string;
  readonly changes: readonly RawChange[];
}

export interface ChangeStreamDeps {
  readonly logs: WatchedLogs;
  readonly hubOf: (shard: number) => ChangeHub;
  /** Reads the version floor at a shard. */
  readonly floorOf: (shard: number) => Promise<number>;
  readonly eraOf: (shard: number) => Promise<number>;
  /** The era of the log (version-floor.ts); null if it has to be read with `eraOf`. */
  readonly era: number | null;
  /** Replaces the era in positions, if the log is a temporary copy that is deleted at the close. */
  readonly scratchEra: number | null;
  readonly isOpen: () => boolean;
  readonly range: KeyRange;
  /** The stream is refused, or ends, unless the commits of the range have one order. */
  readonly isOrdered: boolean;
}

export type StreamStart =
  /** A caller's position, which the store may not have reached. */
  | { readonly kind: 'position'; readonly given: GivenPosition }
  | { readonly kind: 'store'; readonly snapshot: number | undefined };

interface StreamLeg {
  shard: number;
  readonly subscription: Subscription;
  hub: ChangeHub | null;
}

/** A new shard, which is read once its parent has delivered everything up to `parentEnd`. */
interface Succession {
  readonly shard: number;
  readonly origin: number;
  readonly parent: Subscription;
  readonly parentEnd: number;
}

type StreamState =
  | { readonly kind: 'unchecked'; readonly given: GivenPosition }
  /** Waits for answers of the shards. */
  | { readonly kind: 'preparing' }
  | { readonly kind: 'reading'; readonly mapVersion: number | null }
  | { readonly kind: 'draining'; readonly succession: Succession }
  | { readonly kind: 'failed'; readonly error: unknown };

/**
 * Invariants: a group has at most one leg; `position` covers exactly the commits that `next` has
 * returned.
 */
export class ChangeStream {
  readonly #deps: ChangeStreamDeps;
  /** The caller's position, until the legs are chosen. */
  #given: GivenPosition | null = null;
  /** The version floor. It is read late, because a restore may set it after the watch began. */
  #floor: number | null = null;
  /** Known before the first leg. */
  #era: number;
  #legs: StreamLeg[] = [];
  #lastLeg = 0;
  /** Hashes of the keys whose next change is skipped, because the starting snapshot shows it. */
  readonly #shown = new Set<number>();
  /** `#shown` as a part of a position; null after a change. */
  #shownText: string | null = null;
  #state: StreamState = { kind: 'reading', mapVersion: null };
  #isClosed = false;
  #resume: (() => void) | null = null;
  readonly #wake = (): void => this.#resume?.();
  readonly #isWanted = (): boolean => !this.#isClosed && this.#deps.isOpen();
  /** Woken when the start is known, has failed, or is no longer wanted. */
  readonly #onStarted = new Waiters();

  /** Throws THEMIS_ACROSS_SHARDS. */
  constructor(deps: ChangeStreamDeps, start: StreamStart) {
    this.#deps = deps;
    checkOrder(deps);
    this.#era = deps.era ?? 0;
    if (start.kind === 'position') {
      this.#given = start.given;
      for (const mark of start.given.marks) this.#shown.add(mark);
      this.#state = { kind: 'unchecked', given: start.given };
      return;
    }
    const { logs, range } = deps;
    const shown = (key: Uint8Array): void => {
      if (isInRange(nameOf(key), range)) this.#shown.add(markOf(key));
    };
    this.#begin(logs.start({ range, snapshot: start.snapshot, isWanted: this.#isWanted, shown }));
  }

  /** Follows the last commit that `next` returned; undefined until the start is known. */
  get position(): string | undefined {
    if (this.#given === null && this.#legs.length === 0) return undefined;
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
      const state = this.#state;
      if (state.kind === 'failed') throw state.error;
      if (this.#floor === null && state.kind !== 'preparing') {
        const leg = this.#legs.find(({ subscription }) => subscription.hasCommit);
        if (leg !== undefined) {
          this.#prepare(this.#readFloor(leg.shard).then(() => state));
          continue;
        }
      }
      const commit = state.kind === 'preparing' ? null : this.#take();
      if (commit !== null) return commit;
      await this.#wait(state);
    }
    return null;
  }

  close(): void {
    this.#isClosed = true;
    for (const { hub, subscription } of this.#legs) hub?.remove(subscription);
    this.#wake();
    this.#onStarted.wake();
  }

  #position(): string {
    if (this.#given !== null) return this.#given.text;
    const versions = this.#legs.map((leg) => [leg.shard, leg.subscription.takenUpTo] as const);
    this.#shownText ??= marksText(this.#shown);
    const { logs, scratchEra } = this.#deps;
    return positionOf(new Map(versions), logs.storeId, scratchEra ?? this.#era) + this.#shownText;
  }

  #begin(versions: StartVersions): void {
    const chosen = (known: Versions): StreamState => {
      this.#chooseLegs(known);
      return replan;
    };
    if (this.#deps.era === null) {
      this.#prepare(Promise.all([versions, this.#readEra()]).then(([known]) => chosen(known)));
    } else if (versions instanceof Promise) this.#prepare(versions.then(chosen));
    else chosen(versions);
  }

  /** Each shard of the range begins at its own version, or else at its closest ancestor's. */
  #chooseLegs(versions: Versions): void {
    const { logs, range } = this.#deps;
    const byGroup = new Map(Array.from(versions, (pair) => [groupOf(pair[0]), pair]));
    const chosen = new Map<number, number>();
    for (const owner of logs.shardsOf(range)) {
      let shard: number | null = owner;
      while (shard !== null && !byGroup.has(groupOf(shard))) shard = logs.parentOf(shard);
      const pair = shard === null ? undefined : byGroup.get(groupOf(shard));
      if (pair === undefined) throw positionInvalid(positionOf(versions, logs.storeId));
      chosen.set(...pair);
    }
    for (const [shard, version] of chosen) this.#addLeg(shard, version);
    this.#given = null;
  }

  #addLeg(shard: number, after: number): void {
    assert(this.#legOf(shard) === undefined, 'a group has one leg');
    const subscription = new Subscription(this.#deps.range, { after, era: this.#era }, this.#wake);
    this.#legs.push({ shard, subscription, hub: null });
  }

  #legOf(shard: number): StreamLeg | undefined {
    return this.#legs.find((leg) => groupOf(leg.shard) === groupOf(shard));
  }

  #prepare(next: Promise<StreamState>): void {
    const enter = (state: StreamState): void => {
      this.#state = state;
      this.#wake();
      this.#onStarted.wake();
    };
    this.#state = { kind: 'preparing' };
    next.then(enter, (error: unknown) => enter({ kind: 'failed', error }));
  }

  #advance(): void {
    const state = this.#state;
    if (state.kind === 'unchecked') this.#prepare(this.#check(state.given));
    else if (state.kind === 'reading' && state.mapVersion !== this.#deps.logs.mapVersion) {
      this.#plan();
    } else if (state.kind === 'draining') {
      const { shard, origin, parent, parentEnd } = state.succession;
      if (parent.takenUpTo < parentEnd) return;
      this.#addLeg(shard, origin);
      this.#plan();
    }
  }

  #retried<T>(work: () => Promise<T>): Promise<T> {
    return throughOutages(this.#deps.logs.timers, this.#isWanted, work);
  }

  async #readFloor(shard: number): Promise<number> {
    this.#floor = await this.#retried(() => this.#deps.floorOf(shard));
    return this.#floor;
  }

  async #readEra(): Promise<void> {
    const { logs, range, eraOf } = this.#deps;
    this.#era = await this.#retried(() => eraOf(logs.shardsOf(range)[0] ?? 0));
  }

  /**
   * Validates a caller's position. Asking the leaders also updates the slot map, which may be older
   * than the position.
   */
  async #check(given: GivenPosition): Promise<StreamState> {
    const { logs, range, scratchEra } = this.#deps;
    const [first = 0] = logs.shardsOf(range);
    // Reads the era before the floor, so that a recovery between the two reads ends the watch.
    await this.#readEra();
    const versions = indexesOf(given, given.kind === 'own' ? 0 : await this.#readFloor(first));
    checkEra(given, [this.#era, scratchEra ?? this.#era]);
    const newest = await this.#retried(() => {
      const asked = logs.shardsOf(range).map(async (shard) => {
        return [shard, await logs.newestOf(shard)] as const;
      });
      return Promise.all(asked);
    });
    const isBare = given.kind === 'version' || versions.has(soleShard);
    if (isBare && logs.shardsOf(range).some((shard) => generationOf(shard) > 0)) {
      throw versionAmbiguous(given);
    }
    this.#chooseLegs(versions);
    for (const [shard, version] of newest) {
      const after = this.#legOf(shard)?.subscription.after ?? 0;
      if (after > version) throw notReached(after, version);
    }
    return replan;
  }

  /** Looks for a shard of the range that has no leg yet. */
  #plan(): void {
    const { logs, range } = this.#deps;
    checkOrder(this.#deps);
    const owners = logs.shardsOf(range);
    const missing = owners.find((shard) => this.#legOf(shard) === undefined);
    if (missing !== undefined) {
      this.#prepare(this.#successionTo(missing));
      return;
    }
    const kept = owners.flatMap((shard) => {
      const leg = this.#legOf(shard);
      // Only raises the generation: the position may be of a later map than the router's.
      if (leg !== undefined && generationOf(shard) > generationOf(leg.shard)) leg.shard = shard;
      return leg ?? [];
    });
    for (const leg of this.#legs) if (!kept.includes(leg)) leg.hub?.remove(leg.subscription);
    this.#legs = kept;
    this.#state = { kind: 'reading', mapVersion: logs.mapVersion };
  }

  async #successionTo(shard: number): Promise<StreamState> {
    const { logs } = this.#deps;
    const parent = logs.parentOf(shard);
    if (parent === null) throw positionInvalid(this.#position());
    const leg = this.#legOf(parent);
    if (leg === undefined) return this.#successionTo(parent);
    const [origin, parentEnd] = await this.#retried(() => {
      return Promise.all([logs.originOf(shard), logs.newestOf(parent)]);
    });
    if (origin === null) throw positionInvalid(this.#position());
    return { kind: 'draining', succession: { shard, origin, parent: leg.subscription, parentEnd } };
  }

  /** Takes from the shards in rotation, so that a busy shard starves no other. */
  #take(): RawCommit | null {
    const legs = this.#legs;
    for (let left = legs.length; left > 0; left--) {
      this.#lastLeg = (this.#lastLeg + 1) % legs.length;
      const { shard, subscription } = legs[this.#lastLeg] as StreamLeg;
      const commit = this.#takeFrom(subscription);
      if (commit === undefined) continue;
      const version = (this.#floor ?? 0) + shownVersion(shard, commit.version);
      return { version, changes: commit.changes, position: this.#position() };
    }
    for (const { subscription } of legs) {
      if (subscription.failure !== null) throw subscription.failure.error;
    }
    return null;
  }

  #takeFrom(subscription: Subscription): Omit<RawCommit, 'position'> | undefined {
    for (;;) {
      const commit = subscription.take();
      if (commit === undefined || this.#shown.size === 0) return commit;
      const marks = commit.changes.map(({ key }) => markOf(key));
      const changes = commit.changes.filter((_, at) => !this.#shown.has(marks[at] as number));
      for (const mark of marks) if (this.#shown.delete(mark)) this.#shownText = null;
      if (changes.length > 0) return { ...commit, changes };
    }
  }

  async #wait(state: StreamState): Promise<void> {
    const { logs, hubOf } = this.#deps;
    const release = logs.hold();
    const legs = state.kind === 'preparing' ? [] : this.#legs;
    const succession = state.kind === 'draining' ? state.succession : null;
    await new Promise<void>((resolve) => {
      this.#resume = resolve;
      for (const leg of legs) {
        leg.hub = hubOf(leg.shard);
        const isParent = leg.subscription === succession?.parent;
        leg.hub.wait(leg.subscription, isParent ? succession.parentEnd : null);
      }
    });
    this.#resume = null;
    for (const { hub, subscription } of legs) hub?.rest(subscription);
    release();
  }
}

const replan: StreamState = { kind: 'reading', mapVersion: null };

/** A store with one shard passes until it is split. */
function checkOrder({ isOrdered, range, logs }: ChangeStreamDeps): void {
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
