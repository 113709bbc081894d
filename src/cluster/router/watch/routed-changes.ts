/** The logs of a router's shards for watches, read at their leaders. */

import { generationOf, groupOf, storeIdOf } from '../../../protocols/metadata/index.ts';
import type { KeyRange } from '../../../runtime/base/index.ts';
import { harmless, isThemisError, must, ThemisError } from '../../../runtime/base/index.ts';
import type { Runtime, TimerHandle, Timers } from '../../../runtime/io/index.ts';
import type { ShardCut } from '../../../store/contract/index.ts';
import type {
  ChangeFeed,
  ChangePage,
  FeedPosition,
  StartVersions,
  Versions,
  WatchedLogs,
  WatchStart,
} from '../../../store/watch/index.ts';
import type { RoutedCuts } from '../cuts/routed-cuts.ts';
import type { ShardLeader } from '../routes/shard-leader.ts';
import type { RoutedShards } from '../routes/shard-route.ts';
import { WatchStarts, type WatchStartsDeps } from './watch-starts.ts';

export interface RoutedChangesDeps extends RoutedShards, Omit<WatchStartsDeps, 'newestAt'> {
  readonly clusterId: string;
  readonly keepAlive: Runtime['keepAlive'];
  readonly cuts: Pick<RoutedCuts, 'of'>;
  /** Nodes are remote, so their versions must be requested. */
  readonly isRemote: boolean;
}

/** Longest wait of a watch's start for the locks of transactions, in milliseconds. */
const locksWaitMs = 500;

export class RoutedChanges implements WatchedLogs {
  readonly storeId: string;
  readonly timers: Timers;
  readonly keepAlive: () => () => void;
  readonly starts: WatchStarts;
  readonly #deps: RoutedChangesDeps;

  constructor(deps: RoutedChangesDeps) {
    this.#deps = deps;
    this.storeId = storeIdOf(deps.clusterId);
    this.timers = deps.timers;
    this.keepAlive = deps.keepAlive;
    this.starts = new WatchStarts({ ...deps, newestAt: (shard) => this.#newestAt(shard) });
  }

  get mapVersion(): number {
    return this.#deps.followed.current.version;
  }

  shardsOf(range: KeyRange): readonly number[] {
    return this.#deps.keyShards().shardsOf(range);
  }

  /**
   * A split gives the upper slots to a new group, which has the highest number. So the parent is
   * the first group with a lower number below the shard's slots.
   */
  parentOf(shard: number): number | null {
    if (generationOf(shard) === 0) return null;
    const map = this.#deps.followed.current;
    for (let slot = (map.rangesOf(groupOf(shard))[0]?.first ?? 0) - 1; slot >= 0; slot--) {
      if (groupOf(map.ownerOf(slot)) < groupOf(shard)) return map.ownerOf(slot);
    }
    return null;
  }

  originOf(shard: number): Promise<number | null> {
    const origin = () => this.#leaderOf(shard).call((service) => service.origin());
    return this.#following(origin);
  }

  newestOf(shard: number): Promise<number> {
    return this.#following(() => this.#newestAt(this.#numberOf(shard)));
  }

  record(shard: number, key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#following(() => this.#leaderOf(shard).get(key));
  }

  async writeRecord(shard: number, key: Uint8Array, value: Uint8Array): Promise<void> {
    const number = this.#numberOf(shard);
    await this.#deps.routeTo(number).writer.write([{ type: 'put', key, value }]);
    // After a split, the write may have gone to the other shard: repeat it.
    if (this.#numberOf(shard) !== number) await this.writeRecord(shard, key, value);
  }

  start({ range, snapshot, isWanted, ...listeners }: WatchStart): StartVersions {
    if (snapshot !== undefined) return this.#startAt(snapshot, listeners);
    const known = new Map<number, number>();
    const asked: Promise<Versions>[] = [];
    for (const shard of this.shardsOf(range)) {
      const version = this.#localVersion(shard);
      if (version === null) asked.push(this.starts.ask(shard, isWanted));
      else known.set(shard, version);
    }
    if (asked.length === 0) return known;
    return Promise.all(asked).then(
      (parts) => new Map([known, ...parts].flatMap((one) => [...one])),
    );
  }

  async feedOf(shard: number): Promise<ChangeFeed> {
    const map = this.#deps.followed.current;
    const leader = this.#leaderOf(shard);
    const [service, feed] = await this.#following(() => {
      return leader.call(async (asked) => [asked, await asked.changes({})] as const);
    });
    const ask = <T>(work: () => Promise<T>): Promise<T> => {
      return this.#following(() => leader.unlessDeposed(service, work()), map);
    };
    return {
      get version() {
        return feed.version;
      },
      read: (position, range) => ask(() => this.#read(shard, feed, position, range)),
      areGone: (keys) => ask(() => feed.areGone(keys)),
      follow: () => {
        const follower = feed.follow();
        return {
          next: (edit) => this.#following(() => leader.polled(service, follower.next(edit)), map),
          wake: () => follower.wake(),
          close: () => follower.close(),
        };
      },
    };
  }

  /** Throws THEMIS_ACROSS_SHARDS. */
  onlyFeed(range: KeyRange): Promise<ChangeFeed> {
    const [first, ...others] = this.shardsOf(range);
    if (first !== undefined && others.length === 0) return this.feedOf(first);
    throw new ThemisError(
      'THEMIS_ACROSS_SHARDS',
      'Another process has the store open, and its changes come from several shards. Watch a ' +
        "sublevel whose name is in braces, such as db.sublevel('{outbox}'), or in that process.",
    );
  }

  #startAt(
    snapshot: number,
    { shown, heldAt }: Pick<WatchStart, 'shown' | 'heldAt'>,
  ): StartVersions {
    const { cuts, followed } = this.#deps;
    const versionsOf = (shardCuts: readonly ShardCut[]): Versions => {
      const heldMs = shardCuts[0]?.heldMs;
      if (heldMs !== undefined) heldAt?.(heldMs);
      for (const { laterKeys, laterEntries } of shardCuts) {
        for (const [at, key] of laterKeys.entries()) shown(key, laterEntries?.[at] ?? undefined);
      }
      return new Map(shardCuts.map(({ shard, version }) => [shard, version]));
    };
    const shardCuts = cuts.of(snapshot).shardCuts();
    if (!(shardCuts instanceof Promise)) return versionsOf(shardCuts);
    return shardCuts.then(async (all) => {
      // The node that took the snapshot may know of a split that this router does not.
      while (all.length > followed.current.shards.length) await followed.follow(followed.current);
      return versionsOf(all);
    });
  }

  /** A leader that caught up by a snapshot lacks older changes, which other replicas may have. */
  async #read(
    shard: number,
    feed: ChangeFeed,
    position: FeedPosition,
    range: KeyRange,
  ): Promise<ChangePage> {
    try {
      return await feed.read(position, range);
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_REVISION_COMPACTED')) throw error;
      for (const service of this.#leaderOf(shard).services) {
        // If no replica answers, the caller gets the leader's error.
        const page = await service
          .history(position.after, range)
          .catch(harmless('the next is asked'));
        if (page && page.upTo > position.after) return page;
      }
      throw error;
    }
  }

