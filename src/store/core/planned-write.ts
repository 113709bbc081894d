/**
 * A write that reads and proposes within one tick. No other write can come between, so it is
 * serializable without the tracking of a transaction.
 */
import { nameOf, type TransactionOperation } from '../../protocols/transaction/index.js';
import { isThemisError, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { WritePlan } from '../contract/index.js';
import type { WriteOrder } from '../writes/index.js';
import type { StoreShard } from './store-shard.js';

/** See `PublicStore.writePlanned`. */
export function writePlanned(
  shard: StoreShard,
  order: WriteOrder,
  inlineBytesMax: number,
  plan: WritePlan,
): Promise<boolean> | false {
  const { proposedVersion } = shard;
  const isOver = shard.expiredBy(shard.wallMs);
  let firstExpiryMs = Number.POSITIVE_INFINITY;
  const hasExpired = (expiresMs: number, key: Uint8Array): boolean => {
    if (isOver(expiresMs, key)) return true;
    if (expiresMs !== 0) firstExpiryMs = Math.min(firstExpiryMs, expiresMs);
    return false;
  };
  const operations = plan((key) => shard.getNear(nameOf(key), key, hasExpired));
  // The plan has read proposed values. Only the commit of a write shows that they are committed.
  if (operations === null || operations.length === 0) return false;
  const isLarge = (one: TransactionOperation) =>
    one.type === 'put' && one.value.length > inlineBytesMax;
  if (operations.length > limits.plannedOperationsMax || operations.some(isLarge)) return false;
  // The write may have to wait for room in the log, or for an earlier call on its keys.
  const check = (): void => {
    if (shard.proposedVersion === proposedVersion && shard.wallMs < firstExpiryMs) return;
    throw new ThemisError('THEMIS_TRANSACTION_CONFLICT', 'The write has waited; plan it again.');
  };
  const send = async () => shard.writeChecked(operations, { check, expiresMs: firstExpiryMs });
  return order.commit(operations, send).then(() => true, falseOnConflict);
}

function falseOnConflict(error: unknown): false {
  if (isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT')) return false;
  throw error;
}
