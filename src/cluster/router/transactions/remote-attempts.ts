/** The leaders of a router's shards, for attempts that run outside of their processes. */

import type {
  AttemptCommit,
  RemoteShards,
  TrackedPoint,
} from '../../../protocols/transaction/index.ts';
import { harmless, isThemisError, must, type ThemisError } from '../../../runtime/base/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import type {
  NodeCoordinator,
  ShardService,
  TransactionCommit,
} from '../../../store/contract/index.ts';
import type { Route, RoutedShards } from '../routes/shard-route.ts';
import {
  askedOutcome,
  askedVersion,
  isUnknown,
  RecentPoints,
  withReceipt,
} from './commit-outcome.ts';
import { unlessDone } from './coordinated-commit.ts';

export interface RemoteAttemptsDeps extends RoutedShards {
  readonly clock: Clock;
  /** This node's coordinator, for transactions whose first shard it leads; null in a client. */
  readonly own: NodeCoordinator | null;
}

interface CommitDeps extends RemoteAttemptsDeps {
  readonly points: RecentPoints;
}

type CommitAnswer = Promise<ThemisError | null>;

export function routedLeaders(deps: RemoteAttemptsDeps): RemoteShards {
  const { routeTo } = deps;
  const commitDeps = { ...deps, points: new RecentPoints(deps.clock) };
  return {
    shardOf: deps.shardOf,
    shardsOf: (range) => deps.keyShards().shardsOf(range),
    track: (shard, request) => routeTo(shard).calls.track(request),
    checkReads: (shard, reads) => routeTo(shard).calls.checkReads(reads),
    // A check of no keys confirms the leadership, and waits for the whole version.
    confirmReads: (shard, reads) => {
      const tracked = reads.tracked && { ...reads.tracked, keys: [], spans: [] };
      return routeTo(shard).calls.checkReads({ ...reads, tracked });
    },
    commit: (transaction, sent) => commit(commitDeps, transaction, sent),
    takeTurn: (shard, keys) => {
      return routeTo(shard).leader.call(async ({ commits }) => {
        const ticket = await commits.takeTurn(keys).catch((error: unknown) => {
          // A read-only client must not block writers, so it gets no turn.
          if (isThemisError(error, 'THEMIS_PERMISSION_DENIED')) return null;
          throw error;
        });
        if (ticket === null) return null;
        return {
          ticket,
          leave: () => void commits.leaveTurn(ticket).catch(harmless('it expires')),
        };
      });
    },
  };
}

async function commit(
  deps: CommitDeps,
  unnamed: AttemptCommit,
  sent: (() => void) | null = null,
  // The commit of a restore has exactly one operation.
  hasReceipt = unnamed.parts[0]?.operations[0]?.type !== 'blob',
): Promise<void> {
  const { routeTo } = deps;
  const home = routeTo(must(unnamed.parts[0], 'a commit has a part').shard);
  const isOverShards = unnamed.parts.length > 1;
  // Names need no ballot, because a session's number is never reused.
  const named = home.commits.newName(0);
  const name = typeof named === 'string' ? named : await named;
  const transaction = { ...unnamed, name };
  const sending = { transaction, home, hasReceipt, sent: isOverShards ? null : sent };
  const failure = await home.leader.callToEnd((service) => send(deps, service, sending));
  if (failure === null) return;
  // The receipt must not take a commit over a limit.
  const isTooLarge = isThemisError(failure, 'THEMIS_BATCH_TOO_LARGE');
  if (isTooLarge && hasReceipt) return commit(deps, unnamed, null, false);
  throw failure;
}

interface OutgoingCommit {
  readonly transaction: TransactionCommit;
  readonly home: Route;
  readonly hasReceipt: boolean;
  readonly sent: (() => void) | null;
}

/** Sends a commit to one node, under one ballot of its home shard: see commit-outcome.ts. */
async function send(
  deps: CommitDeps,
  service: ShardService,
  sending: OutgoingCommit,
): CommitAnswer {
  const { transaction, home, hasReceipt } = sending;
  const { points } = deps;
  const { tracked } = must(transaction.parts[0], 'a commit has a part').reads;
  // Tracked reads are valid under their ballot only.
  if (!hasReceipt || tracked !== null)
    return sendAt(deps, service, sending, hasReceipt ? tracked : null);
  const point = await home.leader.unlessDeposed(service, points.at(service));
  const bound = { ...sending, transaction: { ...transaction, ballot: point.ballot }, sent: null };
  const failure = await sendAt(deps, service, bound, point);
  if (failure !== null) points.drop(service.group);
  return failure;
}

async function sendAt(
  { own, clock }: CommitDeps,
  service: ShardService,
  { transaction, home, sent }: OutgoingCommit,
  point: TrackedPoint | null,
): CommitAnswer {
  const { name, parts, onVersion } = transaction;
  const coordinator = must(service.coordinator ?? own, 'a node coordinates');
  const sentMs = clock.monotonicMs();
  const answered = coordinator.commit(point === null ? transaction : withReceipt(transaction));
  sent?.();
  let failure: ThemisError | null;
  let hasEnded = false;
  try {
    failure = await answered;
    hasEnded = true;
  } catch (error) {
    if (!isUnknown(error)) throw error;
    failure = error;
  }
  if (!isUnknown(failure)) return failure;
  const lost = { coordinator, name, sentMs, point, hasEnded, error: failure };
  failure = await askedOutcome(lost, home, clock);
  if (failure === null && onVersion !== undefined) return askedVersion(lost, home, onVersion);
  if (point !== null || parts.length === 1 || !isUnknown(failure)) return failure;
  await unlessDone(failure, () => home.calls.areCommitted([name]));
  return null;
}
