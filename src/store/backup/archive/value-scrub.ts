/**
 * Scrubs archived large values. A base reuses values that were copied long ago, so one corrupt
 * value would spoil every later base. A corrupt value is rewritten under its name, which also
 * repairs earlier moments.
 *
 * A value's identity fixes its offset in the scrub period. A scrub reads the values whose offset
 * has passed since the previous base, so it needs no state. It then continues with the next values,
 * up to a budget of bytes.
 */

import { keyOf } from '../../../protocols/transaction/index.ts';
import { isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { ArchiveObjects } from './archive-objects.ts';
import { type JobDeps, keysText } from './lacking-values.ts';
import { readValue, repairValue } from './large-values.ts';
import type { HeldCut } from './store-cuts.ts';

export interface ReusedValue {
  /** The key as a Latin-1 string. */
  readonly key: string;
  readonly name: string;
}

export interface ScrubPlan {
  readonly values: readonly ReusedValue[];
  /** The times of the previous base and of the new base. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** Sorts the values by how soon after `fromMs` each is due. */
export function scrubOrder({
  values,
  fromMs,
  toMs,
}: ScrubPlan): (ReusedValue & { readonly isDue: boolean })[] {
  const periodMs = limits.archiveScrubMs;
  const timed = values.map((value) => {
    const offsetMs = Number.parseInt(value.name.slice(-12), 16) % periodMs;
    const inMs = (offsetMs + periodMs - (fromMs % periodMs)) % periodMs;
    return { ...value, inMs, isDue: inMs < toMs - fromMs };
  });
  return timed.sort((a, b) => a.inMs - b.inMs);
}

/** `held` is the moment of the base. */
export async function scrubValues(
  deps: JobDeps,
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
      if (isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) await repair(deps, archive, held, value);
      else if (!isThemisError(error, 'THEMIS_BLOB_LOST')) throw error;
    }
  }
}

async function repair(
  { events, shipped }: JobDeps,
  archive: ArchiveObjects,
  held: HeldCut,
  { key, name }: ReusedValue,
): Promise<void> {
  const entry = await held.entry(keyOf(key));
  if (entry.type !== 'blob') return;
  const damaged = `The archive's copy of ${keysText([entry.key])} was damaged`;
  try {
    shipped(await repairValue(archive, name, held.readLarge(entry.value)));
    events.record('warn', 'archive value mended', `${damaged}, and is written again.`);
  } catch (error) {
    if (!isThemisError(error, 'THEMIS_BLOB_LOST')) throw error;
    events.record('error', 'archive lacks value', `${damaged}, and the store cannot read its own.`);
  }
}
