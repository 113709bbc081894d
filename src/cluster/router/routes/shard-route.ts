/** A router's route to one shard: calls to its leader, ordered writes, commits. */

import type { KeyShards } from '../../../protocols/metadata/index.ts';
import type { ShardCommits } from '../../../protocols/transaction/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { ShardService } from '../../../store/contract/index.ts';
import { CommandSender } from './command-sender.ts';
import { routedCommits } from './routed-commits.ts';
import { SessionWriter, type SessionWriterDeps } from './session-writer.ts';
import { ShardLeader, type ShardLeaderDeps } from './shard-leader.ts';
import { TransactionWrites } from './transaction-writes.ts';

export interface Route {
  readonly leader: ShardLeader;
  readonly writer: SessionWriter;
  readonly commands: CommandSender;
  readonly commits: TransactionWrites;
  /** The shard's steps in transactions, at whichever node leads it. */
  readonly calls: ShardCommits;
}

/** The shards of a router, under the slot map that it uses at the time of each call. */
export interface RoutedShards {
  readonly keyShards: () => KeyShards;
  readonly shardOf: (key: Uint8Array) => number;
  readonly routeTo: (shard: number) => Route;
  readonly leaderOf: (shard: number) => ShardLeader;
}

export interface RouteDeps extends Omit<ShardLeaderDeps, 'group' | 'services' | 'leaderWaitMs'> {
  /** The shard's replicas at the nodes that can be called. */
  readonly services: (shard: number) => readonly ShardService[];
  readonly leaderWaitMs?: number;
  /** In a client: the beginning of its transactions' names. See `Confinement.owner`. */
  readonly owner?: () => string;
}

export function routeOf(shard: number, deps: RouteDeps, writes: SessionWriterDeps): Route {
  const { leaderWaitMs = limits.leaderWaitMs } = deps;
  const services = () => deps.services(shard);
  const leader = new ShardLeader({ ...deps, group: shard, services, leaderWaitMs });
  const writer = new SessionWriter(leader, { ...writes, load: leader.writes });
  const commits = new TransactionWrites(leader, deps.owner);
  const commands = new CommandSender(leader, { ...deps, leaderWaitMs });
  return { leader, writer, commands, commits, calls: routedCommits(leader) };
}
