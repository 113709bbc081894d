/** The expiry and the conditions of a streamed value. They apply when its last byte is stored. */
import {
  type Fence,
  fenceKeyOf,
  type LeaseArbitration,
  readFence,
} from '../../protocols/leases/index.ts';
import type {
  Attempt,
  TransactionOperation,
  Transactions,
} from '../../protocols/transaction/index.ts';
import { ThemisError } from '../../runtime/base/index.ts';
import type { WriteOrder } from './ordered-writes.ts';
import { runOwnTransaction } from './own-transaction.ts';
import type { WriteOperation } from './write-operation.ts';

export interface StreamTerms {
  readonly ttlMs?: number | undefined;
  readonly expiresMs?: number | undefined;
  /** The version that the key must have; 0 for no value. */
  readonly version?: number | undefined;
  readonly lease?: Fence | undefined;
}

export interface GuardingStore {
  readonly order: WriteOrder;
  readonly transactions: Transactions;
  readonly arbitration: LeaseArbitration;
  readonly router?: { shardOf(key: Uint8Array): number } | undefined;
}

export function isGuarded({ version, lease }: StreamTerms): boolean {
  return version !== undefined || lease !== undefined;
}

/**
 * Commits a streamed value in a transaction, after the earlier calls on its key. Throws
 * THEMIS_VERSION_CONFLICT and THEMIS_FENCED.
 */
export async function writeGuarded(
  { order, transactions, arbitration, router }: GuardingStore,
  operation: WriteOperation,
  { version, lease }: StreamTerms,
): Promise<void> {
  const { key, type } = operation;
  const run = async (attempt: Attempt): Promise<void> => {
    if (lease !== undefined) await readFence(attempt, arbitration, lease);
    if (version === undefined || (await attempt.versionOf(key)) === version) return;
    const state = version === 0 ? 'has a value' : `no longer has the version ${version}`;
    const message = `The key ${state}, so the stream was not stored; read the key again.`;
    throw new ThemisError('THEMIS_VERSION_CONFLICT', message);
  };
  const commit = async (attempt: Attempt): Promise<void> => {
    const isApart = lease && router?.shardOf(fenceKeyOf(lease.name)) !== router?.shardOf(key);
    if (type === 'blob' && isApart) throw leaseApart();
    await attempt.commit([operation as TransactionOperation]);
  };
  const reserved = order.reserve([key], key.length);
  try {
    await reserved.granted;
    await order.whenVisible([key]);
    await runOwnTransaction(transactions, { run, commit });
  } finally {
    reserved.release();
  }
}

function leaseApart(): ThemisError {
  const message =
    'A large streamed value and its lease lie in different shards; nothing was written. Give the ' +
    "key and the lease's name the same part in braces.";
  return new ThemisError('THEMIS_ACROSS_SHARDS', message);
}
