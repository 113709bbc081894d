/**
 * A consistent moment of several remote shards. A version is an index in the shard's own log, so
 * two of them cannot be compared. Instead, all shards pause at the same time:
 *
 *   1  each holds its newest version. It keeps committing, but acknowledges no later write
 *   2  when all have answered, they resume. One whose pause has ended early refuses
 *   3  committed transactions that some shard has not written yet are overlaid
 *
 * So a write that a version lacks was not acknowledged before all shards had their versions, and no
 * version has a write that was called after it. Likewise no version has a transaction's writes
 * unless home's has the commit; then all others have at least its record.
 *
 * Reads are sent with 2, so a moment costs one round trip, and another one with 3.
 */

import { type PausedShard, type ShardService, WaitingCursor } from '../shard/index.js';
import {
  type KeyRange,
  pagesOf,
  readBy,
  type StoreCursor,
  type StoreEntry,
} from '../state/index.js';
import { committedWrites, recordKeys } from '../transaction/index.js';
import { type HeldShard, HeldVersion, pointAt, versionLost } from './held-shard.js';
import { LaterWrites } from './later-writes.js';
import type { ShardLeader } from './shard-leader.js';

/** Records of transactions that are read at once. */
const recordsAtOnce = 1_000;

/**
 * Holds the newest versions of shards at the nodes that lead them, all of one moment. Throws
 * THEMIS_UNAVAILABLE while one of them has no leader.
 */
export function holdMoment(leaders: readonly ShardLeader[]): HeldShard[] {
  const held: HeldShard[] = [];
  const moment = new Moment();
  // Shards of one process are held within one tick.
  const isOneTurn = leaders.length === 1 || !leaders.some(({ current }) => current?.isRemote);
  try {
    for (const leader of leaders) {
      held.push(
        leader.callNow((service) => {
          const shard = isOneTurn ? new HeldVersion(service) : moment.add(service);
          const taken = shard instanceof MomentShard ? shard.paused : shard.held;
          // Readers get the error. Without this, the next moment would ask the same node again.
          if (typeof taken !== 'number') taken.catch((error) => leader.isLost(service, error));
          return shard;
        }),
      );
    }
  } catch (error) {
    for (const shard of held) shard.release();
    throw error;
  }
  moment.begin();
  return held;
}

/** The same as soon as all have leaders. Throws THEMIS_UNAVAILABLE when that takes too long. */
export async function holdMomentSoon(leaders: readonly ShardLeader[]): Promise<HeldShard[]> {
  if (leaders.some(({ current }) => current === null)) {
    await Promise.all(leaders.map((leader) => leader.whenFound()));
  }
  return holdMoment(leaders);
}

class Moment {
  readonly #shards: MomentShard[] = [];
  #later: Promise<ReadonlyMap<number, LaterWrites>> = Promise.resolve(new Map());
  #confirmed: Promise<unknown> = Promise.resolve();

  /** The writes to overlay on a shard's version; known when all shards have their versions. */
  async laterIn(shard: number): Promise<LaterWrites | undefined> {
    return (await this.#later).get(shard);
  }

  /** Resolves with the result of `read` when it is certain that the versions are of one moment. */
  async confirmed<T>(read: Promise<T>): Promise<T> {
    const [result] = await Promise.all([read, this.#confirmed]);
    return result;
  }

  add(service: ShardService): HeldShard {
    const shard = new MomentShard(this, service);
    this.#shards.push(shard);
    return shard;
  }

  /** Call it after all shards were added. */
  begin(): void {
    const paused = Promise.all(this.#shards.map((shard) => shard.paused));
    const resume = () => Promise.all(this.#shards.map((shard) => shard.resume()));
    this.#confirmed = paused.then(resume, (error: unknown) => {
      // The others need not wait; readers get the reason.
      resume().catch(() => undefined);
      throw error;
    });
    this.#confirmed.catch(() => undefined); // Readers get it.
    this.#later = paused.then((all) => {
      return all.some(({ hasTransactions }) => hasTransactions) ? this.#laterWrites() : new Map();
    });
    this.#later.catch(() => undefined); // Readers get it.
  }

  async #laterWrites(): Promise<ReadonlyMap<number, LaterWrites>> {
    const records = this.#shards.map(async (shard) => {
      return [shard.group, await shard.transactionRecords()] as const;
    });
    const writes = committedWrites(new Map(await Promise.all(records)));
    return new Map(Array.from(writes, ([shard, own]) => [shard, new LaterWrites(own)]));
  }
}

class MomentShard implements HeldShard {
  readonly paused: Promise<PausedShard>;
  readonly #moment: Moment;
  readonly #service: ShardService;

  constructor(moment: Moment, service: ShardService) {
    this.#moment = moment;
    this.#service = service;
    this.paused = service.pause().catch((error: unknown) => {
      throw versionLost(service, error);
    });
    this.paused.catch(() => undefined); // Readers get it.
  }

  get group(): number {
    return this.#service.group;
  }

  get held(): Promise<number> {
    return this.#moment.confirmed(this.paused.then(({ version }) => version));
  }

  async resume(): Promise<void> {
    const { resume } = await this.paused;
    await resume().catch((error: unknown) => {
      throw versionLost(this.#service, error);
    });
  }

  getSync(key: Uint8Array): Buffer | undefined {
    return this.#service.getSync(key, null);
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Buffer | undefined)[]> {
    const later = await this.#moment.laterIn(this.group);
    const at = pointAt((await this.paused).version);
    const values = await this.#moment.confirmed(this.#service.getMany(keys, at));
    return later?.over(keys, values) ?? values;
  }

  iterate(range: KeyRange): StoreCursor {
    const opened = this.#moment.laterIn(this.group).then(async (later) => {
      const cursor = await this.#cursor(range);
      return later?.overCursor(cursor, range) ?? cursor;
    });
    return new WaitingCursor(opened);
  }

  async transactionRecords(): Promise<StoreEntry[]> {
    const { hasTransactions } = await this.paused;
    if (!hasTransactions) return [];
    const records: StoreEntry[] = [];
    for await (const entries of pagesOf(await this.#cursor(recordKeys), recordsAtOnce)) {
      for (const entry of entries) records.push(entry);
    }
    return records;
  }

  release(): void {
    this.paused.then(
      (paused) => paused.close(),
      () => undefined, // Nothing is held.
    );
  }

  async #cursor(range: KeyRange): Promise<StoreCursor> {
    const { version } = await this.paused;
    const cursor = this.#service.iterate(range, pointAt(version));
    return readBy(cursor, (count) => this.#moment.confirmed(cursor.nextv(count)));
  }
}
