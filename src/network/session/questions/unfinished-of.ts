/** `db.transactions` over a connection: both ends. */

import {
  listingOf,
  type TransactionListing,
  type TransactionListOptions,
  type UnfinishedTransactions,
} from '../../../protocols/transaction/index.ts';
import { ThemisError } from '../../../runtime/base/index.ts';
import type { PublicStore } from '../../../store/contract/index.ts';

/** The unfinished transactions of a store that another process has open. */
export function remoteUnfinished(
  ask: (options: TransactionListOptions) => ReturnType<typeof answerUnfinished>,
  resolve: UnfinishedTransactions['resolve'],
): UnfinishedTransactions {
  const list = async (options?: TransactionListOptions): Promise<TransactionListing> => {
    const answer = await ask({ allowEmpty: options?.allowEmpty === true });
    return listingOf(answer.transactions, answer.missingShards);
  };
  return {
    list,
    get: async (id) => {
      const listing = await list();
      const found = listing.find((transaction) => transaction.id === id);
      if (found === undefined) requireComplete(listing);
      return found;
    },
    resolve,
  };
}

export async function answerUnfinished(store: PublicStore, { allowEmpty }: TransactionListOptions) {
  const transactions = await store.unfinished.list({ allowEmpty });
  return { transactions, missingShards: transactions.missingShards };
}

function requireComplete({ missingShards }: TransactionListing): void {
  if (missingShards.length === 0) return;
  const message = `Shard ${missingShards.join(', ')} has no leader that answers; retry.`;
  throw new ThemisError('THEMIS_UNAVAILABLE', message);
}
