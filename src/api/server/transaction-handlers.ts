/** TransactionService over the store of a cluster. */

import type { RoutedStore } from '../../cluster/router/index.ts';
import type { TransactionHandlers } from '../../network/rpc/index.ts';
import type { Fence } from '../../protocols/leases/index.ts';
import { type Attempt, defaultBudget, readingWork } from '../../protocols/transaction/index.ts';
import { malformed, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { writeUnder } from '../level/index.ts';
import { writeOnce } from './idempotent-write.ts';
import { checkCount, checkedKey, writesOf } from './requested-writes.ts';

/** Calls `store` for each request. Throws the store's errors, and THEMIS_MESSAGE_INVALID. */
export function transactionHandlers(store: () => RoutedStore, clock: Clock): TransactionHandlers {
  return {
    read: async ({ keys }, call) => {
      checkCount('keys', keys.length);
      keys.forEach(checkedKey);
      const run = async (attempt: Attempt) => {
        const values = await attempt.getMany(keys, false, true);
        const versions = await Promise.all(keys.map((key) => attempt.versionOf(key)));
        return versions.map((version, at) => ({ value: values[at], version }));
      };
      const read = () => store().transactions.run(readingWork(run), defaultBudget);
      const values = await call.readAnswer(read, keys.length);
      const bytes = values.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
      if (bytes <= limits.valueBytesMax) return { values };
      const message = `The values have ${bytes} bytes; one answer takes ${limits.valueBytesMax}.`;
      throw new ThemisError('THEMIS_VALUE_TOO_LARGE', `${message} Read fewer keys at once.`);
    },
    write: (request) => writeRequested(store(), request, clock),
    listUnfinished: async ({ limit, allowEmpty }) => {
      const transactions = await store().unfinished.list({ allowEmpty });
      const listed = limit === 0 ? transactions : transactions.slice(0, limit);
      return {
        transactions: listed.map((one) => ({ ...one, shards: [...one.shards] })),
        missingShards: [...transactions.missingShards],
      };
    },
    resolve: async ({ id }) => {
      if (id === '') throw malformed('The id of the transaction is missing.');
      return { isCommitted: (await store().unfinished.resolve(id)) === 'committed' };
    },
  };
}

/** With `fence`, only while that lease is held. */
export function writeRequested(
  store: RoutedStore,
  { conditions, operations, idempotencyKey }: Parameters<TransactionHandlers['write']>[0],
  clock: Clock,
  fence?: Fence,
): Promise<void> {
  checkCount('conditions', conditions.length);
  for (const { key } of conditions) checkedKey(key);
  const fences = fence === undefined ? [] : [fence];
  if (idempotencyKey !== undefined) {
    return writeOnce(store, { idempotencyKey, operations, conditions }, clock, fences);
  }
  return writeUnder(store, conditions, writesOf(operations, clock), fences);
}
