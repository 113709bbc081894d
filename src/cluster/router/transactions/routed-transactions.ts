/** Transactions over the shards of a router. */

import {
  type Attempt,
  type AttemptCommit,
  defaultBudget,
  localAttempts,
  type ShardLeaders,
  type TransactionOperation,
  TransactionRunner,
  type TransactionShards,
  type Transactions,
  versionedAttempts,
} from '../../../protocols/transaction/index.ts';
import { must } from '../../../runtime/base/index.ts';
import type { Runtime } from '../../../runtime/io/index.ts';
import type { WriteOperation } from '../../../store/writes/index.ts';
import type { RouterForm } from '../cuts/cut-taker.ts';
import { coordinateAt } from './coordinated-commit.ts';
import type { NodeCommitDeps } from './one-round-commit.ts';
import { type RemoteAttemptsDeps, routedLeaders } from './remote-attempts.ts';

interface RoutedTransactionsDeps extends RemoteAttemptsDeps, Pick<Runtime, 'timers' | 'keepAlive'> {
  readonly form: RouterForm;
  readonly conflicted?: () => void;
}

export function routedTransactions(deps: RoutedTransactionsDeps): TransactionRunner {
  const { form, timers, keepAlive, conflicted, keyShards, routeTo, shardOf } = deps;
  const runner = { timers, keepAlive, conflicted };
  if (form !== 'embedded') {
    const attempts = versionedAttempts(routedLeaders(deps));
    return new TransactionRunner({ ...runner, attempts });
  }
  const shards: TransactionShards = {
    shardOf,
    open: (shard) => {
      const { leader } = routeTo(shard);
      const opened = leader.served?.transactionShard();
      return opened ?? leader.call(async (service) => service.transactionShard());
    },
    several: {
      shardsOf: (range) => keyShards().shardsOf(range),
      nameAt: (home, { ballot }) => routeTo(home).commits.newName(ballot),
      peerOf: (shard) => routeTo(shard).calls,
      write: (shard, { ballot }, ...write) => routeTo(shard).commits.write(ballot, ...write),
    },
  };
  return new TransactionRunner({ ...runner, attempts: localAttempts(shards) });
}

/** The leaders of an embedded cluster, for a command or a script in another process. */
export function embeddedLeaders(deps: RemoteAttemptsDeps & NodeCommitDeps): ShardLeaders {
  const commit = async (transaction: AttemptCommit): Promise<void> => {
    const { leader, commits } = deps.routeTo(must(transaction.parts[0], 'it has a part').shard);
    const named = { ...transaction, name: await commits.newName(0) };
    const failure = await leader.callToEnd(async (home) => coordinateAt(home, named, deps));
    if (failure !== null) throw failure;
  };
  return { ...routedLeaders(deps), commit };
}

/** A batch over several shards is a transaction that reads nothing. */
export function writeBlind(
  transactions: Transactions,
  operations: readonly WriteOperation[],
): Promise<void> {
  const commit = (attempt: Attempt) => attempt.commit(operations as TransactionOperation[]);
  return transactions.run({ run: async () => undefined, commit }, defaultBudget);
}
