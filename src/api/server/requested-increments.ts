/** The increments of gRPC clients. */
import type { ShardingHandlers } from '../../network/rpc/index.js';
import type { Attempt, TransactionOperation } from '../../protocols/transaction/index.js';
import { bufferOf } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Clock } from '../../runtime/io/index.js';
import type { DataStore } from '../../store/contract/index.js';
import {
  asNoCounter,
  checkKey,
  checkTtl,
  planIncrement,
  runOwnTransaction,
} from '../../store/writes/index.js';
import {
  additionOf,
  checkAmount,
  type IncrementCall,
  Increments,
  incrementRefused,
} from '../level/index.js';
import { checkIdempotencyKey, recordKeyOf, reusedKey } from './idempotent-write.js';
import { checkedKey } from './requested-writes.js';

/** Calls `store` for each request. */
export function incrementHandler(
  store: () => DataStore,
  clock: Clock,
): ShardingHandlers['increment'] {
  const ofStores = new WeakMap<DataStore, Increments>();
  return async ({ key, by = 1, ttlMs, idempotencyKey }) => {
    // 0 means no expiry.
    const call = { key: Buffer.from(checkedKey(key)), by, ttlMs: ttlMs || undefined };
    checkKey(key);
    checkAmount(by);
    checkTtl(call.ttlMs);
    const own = store();
    if (idempotencyKey !== undefined) {
      return { value: await incrementOnce(own, call, idempotencyKey, clock) };
    }
    const increments = ofStores.get(own) ?? new Increments(own, clock);
    ofStores.set(own, increments);
    return { value: await increments.add(call) };
  };
}

/**
 * Commits a record with the increment, as idempotent-write.ts does. Its value is the request and
 * then the sum, in decimal digits, so that a repeat returns the same sum.
 */
async function incrementOnce(
  { transactions }: DataStore,
  call: IncrementCall,
  idempotencyKey: string,
  clock: Clock,
): Promise<number> {
  checkIdempotencyKey(idempotencyKey);
  const { key, by, ttlMs = 0 } = call;
  const recordKey = recordKeyOf(bufferOf(key), idempotencyKey);
  const request = `increment ${by} ${ttlMs} `;
  const expiresMs = clock.wallMs() + limits.idempotencyMs;
  let writes: TransactionOperation[] = [];
  // A refusal is a result, because only the commit validates the reads.
  const run = async (attempt: Attempt): Promise<number | Error> => {
    writes = [];
    const [record, stored] = await Promise.all([
      attempt.get(recordKey),
      attempt.get(key).catch(asNoCounter),
    ]);
    const recorded = record?.toString('latin1');
    if (recorded?.startsWith(request)) return Number(recorded.slice(request.length));
    if (recorded !== undefined) return reusedKey();
    const increment = additionOf(call, by, clock);
    const planned = planIncrement(increment, stored, attempt.expiryOf(key));
    if (typeof planned === 'string') return incrementRefused(call, planned);
    const value = Buffer.from(`${request}${planned.sum}`);
    writes = [planned.put, { type: 'put', key: recordKey, value, expiresMs }];
    return planned.sum;
  };
  const commit = (attempt: Attempt) => attempt.commit(writes);
  const outcome = await runOwnTransaction(transactions, { run, commit });
  if (typeof outcome === 'number') return outcome;
  throw outcome;
}
