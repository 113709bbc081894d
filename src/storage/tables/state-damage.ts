/** Damage of a state and of its tables, as the fields that decide its repair. */
import { type ErrorHints, ThemisError } from '../../runtime/base/index.ts';

/** Plain data, sent between threads and kept in the corruption marker. */
export interface StateDamage {
  /** An input of the repair table. `unreadable` may pass, so no file is discarded because of it. */
  readonly cause: 'damaged' | 'unreadable';
  /** The numbers of the tables at fault; none if the fault lies elsewhere, or is not located. */
  readonly tables: readonly number[];
  /** A record failed its own checksum, which no check of blocks finds. */
  readonly isWrongRecord: boolean;
  /** For people only. */
  readonly why: string;
}

const tablePath = /(?:^|[/\\])(\d+)\.(?:ldb|sst)$/;

/** Damage that a check has found. */
export function stateDamage(why: string, hints: ErrorHints = {}): StateDamage {
  const { errno, files = [], isWrongRecord = false } = hints;
  const tables = files.flatMap((file) => tablePath.exec(file)?.[1] ?? []).map(Number);
  return { cause: errno === 'EIO' ? 'unreadable' : 'damaged', tables, isWrongRecord, why };
}

/** A failed system call shows no damage, unless it has found a file missing. */
export function damageBehind({ code, message, hints }: ThemisError): StateDamage {
  const damage = stateDamage(message, hints);
  const isUnproven = code === 'THEMIS_IO' && hints.errno !== 'ENOENT';
  return isUnproven ? { ...damage, cause: 'unreadable' } : damage;
}

export function tablesDamaged(message: string, files: readonly string[]): ThemisError {
  return new ThemisError('THEMIS_STATE_CORRUPT', message, undefined, { files });
}

/** Plain data, sent between threads. Both bounds are stored keys, and belong to the range. */
export interface DamagedKeyRange {
  readonly first: Uint8Array;
  readonly last: Uint8Array;
  /** Whether an older table has keys in the range, whose replacements may be lost. */
  readonly hidesOlder: boolean;
  /** No lost record has a higher version. */
  readonly newestVersion: number;
}

/** Plain data, sent between threads. */
export interface TableLosses {
  /** Tables that are damaged beyond repair. One whose data blocks are all sound adds no range. */
  readonly tables: readonly string[];
  readonly ranges: readonly DamagedKeyRange[];
}

/** The tables that a restore reads whole. */
export interface SuspectTables {
  /** The numbers of the tables in which damage was found. */
  readonly numbers: readonly number[];
  /** A state that the result replaces, or null. Tables that it lacks are verified before it goes. */
  readonly replaced: string | null;
}
