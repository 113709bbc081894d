/**
 * The lineage of a store: its id, and the ids of the stores from which it was restored. A store may
 * replace a backup only if their lineages share an id.
 *
 * A copy has the lineage of its source under `lineageKey`, as a JSON array, newest first:
 *
 *   ["3c1f...","9f86..."]    ids in hexadecimal
 */
import type { TransactionOperation } from '../../protocols/transaction/index.js';
import { localKeysStart } from '../../storage/state/index.js';

export const lineageKey: Uint8Array = Buffer.concat([localKeysStart, Buffer.from('lineage')]);

export interface Lineage {
  /** Hexadecimal. */
  readonly ids: readonly string[];
  /** False if the store may have further ancestors: releases up to 0.4.0 recorded none. */
  readonly isComplete: boolean;
}

/** The stores whose data a backup holds. */
export type BackupOwner =
  /** A new folder, or a backup by 0.3.0 or earlier. */
  | { readonly kind: 'unknown' }
  /** A backup by 0.4.0, which names the first store that wrote it. */
  | { readonly kind: 'named'; readonly ids: readonly [string] }
  | { readonly kind: 'lineage'; readonly ids: readonly string[] };

const idsMax = 64;

/** Keeps the newest ids and the oldest one, which all relatives share. */
export function joinedIds(...lists: (readonly string[])[]): string[] {
  const ids = [...new Set(lists.flat())];
  ids.splice(idsMax - 1, Math.max(0, ids.length - idsMax));
  return ids;
}

/** `hasFloor`: the store was restored, or has given up writes. */
export function lineageOf(
  storeId: string | null,
  record: Buffer | undefined,
  hasFloor: boolean,
): Lineage {
  const ancestors = record === undefined ? [] : (JSON.parse(record.toString()) as string[]);
  const ids = joinedIds(storeId === null ? [] : [storeId], ancestors);
  return { ids, isComplete: record !== undefined || !hasFloor };
}

export function lineageWrite(ids: readonly string[]): TransactionOperation {
  return { type: 'put', key: lineageKey, value: Buffer.from(JSON.stringify(ids)) };
}

export function idsOf(owner: BackupOwner): readonly string[] {
  return owner.kind === 'unknown' ? [] : owner.ids;
}

export function mayReplace({ ids, isComplete }: Lineage, owner: BackupOwner): boolean {
  // A process or a node of an early release does not report the id of its store.
  if (owner.kind === 'unknown' || ids.length === 0) return true;
  if (owner.ids.some((id) => ids.includes(id))) return true;
  // A store that 0.4.0 has restored continues the backups of its original, whose id it lacks.
  return owner.kind === 'named' && !isComplete;
}
