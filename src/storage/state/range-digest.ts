/**
 * Hashes a range of the state, in a compute thread, for the comparison of replicas. Each key is
 * read twice at one snapshot: a scan merges all of LevelDB's levels, whereas a get stops at the
 * first level that has the key. Keys are user keys in hexadecimal, which keeps their order.
 */
import { limits } from '../../runtime/config/index.ts';
import { StateHash } from '../wal/index.ts';
import { readMeta } from './kv/state-meta.ts';
import { toStoredKey, toUserKey, userKeysEnd } from './records/state-key.ts';
import { checkCurrent, recordVersion, valueBytes } from './records/state-record.ts';
import type { SnapshotTaskDeps } from './snapshot-task.ts';

export interface DigestQuery {
  readonly from: string;
  /** Gives a hash for each key, over a shorter range. */
  readonly listsKeys: boolean;
}

/** Equal for equal states of one index. */
export interface RangeDigest {
  readonly index: number;
  /** The first key after the range; null at the end of the state. */
  readonly next: string | null;
  readonly hash: string;
  /** Whether a get of some key disagrees with the scan. */
  readonly isMisread: boolean;
  /** Empty without `listsKeys`. */
  readonly keys: readonly DigestedKey[];
}

export type DigestedKey = readonly [key: string, hash: string, isMisread: boolean];

/** Keys between two calls of `check`, which may rest. */
const readAhead = 128;
/** Bytes of a listed key's hash. */
const hashBytes = 8;

interface DigestDeps extends Pick<SnapshotTaskDeps, 'store' | 'kernel' | 'check'> {
  /** Called once later applies can no longer affect the digest. */
  readonly begun?: () => void;
}

/** Throws THEMIS_STATE_CORRUPT when a record fails its checks. */
export async function digestRange(
  { from, listsKeys }: DigestQuery,
  { store, kernel, begun, check }: DigestDeps,
): Promise<RangeDigest> {
  const state = store.snapshot();
  begun?.();
  const iterator = state.iterate({ gte: toStoredKey(Buffer.from(from, 'hex')), lt: userKeysEnd });
  const crcOf = (bytes: Uint8Array): number => kernel.crc32c(bytes, 0, bytes.length, 0);
  const whole = new StateHash();
  const keys: DigestedKey[] = [];
  const left = { keys: limits.comparisonStepKeys, bytes: limits.comparisonStepBytes };
  let listBytesLeft = limits.comparisonListBytes;
  let isMisread = false;
  try {
    const { appliedIndex: index } = await readMeta(state, kernel);
    const upTo = (next: string | null) => ({
      index,
      next,
      hash: `${whole.value}`,
      isMisread,
      keys,
    });
    for (;;) {
      check?.();
      const entries = await iterator.nextv(readAhead);
      if (entries.length === 0) return upTo(null);
      const gotten = await state.getMany?.(entries.map(([stored]) => stored));
      for (const [at, [stored, record]] of entries.entries()) {
        const key = toUserKey(stored);
        // Ends by keys and not by pages, whose borders differ between replicas.
        if (Math.min(left.keys, left.bytes, listBytesLeft) <= 0) return upTo(key.toString('hex'));
        checkCurrent(kernel, key, record);
        const value = valueBytes(record);
        const hash = listsKeys ? new StateHash() : whole;
        hash.add(crcOf(key), key.length, crcOf(value), value.length, recordVersion(record));
        const differs = gotten !== undefined && gotten[at]?.equals(record) !== true;
        isMisread ||= differs;
        left.keys--;
        left.bytes -= key.length + value.length;
        if (!listsKeys) continue;
        keys.push([key.toString('hex'), `${hash.value}`, differs]);
        listBytesLeft -= key.length + hashBytes;
      }
    }
  } finally {
    await iterator.close();
    await state.close();
  }
}
