/**
 * Restores into a store that is open, such as a cluster of nodes.
 *
 *   1  admit   the store is empty, or has an unfinished restore
 *   2  check   read the whole source
 *   3  claim   write the restore record, which refuses other restores, new clients and all writes
 *              of clients. A new restore then checks again that the store is empty
 *   4  floor   raise the versions of all shards, and record the source's lineage
 *   5  copy    write the differences; after a lost leader, resume at the last key known to be equal
 *   6  finish  delete the record
 *
 * The restore of a range skips 1 and 4, and refuses no clients. A dry run only counts the
 * differences after 2.
 */
import { randomUUID } from 'node:crypto';
import { harmless, isThemisError, type KeyRange, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { keepProcessAlive, type Timing } from '../../runtime/io/index.ts';
import {
  asInternal,
  floorAbove,
  sagaKeysStart,
  userRange,
  versionFloorKey,
} from '../../storage/state/index.ts';
import {
  type DataStore,
  decodeRestore,
  type RestoreRecord,
  refuseHalfRestored,
  restoreKey,
} from '../contract/index.ts';
import { lineageWrite } from './lineage.ts';
import { Mirror, type MirrorCounts } from './mirror.ts';
import { type OutageDeps, repeated } from './outages.ts';
import type { Pace } from './pace.ts';
import { RestoreClaim } from './restore-claim.ts';
import {
  type BeforeFinish,
  checkSource,
  dataRange,
  type RestoreProgress,
  type RestoreSource,
  withoutExpired,
} from './restore-source.ts';

export interface FillDeps extends Timing {
  readonly source: RestoreSource;
  readonly store: DataStore;
  /** Names the store in messages. */
  readonly location: string;
  /** Null for the whole store. */
  readonly range: KeyRange | null;
  readonly pace: Pace;
  readonly isDryRun?: boolean;
  readonly beforeFinish?: BeforeFinish | undefined;
}

export function fillStore(deps: FillDeps): Promise<RestoreProgress> {
  const release = keepProcessAlive();
  return new Fill(deps).run().finally(release);
}

class Fill {
  readonly #deps: FillDeps;
  readonly #outages: OutageDeps;
  readonly #counts: MirrorCounts = { entries: 0, bytes: 0, written: 0, deleted: 0 };
  readonly #owner = randomUUID();
  readonly #claim: RestoreClaim;

  constructor(deps: FillDeps) {
    const { store, source, range, clock, timers, pace } = deps;
    this.#deps = deps;
    this.#outages = { clock, timers, check: () => pace.in('copy').pace(0) };
    const about = { source: source.location, startedMs: clock.wallMs(), isRange: range !== null };
    const describe = () => ({ ...about, entries: this.#counts.entries });
    this.#claim = new RestoreClaim({ store, clock, timers, owner: this.#owner, describe });
  }

  async run(): Promise<RestoreProgress> {
    const { source, store, range, pace, clock, beforeFinish } = this.#deps;
    const keys = range === null ? dataRange : userRange(range);
    await repeated(this.#outages, () => this.#admit());
    const nowMs = (store.expiryClock ?? clock).wallMs();
    const { entries, expired } = await checkSource(source, keys, pace, nowMs);
    // A range is restored into a live store, whose watches would see an expired value as a put.
    const copy = () => this.#copy(range === null ? source : withoutExpired(source, nowMs), keys);
    const progress = () => {
      return {
        ...this.#counts,
        entries,
        expired,
        written: Math.min(entries, this.#counts.written),
      };
    };
    if (this.#deps.isDryRun === true) return copy().then(progress);
    let isUntouched = false;
    await repeated(this.#outages, async () => {
      const found = await this.#admit();
      if (found?.owner !== this.#owner) isUntouched = !this.#continues(found);
      await this.#claim.take(found, async () => this.#outages.check());
    });
    try {
      const isEmpty = () => repeated(this.#outages, () => hasNoData(store));
      if (range === null && isUntouched && !(await isEmpty())) throw this.#notEmpty();
      if (range === null) await repeated(this.#outages, () => this.#succeedSource());
      isUntouched = false;
      await copy();
      await repeated(this.#outages, async () => beforeFinish?.(store));
      await repeated(this.#outages, () => this.#claim.finish());
    } catch (error) {
      await (isUntouched ? this.#claim.finish() : this.#claim.leave()).catch(
        harmless('the claim lapses'),
      );
      throw isUntouched ? error : unfinished(error);
    }
    return progress();
  }

  /**
   * Throws unless the store may be restored into. Returns the record of an earlier restore, or
   * null.
   */
  async #admit(): Promise<RestoreRecord | null> {
    const { store, range } = this.#deps;
    // Read the entries first: a concurrent restore writes its record before any entry.
    const isEmpty = range !== null || (await hasNoData(store));
    const found = decodeRestore(await store.get(restoreKey));
    if (range !== null) refuseHalfRestored(found);
    if (isEmpty || this.#continues(found)) return found;
    throw this.#notEmpty();
  }

  #continues(found: RestoreRecord | null): boolean {
    return found?.isRange === (this.#deps.range !== null) && found.isAwaited !== true;
  }

  #notEmpty(): ThemisError {
    const message =
      `${this.#deps.location} has entries or sagas, which a restore would replace; nothing was ` +
      'written. Restore into a new cluster.';
    return new ThemisError('THEMIS_STORE_NOT_EMPTY', message);
  }

  async #succeedSource(): Promise<void> {
    const { source, store, clock } = this.#deps;
    const record = await store.get(versionFloorKey);
    const target = { record, splits: store.router !== undefined };
    const original = await source.floorRecord();
    await this.#claim.writeFloor(floorAbove(original, target, clock.wallMs()));
    await this.#claim.write([lineageWrite(await source.lineage())]);
  }

  #copy(source: RestoreSource, keys: KeyRange): Promise<void> {
    const { store: target, pace, isDryRun } = this.#deps;
    let range = keys;
    let mirror: Mirror;
    const hasAdvanced = (): boolean => {
      const { equalUpTo } = mirror;
      const { gte: _, ...others } = range;
      if (equalUpTo !== null) range = { ...others, gt: equalUpTo };
      return equalUpTo !== null;
    };
    return repeated({ ...this.#outages, hasAdvanced }, () => {
      mirror = new Mirror({
        source,
        target,
        range,
        wholeBytesMax: limits.valueBytesMax,
        copy: null,
        counts: this.#counts,
        ...pace.in('copy'),
        writeBatch: isDryRun === true ? null : (operations) => this.#claim.write(operations),
        restoreOwner: this.#owner,
      });
      return mirror.run();
    });
  }
}

async function hasNoData(store: DataStore): Promise<boolean> {
  const sagasEnd = Buffer.concat([sagaKeysStart, Buffer.from([0xff])]);
  for (const range of [userRange({}), { gte: sagaKeysStart, lt: sagasEnd }]) {
    const cursor = store.iterate(asInternal(range));
    if ((await cursor.nextv(1).finally(() => cursor.close())).length > 0) return false;
  }
  return true;
}

function unfinished(error: unknown): unknown {
  if (!isThemisError(error) || error.code === 'THEMIS_RESTORE_RUNNING') return error;
  if (error.code === 'THEMIS_BATCH_TOO_LARGE') {
    const advice = 'Restore into a new cluster with a larger segmentBytes.';
    return new ThemisError(error.code, `A value does not fit one file of the log. ${advice}`);
  }
  const next = 'The restore is unfinished; the next one goes on from here.';
  return new ThemisError(error.code, `${error.message} ${next}`, error);
}
