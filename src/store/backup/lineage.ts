/**
 * The lineage of a store: the log position that it has reached, the positions at which its data
 * left its ancestors, and the last loss of that data. A backup has the lineage of its source.
 *
 * A store may replace a backup only if the backup is one of its past states: the lineage of the
 * store has the backup's writer, at or after the backup's position and in the same runs (runs.ts),
 * and both have the same loss.
 * Any other backup may have the last copy of a write.
 *
 * A copy has the lineage of its source under `lineageKey`, as JSON:
 *
 *   {"stores":[{"id":"3c1f...","position":[17],"runs":["AAB..."]}],"loss":null,"isComplete":true}
 */
import { createHash } from 'node:crypto';
import type { TransactionOperation } from '../../protocols/transaction/index.ts';
import { eraOf, localKeysStart, logIndexesMax, Runs } from '../../storage/state/index.ts';

export const lineageKey: Uint8Array = Buffer.concat([localKeysStart, Buffer.from('lineage')]);

/** A log index for each group, by its number. Null if it was not recorded. */
export type LogPosition = readonly number[] | null;

/** The record of runs for each group, in Base64. */
export type RunRecords = readonly (string | null)[];

export interface StoreState {
  /** Hexadecimal. */
  readonly id: string;
  readonly position: LogPosition;
  /** Absent if they were not recorded. */
  readonly runs?: RunRecords | undefined;
}

export interface Lineage {
  /** The store and then its ancestors, newest first. */
  readonly stores: readonly StoreState[];
  /** Identifies the last loss, in hexadecimal. Null if the data has had none. */
  readonly loss: string | null;
  /** False if the store may have further ancestors, which were not recorded. */
  readonly isComplete: boolean;
}

const storesMax = 64;
/** A copy keeps so many runs of each ancestor, so that its record stays small. */
const inheritedRunsMax = 256;
/** An archive learns of so many runs at each open. Commands write in runs without an archive. */
const archivedRunsMax = 16;

/** Keeps the first state of each store, for the newest stores and the oldest one. */
export function joinedStores(...lists: (readonly StoreState[])[]): StoreState[] {
  const stores = lists.flat().filter(({ id }, at, all) => {
    return all.findIndex((one) => one.id === id) === at;
  });
  stores.splice(storesMax - 1, Math.max(0, stores.length - storesMax));
  return stores;
}

/** Takes the versions of shards as their logs count them, without the version floor. */
export function positionOf(versions: Iterable<readonly [group: number, number]>): number[] {
  const position: number[] = [];
  for (const [group, version] of versions) position[group] = version % logIndexesMax;
  return Array.from(position, (index) => index ?? 0);
}

/** The records of a store that make its lineage. Each is null if it lies in a lost range. */
export interface LineageSources {
  /** Under `lineageKey`. */
  readonly record: Buffer | undefined | null;
  /** The store has a version floor if it was restored, or has given up writes. */
  readonly floor: Uint8Array | undefined | null;
  /** The keys within `discardKeys`. */
  readonly discards: readonly Uint8Array[] | null;
}

export function lineageOf(own: StoreState | null, sources: LineageSources): Lineage {
  const { record, floor, discards } = sources;
  const unrecorded = { stores: [], loss: null, isComplete: floor === undefined };
  const inherited: Lineage = record ? JSON.parse(`${record}`) : unrecorded;
  const era = eraOf(floor ?? undefined);
  const ownLosses = [
    ...(era === 0 ? [] : [`era ${era}`]),
    ...(discards ?? []),
    ...(record === null || floor === null || discards === null ? ['unreadable'] : []),
  ];
  return {
    stores: joinedStores(own === null ? [] : [own], inherited.stores),
    loss: ownLosses.length === 0 ? inherited.loss : lossId([inherited.loss ?? '', ...ownLosses]),
    isComplete: inherited.isComplete,
  };
}

export function lossId(causes: readonly (string | Uint8Array)[]): string {
  const hash = createHash('sha256');
  for (const cause of causes) hash.update(cause).update('\n');
  return hash.digest('hex').slice(0, 32);
}

export function lineageWrite(lineage: Lineage): TransactionOperation {
  const newest = (text: string | null) => text && runsIn(text).newest(inheritedRunsMax).toBase64();
  const stores = lineage.stores.map((state) => ({ ...state, runs: state.runs?.map(newest) }));
  const value = Buffer.from(JSON.stringify({ ...lineage, stores }));
  return { type: 'put', key: lineageKey, value };
}

export function newestRuns(runs: RunRecords | null | undefined): RunRecords | undefined {
  return runs?.map((text) => text && runsIn(text).tail(archivedRunsMax).toBase64());
}

/** Adds the result of a later `newestRuns` of the same store. */
export function continuedRuns(runs: RunRecords, newest: RunRecords): RunRecords {
  return newest.map((text, group) => runsIn(runs[group]).continuedBy(runsIn(text)).toBase64());
}

function runsIn(text: string | null | undefined): Runs {
  return new Runs(Buffer.from(text ?? '', 'base64'));
}

/**
 * - `past`: the backup is a past state of the store.
 * - `unrelated`: the backup is of another store.
 * - `other loss`: only one of the two has had a loss.
 * - `ahead`: the backup's writer went on after the store's data left it, or is another copy.
 */
export type BackupRelation = 'past' | 'unrelated' | 'other loss' | 'ahead';

export function relationOf(backup: Lineage, store: Lineage): BackupRelation {
  const [writer] = backup.stores;
  const known = store.stores.find(({ id }) => id === writer?.id);
  // A backup from before stores had ids names none.
  const isNamed = writer !== undefined && store.stores.length > 0;
  // A store that was restored without a lineage continues the backups of its unnamed original.
  const mayDescend = writer?.position === null && !store.isComplete;
  const isRelated = backup.stores.some(({ id }) => store.stores.some((one) => one.id === id));
  if (isNamed && !isRelated && !mayDescend) return 'unrelated';
  if (backup.loss !== store.loss) return 'other loss';
  if (!isNamed || writer.position === null) return 'past';
  const isReached = writer.position.every((index, group) => {
    if (index > (known?.position?.[group] ?? -1)) return false;
    const run = runsIn(writer.runs?.[group]).idAt(index);
    return known?.runs === undefined || runsIn(known.runs[group]).has(run, index);
  });
  return isReached ? 'past' : 'ahead';
}