  /** The shard's version, if its leader is in this process and holds no locks; otherwise null. */
  #localVersion(shard: number): number | null {
    const service = this.#deps.isRemote ? null : this.#deps.leaderOf(shard).current;
    if (service === null || service.version === null) return null;
    return service.transactionShard().locks.isEmpty ? service.version : null;
  }

  /**
   * A transaction is acknowledged before all its shards have written it, so this waits for the
   * shard's locks. That wait is short, because later writes wait for the answer.
   */
  #newestAt(shard: number): Promise<number> {
    return this.#deps.leaderOf(shard).call(async (service) => {
      // Unlike `confirm`, this is refused after a split.
      const versionNow = async () => (await service.changes({})).version;
      let timer: TimerHandle | undefined;
      const despiteLocks = new Promise<void>((resolve) => {
        timer = this.timers.after(locksWaitMs, resolve);
      }).then(() => service.getMany([], { kind: 'newest' }).then(versionNow));
      try {
        const confirmed = Promise.race([service.confirm(), despiteLocks]);
        return Math.max(...(await Promise.all([confirmed, versionNow()])));
      } finally {
        timer?.cancel();
      }
    });
  }

  /** The number that the shard has in the current map. */
  #numberOf(shard: number): number {
    const { shards } = this.#deps.followed.current;
    const current = shards.find((one) => groupOf(one) === groupOf(shard));
    return must(current, 'a group that is split keeps slots');
  }

  #leaderOf(shard: number): ShardLeader {
    return this.#deps.leaderOf(this.#numberOf(shard));
  }

  /**
   * Rethrows the error of `work`, so that a retry can succeed: after a split it first switches to
   * the next map, and a closed connection becomes THEMIS_UNAVAILABLE.
   */
  async #following<T>(work: () => Promise<T>, map = this.#deps.followed.current): Promise<T> {
    const { followed } = this.#deps;
    try {
      return await work();
    } catch (error) {
      if (isThemisError(error, 'THEMIS_SLOT_MOVED')) await followed.follow(map);
      if (!isThemisError(error, 'THEMIS_CLOSED')) throw error;
      const message = `The leader of the shard does not answer: ${error.message}`;
      throw new ThemisError('THEMIS_UNAVAILABLE', message, error);
    }
  }
}
