/**
 * A base refers to large values that were copied long before it, so one that rots would spoil
 * every later base. They are read again, and mended under their names, which makes the earlier
 * moments whole, too.
 *
 * Each value has a fixed place in a period, by its identity. A scrub reads those whose place has
 * come since the base before, so it needs no state; then the next ones, up to a number of bytes.
 */

import { keyOf } from '../../../protocols/transaction/index.js';
import { isThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { ArchiveObjects } from './archive-objects.js';
import { keysText, type LackingValuesDeps } from './lacking-values.js';
import { mendValue, readValue } from './large-values.js';
import type { HeldCut } from './store-cuts.js';

export interface ReusedValue {
  /** A character for each byte. */
  readonly key: string;
  readonly name: string;
}

export interface ScrubPlan {
  readonly values: readonly ReusedValue[];
  /** The times of the base before, and of the one that names the values. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** In the order in which their places come after `fromMs`. */
export function scrubOrder({
  values,
  fromMs,
  toMs,
}: ScrubPlan): (ReusedValue & { readonly isDue: boolean })[] {
  const periodMs = limits.archiveScrubMs;
  const placed = values.map((value) => {
    const placeMs = Number.parseInt(value.name.slice(-12), 16) % periodMs;
    const inMs = (placeMs + periodMs - (fromMs % periodMs)) % periodMs;
    return { ...value, inMs, isDue: inMs < toMs - fromMs };
  });
  return placed.sort((a, b) => a.inMs - b.inMs);
}

/** `held` is the moment of the base. */
export async function scrubValues(
  deps: LackingValuesDeps,
  archive: ArchiveObjects,
  held: HeldCut,
  plan: ScrubPlan,
): Promise<void> {
  let bytes = 0;
  for (const value of scrubOrder(plan)) {
    if (!value.isDue && bytes >= limits.archiveScrubBytes) return;
    try {
      for await (const chunk of readValue(archive, value.name)) bytes += chunk.length;
    } catch (error) {
      if (isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) await mend(deps, archive, held, value);
      else if (!isThemisError(error, 'THEMIS_BLOB_LOST')) throw error;
    }
  }
}

async function mend(
  { events, shipped }: LackingValuesDeps,
  archive: ArchiveObjects,
  held: HeldCut,
  { key, name }: ReusedValue,
): Promise<void> {
  const entry = await held.entry(keyOf(key));
  if (entry.type !== 'blob') return;
  const damaged = `The archive's copy of ${keysText([entry.key])} was damaged`;
  try {
    shipped(await mendValue(archive, name, held.readLarge(entry.value)));
    events.record('warn', 'archive value mended', `${damaged}, and is written again.`);
  } catch (error) {
    if (!isThemisError(error, 'THEMIS_BLOB_LOST')) throw error;
    events.record('error', 'archive lacks value', `${damaged}, and the store cannot read its own.`);
  }
}
