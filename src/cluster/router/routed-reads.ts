/** Reads keys of any shards at one point in time, unless the caller has asked for near replicas. */

import { isRefused } from '../../protocols/transaction/index.ts';
import { isThemisError, readInHalves } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { valueOfKey } from '../../storage/blob/index.ts';
import { BlobReference } from '../../storage/state/index.ts';
import type { Cut, KeyEntry, ShardService } from '../../store/contract/index.ts';
import type { RoutedCuts } from './cuts/routed-cuts.ts';
import { readByShard } from './cuts/shards-cut.ts';
import { readTogether } from './read-together.ts';
import type { ReadDeadlines } from './reads/read-deadlines.ts';
import { readInParts } from './reads/read-in-parts.ts';
import type { WitnessedReads } from './reads/witnessed-reads.ts';
import type { ShardLeader } from './routes/shard-leader.ts';
import type { RoutedShards } from './routes/shard-route.ts';
import type { FollowedSlots } from './slots/followed-slots.ts';

type Values = (Buffer | undefined)[];

/** Resolves with null if the leader must answer. */
export type ReadNear = (
  leader: ShardLeader,
  keys: readonly Uint8Array[],
  keysOnly: boolean,
) => Promise<Values | null>;

export interface RoutedReadsDeps extends RoutedShards {
  readonly cuts: RoutedCuts;
  readonly readDeadlines: ReadDeadlines;
  readonly followed: FollowedSlots;
  readonly whole: (reference: BlobReference) => Promise<Buffer>;
  /** See RoutedStoreDeps. */
  readonly readNear: ReadNear | null;
  /** Only in a client, whose leaders are all behind connections. */
  readonly witnessed: WitnessedReads | null;
}

const readAtCutCodes: ReadonlySet<string> = new Set([
  'THEMIS_TRANSACTION_CONFLICT',
  'THEMIS_VALUE_TOO_LARGE',
  'THEMIS_BATCH_TOO_LARGE',
]);

/** The leader cannot answer the key in one call. */
function needsOtherRead(error: unknown): boolean {
  return isThemisError(error) && readAtCutCodes.has(error.code);
}

const newest = { kind: 'newest' } as const;

export class RoutedReads {
  readonly #deps: RoutedReadsDeps;

  constructor(deps: RoutedReadsDeps) {
    this.#deps = deps;
  }

  get(key: Uint8Array, snapshot?: number): Promise<Buffer | undefined> {
    const { witnessed, readNear, readDeadlines } = this.#deps;
    if (witnessed === null || readNear !== null || snapshot !== undefined) {
      return this.getMany([key], snapshot).then((values) => values[0]);
    }
    return readDeadlines.forKeys([key], false, this.#getWitnessed(witnessed, key));
  }

  async #getWitnessed(witnessed: WitnessedReads, key: Uint8Array): Promise<Buffer | undefined> {
    try {
      return (await this.#readKey(witnessed, key, false)).value;
    } catch (error) {
      if (!needsOtherRead(error)) throw error;
    }
    return (await this.#readNewest([key], false))[0];
  }

  /** See PublicStore. */
  async getEntry(key: Uint8Array): Promise<KeyEntry | null> {
    const { witnessed } = this.#deps;
    try {
      return witnessed && (await this.#readKey(witnessed, key, true));
    } catch (error) {
      if (!needsOtherRead(error)) throw error;
      return null;
    }
  }

  #readKey(witnessed: WitnessedReads, key: Uint8Array, isEntry: boolean): Promise<KeyEntry> {
    const { followed, leaderOf, shardOf } = this.#deps;
    const ask = (leader: ShardService, confirms: boolean) => {
      return leader.readKey({ isEntry, confirms }, key);
    };
    return followed.call(() => witnessed.read(leaderOf(shardOf(key)), ask));
  }

  /** With `keysOnly`, a value may be `omittedValue`. */
  async getMany(keys: readonly Uint8Array[], snapshot?: number, keysOnly = false): Promise<Values> {
    const { cuts, readDeadlines, readNear } = this.#deps;
    if (snapshot !== undefined) return this.#readCut(cuts.of(snapshot), keys, keysOnly);
    if (readNear === null && keys.length > limits.readKeysMax)
      return this.#readNewCut(keys, keysOnly);
    return readDeadlines.forKeys(keys, !this.#isInOneShard(keys), this.#readNewest(keys, keysOnly));
  }

  #isInOneShard(keys: readonly Uint8Array[]): boolean {
    const first = keys[0] === undefined ? 0 : this.#deps.keyShards().shardOf(keys[0]);
    return keys.length < 2 || keys.every((key) => this.#deps.keyShards().shardOf(key) === first);
  }

  /** Reads at the leaders; falls back to a snapshot after conflicts or an oversized reply. */
  async #readNewest(keys: readonly Uint8Array[], keysOnly: boolean): Promise<Values> {
    try {
      return await this.#deps.followed.call(() => this.#readAtLeaders(keys, keysOnly));
    } catch (error) {
      if (!needsOtherRead(error)) throw error;
    }
    return this.#readNewCut(keys, keysOnly);
  }

  #readNewCut(keys: readonly Uint8Array[], keysOnly: boolean): Promise<Values> {
    const [only] = keys.length === 1 ? keys : [];
    const cut = this.#deps.cuts.take(only === undefined ? null : { gte: only, lte: only });
    return this.#readCut(cut, keys, keysOnly).finally(() => cut.release());
  }

  #readAtLeaders(keys: readonly Uint8Array[], keysOnly: boolean): Promise<Values> {
    const { readNear, witnessed, cuts, keyShards, leaderOf, shardOf } = this.#deps;
    if (readNear !== null) {
      return readByShard(keys, keyShards(), (shard, own) => {
        const leader = leaderOf(shard);
        return readInParts(own, async (part) => {
          return (await readNear(leader, part, keysOnly)) ?? this.#readAt(leader, part, keysOnly);
        });
      });
    }
    const [first] = keys;
    if (first === undefined) return Promise.resolve([]);
    if (this.#isInOneShard(keys)) return this.#readAt(leaderOf(shardOf(first)), keys, keysOnly);
    const read = () => readTogether(this.#deps, witnessed && cuts.scans, keys, keysOnly);
    // After a second conflict, a snapshot is cheaper than a retry.
    return read().catch((error) => (isRefused(error) ? read() : Promise.reject(error)));
  }

  #readAt(leader: ShardLeader, keys: readonly Uint8Array[], keysOnly: boolean): Promise<Values> {
    const { witnessed } = this.#deps;
    if (witnessed === null) return leader.read((at) => at.getMany(keys, newest, keysOnly));
    const read = witnessed.read(leader, (service, confirms) => {
      return service.readKeys({ keysOnly, confirms }, keys);
    });
    return read.then(({ values }) => values);
  }

  #readCut(cut: Cut, keys: readonly Uint8Array[], keysOnly: boolean): Promise<Values> {
    const readLong = async (key: Uint8Array) => {
      const cursor = cut.iterate({ gte: key, lte: key });
      try {
        const [, value] = (await cursor.nextv(1))[0] ?? [];
        return value instanceof BlobReference
          ? await valueOfKey(key, this.#deps.whole(value))
          : value;
      } finally {
        await cursor.close();
      }
    };
    return readInHalves(keys, (part) => cut.getMany(part, keysOnly), readLong);
  }
}
