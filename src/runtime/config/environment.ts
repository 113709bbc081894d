/** The one place of the engine that reads environment variables and inherited thread data. */
import { getEnvironmentData } from 'node:worker_threads';

/** The variable PATH: where other programs are looked for. */
export function searchPath(): string {
  return process.env['PATH'] ?? '';
}

/** The file of faults that `themis chaos` names to its own processes. */
export function faultsFile(): string {
  return process.env['CHAOS_FAULTS'] ?? '';
}

/** Sizes of LevelDB's memtable and tables, in bytes. */
export interface TableSizes {
  readonly writeBufferBytes: number;
  readonly fileBytes: number;
  /** In place of the limits `indexCacheBytes` and `stateOpenFiles`; only with the addon. */
  readonly indexCacheBytes?: number;
  readonly openFiles?: number;
}

export const tableSizesKey = 'themis.tableSizes';

/**
 * Sizes that a test has set with `setEnvironmentData`, to reach many tables and deep levels with
 * little data. Every thread inherits them, and no option or variable of a deployment can set them.
 */
export function injectedTableSizes(): TableSizes | undefined {
  return getEnvironmentData(tableSizesKey) as TableSizes | undefined;
}
