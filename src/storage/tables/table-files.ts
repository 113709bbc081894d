/** The parity that the addon keeps in each table's file (native/leveldb/table_parity.h). */

import { must } from '../../runtime/base/index.ts';
import { loadLevelCalls } from '../../runtime/kernel/index.ts';
import { storeError } from './leveldb-errors.ts';
import type { NamedTable } from './leveldb-version.ts';

/** In the order of the addon's numbers. */
const conditions = [
  'sound',
  'repaired',
  // The file cannot be written, so each process repairs it again when it reads it.
  'repaired in memory',
  'without parity',
  'beyond repair',
] as const;

export type TableCondition = (typeof conditions)[number];

/** Both methods block their thread and throw the store's errors. */
export interface TableFiles {
  /** Reads the whole file, and rewrites its damaged pages. */
  repair(path: string): TableCondition;
  /** Durably rewrites the parity after the table in its file. The caller has verified the table. */
  addParity(path: string, tableBytes: number): void;
}

/** Null without the addon. */
export function tableFiles(kernel: string | undefined): TableFiles | null {
  const calls = loadLevelCalls(kernel);
  if (calls === null) return null;
  return {
    repair: (path) => must(conditions[typed(() => calls.repairTable(path))], 'a known condition'),
    addParity: (path, tableBytes) => void typed(() => calls.addParity(path, tableBytes)),
  };
}

/**
 * Counts the records of a table that fail their own checksum, which no check of blocks finds.
 * The function blocks its thread. Undefined without the addon.
 */
export function recordCheckOf(kernel: string | undefined) {
  const calls = loadLevelCalls(kernel);
  if (calls === null) return undefined;
  return (folder: string, { number, bytes }: NamedTable): number =>
    typed(() => calls.wrongRecords(folder, number, bytes));
}

function typed<T>(call: () => T): T {
  try {
    return call();
  } catch (error) {
    throw storeError(error);
  }
}
