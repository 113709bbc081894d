/** Adds the expected number of entries to the progress of a backup or a restore. */
import { harmless } from '../../runtime/base/index.ts';
import type { StoreSpace } from '../contract/index.ts';
import type { BackupOptions, BackupProgress } from './pace.ts';

/**
 * The first phase has the estimate of the source's `space`, once that arrives. A later phase has
 * the count of the phase before it.
 */
export function withTotals(options: BackupOptions, space: StoreSpace | undefined): BackupOptions {
  const { onProgress } = options;
  if (onProgress === undefined) return options;
  let total: BackupProgress['total'];
  let last: BackupProgress | null = null;
  space?.totals().then(({ keys }) => {
    total ??= { entries: keys, isExact: false };
  }, harmless('the progress then has no total'));
  return {
    ...options,
    onProgress: (progress) => {
      if (last !== null && last.phase !== progress.phase) {
        total = { entries: last.entries, isExact: true };
      }
      last = progress;
      const isUsable = total !== undefined && progress.entries <= total.entries;
      onProgress(isUsable ? { ...progress, total } : progress);
    },
  };
}
