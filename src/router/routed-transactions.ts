/** Transactions over the shards of a router. */
import { must } from '../base/index.js';
import type { Timers } from '../io/index.js';
import {
  RemoteTransactions,
  type ShardService,
  type TransactionPlace,
  type WriteOperation,
} from '../shard/index.js';
import type { KeyRange } from '../state/index.js';
import {
  type Attempt,
  defaultBudget,
  type TransactionOperation,
  TransactionRunner,
  type TransactionShards,
  type Transactions,
  type WriteCheck,
} from '../transaction/index.js';
import { holdMomentSoon } from './moment.js';
import { routedCommits } from './routed-commits.js';
import type { SessionWriter } from './session-writer.js';
import type { ShardLeader } from './shard-leader.js';
import type { TransactionWrites } from './transaction-writes.js';
import { TransactionsOverShards } from './transactions-over-shards.js';

interface TransactionRoute {
  readonly leader: ShardLeader;
  readonly commits: TransactionWrites;
}

/** The same shard at the same node, behind a connection. */
export type Connected = (service: ShardService) => ShardService;

interface RoutedTransactionsDeps extends Pick<TransactionShards, 'shardOf' | 'shardOfRange'> {
  readonly timers: Timers;
  /** Keeps the process alive until the returned function is called. */
  readonly hold: () => () => void;
  readonly conflicted: (() => void) | undefined;
  readonly all: () => readonly number[];
  readonly routeTo: (shard: number) => TransactionRoute;
  /** See RoutedStoreDeps. */
  readonly connected: Connected | undefined;
}

export function routedTransactions(deps: RoutedTransactionsDeps): Transactions {
  const { timers, hold, all, routeTo, connected, shardOf, shardOfRange } = deps;
  const counted = deps.conflicted === undefined ? {} : { conflicted: deps.conflicted };
  const places = { shardOf, shardOfRange };
  if (connected !== undefined) {
    const shards = {
      shardOf,
      commitsOf: (shard: number) => routedCommits(routeTo(shard).leader),
      hold: (range: KeyRange) => {
        const only = shardOfRange(range);
        const numbers = only === null ? all() : [only];
        return holdMomentSoon(numbers.map((shard) => routeTo(shard).leader));
      },
      // Names need no ballot, because a session's number is never reused.
      nameAt: (home: number) => routeTo(home).commits.newName(0),
    };
    const open = (shard: number) => placeOf(routeTo(shard).leader, connected);
    const withinShard = new RemoteTransactions({ ...places, ...counted, open });
    return new TransactionsOverShards({ ...counted, withinShard, shards, timers });
  }
  const shards: TransactionShards = {
    ...places,
    open: (shard) => {
      const { leader } = routeTo(shard);
      const { served } = leader;
      if (served !== null) return served.transactionShard();
      return leader.call(async (service) => service.transactionShard());
    },
    write: (shard, leader, operations, check) => {
      const write = (numbered: WriteCheck) => leader.writeChecked(operations, numbered);
      return routeTo(shard).commits.write(leader.ballot, check, write);
    },
    several: {
      all,
      nameAt: (home, { ballot }) => routeTo(home).commits.newName(ballot),
      peerOf: (shard) => routedCommits(routeTo(shard).leader),
      decide: (home, { ballot }, check, write) => routeTo(home).commits.write(ballot, check, write),
    },
  };
  return new TransactionRunner({ ...counted, timers, hold, shards });
}

async function placeOf(leader: ShardLeader, connected: Connected): Promise<TransactionPlace> {
  // The last known leader needs no probe: its first answer shows whether it still leads.
  const service =
    leader.current ??
    (await leader.call(async (found) => {
      await found.getMany([], { kind: 'newest' });
      return found;
    }));
  const transactions = must(connected(service).transactions, 'the node is behind a connection');
  return { transactions, isLost: (error) => leader.isLost(service, transactions.failureOf(error)) };
}

/** A batch over several shards is a transaction that reads nothing. */
export async function writeOver(
  transactions: Transactions,
  writers: readonly SessionWriter[],
  operations: readonly WriteOperation[],
): Promise<void> {
  // Earlier writes must reach the logs first, because a commit bypasses the write queues.
  await Promise.all(writers.map((writer) => writer.written()));
  const commit = (attempt: Attempt) => attempt.commit(operations as TransactionOperation[]);
  await transactions.run({ run: async () => undefined, commit }, defaultBudget);
}
