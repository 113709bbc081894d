/**
 * The lineage of a store: its id, the ids of the stores from which it was restored, and the last
 * loss of its data. A store may replace a backup only if their lineages share an id. After a loss,
 * the backup must also have that loss: any other backup may have the last copy of the lost keys.
 *
 * A copy has the lineage of its source under `lineageKey`, as JSON, with the newest id first:
 *
 *   {"ids":["3c1f...","9f86..."],"loss":"5be2..."}    all in hexadecimal; `loss` may be null
 */
import { createHash } from 'node:crypto';
import type { TransactionOperation } from '../../protocols/transaction/index.js';
import { eraOf, localKeysStart } from '../../storage/state/index.js';

export const lineageKey: Uint8Array = Buffer.concat([localKeysStart, Buffer.from('lineage')]);

/** The part of a lineage that a copy records. */
export interface LineageRecord {
  /** Hexadecimal. */
  readonly ids: readonly string[];
  /** Identifies the last loss, in hexadecimal. Null if the data has had none. */
  readonly loss: string | null;
}

export interface Lineage extends LineageRecord {
  /** False if the store may have further ancestors: releases up to 0.4.0 recorded none. */
  readonly isComplete: boolean;
}

/** The stores whose data a backup holds. */
export type BackupOwner =
  /** A new folder, or a backup by 0.3.0 or earlier. */
  | { readonly kind: 'unknown' }
  /** A backup by 0.4.0, which names the first store that wrote it. */
  | { readonly kind: 'named'; readonly ids: readonly [string] }
  | ({ readonly kind: 'lineage' } & LineageRecord);

const idsMax = 64;

/** Keeps the newest ids and the oldest one, which all relatives share. */
export function joinedIds(...lists: (readonly string[])[]): string[] {
  const ids = [...new Set(lists.flat())];
  ids.splice(idsMax - 1, Math.max(0, ids.length - idsMax));
  return ids;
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

export function lineageOf(storeId: string | null, sources: LineageSources): Lineage {
  const { record, floor, discards } = sources;
  const inherited: LineageRecord = record ? JSON.parse(`${record}`) : { ids: [], loss: null };
  const era = eraOf(floor ?? undefined);
  const ownLosses = [
    ...(era === 0 ? [] : [`era ${era}`]),
    ...(discards ?? []),
    ...(record === null || floor === null || discards === null ? ['unreadable'] : []),
  ];
  return {
    ids: joinedIds(storeId === null ? [] : [storeId], inherited.ids),
    loss: ownLosses.length === 0 ? inherited.loss : lossId([inherited.loss ?? '', ...ownLosses]),
    isComplete: Boolean(record) || floor === undefined,
  };
}

export function lossId(causes: readonly (string | Uint8Array)[]): string {
  const hash = createHash('sha256');
  for (const cause of causes) hash.update(cause).update('\n');
  return hash.digest('hex').slice(0, 32);
}

export function lineageWrite({ ids, loss }: LineageRecord): TransactionOperation {
  return { type: 'put', key: lineageKey, value: Buffer.from(JSON.stringify({ ids, loss })) };
}

export function idsOf(owner: BackupOwner): readonly string[] {
  return owner.kind === 'unknown' ? [] : owner.ids;
}

export function isRelated({ ids, isComplete }: Lineage, owner: BackupOwner): boolean {
  // A process or a node of an early release does not report the id of its store.
  if (idsOf(owner).length === 0 || ids.length === 0) return true;
  if (idsOf(owner).some((id) => ids.includes(id))) return true;
  // A store that 0.4.0 has restored continues the backups of its original, whose id it lacks.
  return owner.kind === 'named' && !isComplete;
}

/** Whether the backup may have keys or writes that the store has lost. */
export function precedesLoss({ loss }: Lineage, owner: BackupOwner): boolean {
  return loss !== null && (owner.kind !== 'lineage' || owner.loss !== loss);
}
