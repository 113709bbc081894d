/** The changes of a shard for watches, read at its leader. */
import { isThemisError, ThemisError } from '../base/index.js';
import { type ChangeFeed, shardSplit, type WatchedShard } from '../shard/index.js';
import type { KeyRange } from '../state/index.js';
import type { HeldShard } from './held-shard.js';
import { isLeaderLost, type ShardLeader } from './shard-leader.js';

export interface RoutedChangesDeps {
  readonly leader: ShardLeader;
  readonly range: KeyRange;
  /** Nodes are remote, so their versions must be requested. */
  readonly isRemote: boolean;
  /** The version that a snapshot has of the shard. */
  readonly heldAt: (snapshot: number) => HeldShard['held'];
  /** Resolves when the router has the map with the new owner of the shard's slots. */
  readonly moved: () => Promise<void>;
}

export class RoutedChanges implements WatchedShard {
  readonly #deps: RoutedChangesDeps;

  constructor(deps: RoutedChangesDeps) {
    this.#deps = deps;
  }

  get shard(): number {
    return this.#deps.leader.group;
  }

  async changes(): Promise<ChangeFeed> {
    const { leader, range } = this.#deps;
    const feed = await this.#unlessSplit(leader.call((service) => service.changes(range)));
    const read = async <T>(work: (feed: ChangeFeed) => Promise<T>): Promise<T> => {
      try {
        return await this.#unlessSplit(work(feed));
      } catch (error) {
        if (!isLeaderLost(error)) throw error;
        const again = leader.call(async (service) => work(await service.changes(range)));
        return this.#unlessSplit(again);
      }
    };
    return {
      get version() {
        return feed.version;
      },
      read: (place, within) => read((one) => one.read(place, within)),
      areGone: (keys) => read((one) => one.areGone(keys)),
      follow: (listener) => feed.follow(listener),
      hold: () => feed.hold(),
    };
  }

  versionAt(snapshot?: number): ReturnType<WatchedShard['versionAt']> {
    const { leader, isRemote, heldAt } = this.#deps;
    if (snapshot !== undefined) return heldAt(snapshot);
    const { version = null } = leader.current ?? {};
    if (version !== null || !isRemote) return version;
    const asked = this.changes().then((feed) => feed.version);
    asked.catch(() => undefined); // The watch gets it when it is read.
    return asked;
  }

  /** Versions of this log mean nothing in the log of the next owner. */
  async #unlessSplit<T>(call: Promise<T>): Promise<T> {
    try {
      return await call;
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_SLOT_MOVED')) throw error;
      await this.#deps.moved();
      throw shardSplit(error);
    }
  }
}

/** Throws THEMIS_ACROSS_SHARDS. */
export function onlyShard([first, ...others]: readonly WatchedShard[]): WatchedShard {
  if (first !== undefined && others.length === 0) return first;
  throw rangeAcrossShards();
}

function rangeAcrossShards(): ThemisError {
  return new ThemisError(
    'THEMIS_ACROSS_SHARDS',
    'Another process has the store open, and its changes come from several shards: begin both ' +
      'bounds with the same part in braces, such as {user7}:, or watch in that process.',
  );
}
