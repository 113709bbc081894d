/** The record of a running restore. It is in the store from the first write until the last. */
import { ThemisError } from '../../runtime/base/index.ts';
import { localKeysStart } from '../../storage/state/index.ts';
import type { PublicStore } from './public-store.ts';

export const restoreKey: Uint8Array = Buffer.concat([localKeysStart, Buffer.from('restore')]);

export interface UnfinishedRestore {
  /** The backup or archive, as the restoring process named it. */
  readonly source: string;
  readonly startedMs: number;
  /** The number of entries that it has read from the source. */
  readonly entries: number;
  /** It replaces a range of a store that is in use; otherwise it fills the whole store. */
  readonly isRange: boolean;
  /** No restore has begun: a new cluster waits for one, because its archive has data. */
  readonly isAwaited?: boolean;
}

/** Stored as JSON. */
export interface RestoreRecord extends UnfinishedRestore {
  /** The process that restores; null after it has stopped in an orderly way. */
  readonly owner: string | null;
  /** A heartbeat: it rises while the owner runs. */
  readonly beat: number;
  /**
   * Numbers of the keys that fence the owner's writes; absent in records of earlier versions.
   * Negative numbers are the gates, which outlast their owner.
   */
  readonly fences?: readonly number[];
}

export function decodeRestore(value: Buffer | undefined): RestoreRecord | null {
  return value === undefined ? null : (JSON.parse(value.toString()) as RestoreRecord);
}

export async function unfinishedRestore(
  store: Pick<PublicStore, 'get'>,
  snapshot?: number,
): Promise<UnfinishedRestore | null> {
  return decodeRestore(await store.get(restoreKey, snapshot));
}

/** Why the store lacks entries, and what to do; without the last full stop. */
export function restoreText({ source, startedMs, isAwaited }: UnfinishedRestore): string {
  if (isAwaited === true) {
    return (
      `This cluster is empty, and its archive ${source} belongs to an earlier store. Run "themis ` +
      `restore ${source} --endpoints ...", or give the nodes another archive to start without data`
    );
  }
  const begun = `The restore from ${source}, begun at ${new Date(startedMs).toISOString()}`;
  return `${begun}, is unfinished. Wait for its end; if it was interrupted, run it again`;
}

/** Throws THEMIS_RESTORE_UNFINISHED for a store that has only a part of its entries. */
export function refuseHalfRestored(restore: UnfinishedRestore | null): void {
  if (restore === null || restore.isRange) return;
  throw new ThemisError('THEMIS_RESTORE_UNFINISHED', `${restoreText(restore)}.`);
}

export function restoreFenceKey(fence: number): Uint8Array {
  return Buffer.concat([restoreKey, Buffer.from(`/${fence}`)]);
}

export function restoreRunning(other: RestoreRecord | null): ThemisError {
  const message =
    other === null
      ? 'Another restore into this store has just finished; this one writes nothing more.'
      : `Another restore into this store is running, from ${other.source}. Wait for its end, or ` +
        'stop it first.';
  return new ThemisError('THEMIS_RESTORE_RUNNING', message);
}
