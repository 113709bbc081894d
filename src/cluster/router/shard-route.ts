/** A router's route to one shard: calls to its leader, ordered writes, commits. */

import type { CallPolicy } from '../../network/resilience/index.js';
import type { ShardCommits } from '../../protocols/transaction/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Runtime } from '../../runtime/io/index.js';
import type { ShardService } from '../../store/contract/index.js';
import { routedCommits } from './routed-commits.js';
import { SessionWriter, type SessionWriterDeps } from './session-writer.js';
import { ShardLeader } from './shard-leader.js';
import { TransactionWrites } from './transaction-writes.js';

export interface Route {
  readonly leader: ShardLeader;
  readonly writer: SessionWriter;
  readonly commits: TransactionWrites;
  /** The shard's steps in transactions, at whichever node leads it. */
  readonly calls: ShardCommits;
}

export interface RouteDeps extends Pick<Runtime, 'timers' | 'hold'> {
  /** The shard's replicas at the nodes that can be called. */
  readonly services: (shard: number) => readonly ShardService[];
  /** See ShardLeaderDeps. */
  readonly leaderMissing?: () => void;
  readonly policy?: CallPolicy;
  readonly leaderWaitMs?: number;
}

export function routeOf(shard: number, deps: RouteDeps, writes: SessionWriterDeps): Route {
  const {
    services,
    timers,
    hold,
    leaderMissing,
    policy,
    leaderWaitMs = limits.leaderWaitMs,
  } = deps;
  const ofShard = { group: shard, services: () => services(shard), policy };
  const leader = new ShardLeader({ ...ofShard, timers, hold, leaderWaitMs, leaderMissing });
  const writer = new SessionWriter(leader, { ...writes, load: leader.writes });
  return { leader, writer, commits: new TransactionWrites(leader), calls: routedCommits(leader) };
}
