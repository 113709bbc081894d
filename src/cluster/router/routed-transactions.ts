/** Transactions over the shards of a router. */

import {
  type Attempt,
  defaultBudget,
  localAttempts,
  readingWork,
  type TransactionOperation,
  TransactionRunner,
  type TransactionShards,
  type Transactions,
  type WriteCheck,
} from '../../protocols/transaction/index.js';
import type { KeyRange } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Clock, Timers } from '../../runtime/io/index.js';
import type { NodeCoordinator } from '../../store/contract/index.js';
import type { WriteOperation } from '../../store/writes/index.js';
import { remoteAttempts } from './remote-attempts.js';
import type { Route } from './shard-route.js';

interface RoutedTransactionsDeps extends Pick<TransactionShards, 'shardOf' | 'shardOfRange'> {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Keeps the process alive until the returned function is called. */
  readonly hold: () => () => void;
  readonly conflicted: (() => void) | undefined;
  readonly all: () => readonly number[];
  readonly routeTo: (shard: number) => Route;
  /** Whether all nodes are in this process. */
  readonly isLocal: boolean;
  /** See RemoteAttemptsDeps. */
  readonly own: NodeCoordinator | null;
}

export function routedTransactions(deps: RoutedTransactionsDeps): Transactions {
  const { timers, hold, conflicted, all, routeTo, shardOf, shardOfRange } = deps;
  const runner = { timers, hold, conflicted };
  if (!deps.isLocal) {
    const shardsOf = (range: KeyRange) => {
      const only = shardOfRange(range);
      return only === null ? all() : [only];
    };
    return new TransactionRunner({ ...runner, attempts: remoteAttempts({ ...deps, shardsOf }) });
  }
  const shards: TransactionShards = {
    shardOf,
    shardOfRange,
    open: (shard) => {
      const { leader } = routeTo(shard);
      const opened = leader.served?.transactionShard();
      return opened ?? leader.call(async (service) => service.transactionShard());
    },
    write: (shard, leader, operations, check) => {
      const write = (numbered: WriteCheck) => leader.writeChecked(operations, numbered);
      return routeTo(shard).commits.write(leader.ballot, check, write);
    },
    several: {
      all,
      nameAt: (home, { ballot }) => routeTo(home).commits.newName(ballot),
      peerOf: (shard) => routeTo(shard).calls,
      decide: (home, { ballot }, check, write) => routeTo(home).commits.write(ballot, check, write),
    },
  };
  return new TransactionRunner({ ...runner, attempts: localAttempts(shards) });
}

/** A batch over several shards is a transaction that reads nothing. */
export function writeBlind(
  transactions: Transactions,
  operations: readonly WriteOperation[],
): Promise<void> {
  const commit = (attempt: Attempt) => attempt.commit(operations as TransactionOperation[]);
  return transactions.run({ run: async () => undefined, commit }, defaultBudget);
}

/** Attempts of a read of several shards; after them a snapshot is cheaper than a retry. */
const readAttemptsMax = 2;

/** Reads keys of several shards at one moment, without pausing any of them. */
export function readTogether(
  transactions: Transactions,
  keys: readonly Uint8Array[],
  keysOnly: boolean,
): Promise<(Buffer | undefined)[]> {
  const work = readingWork((attempt) => attempt.getMany(keys, keysOnly));
  // Longer than the wait for a leader, so that its error is reported instead of a timeout.
  const timeoutMs = 2 * limits.leaderWaitMs;
  return transactions.run(work, { timeoutMs, attemptsMax: readAttemptsMax });
}
