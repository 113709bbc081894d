/** Attempts at leaders behind connections: see versioned-attempt.ts. */

import type { Attempts } from '../../protocols/transaction/index.js';
import { isThemisError, must, type ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Clock } from '../../runtime/io/index.js';
import type { NodeCoordinator, TransactionCommit } from '../../store/contract/index.js';
import { unlessDone } from './coordinated-commit.js';
import { HeldVersion } from './held-shard.js';
import { commitFromClient } from './legacy.js';
import type { Route } from './shard-route.js';
import { type RemoteShards, VersionedAttempt } from './versioned-attempt.js';

export interface RemoteAttemptsDeps extends Pick<RemoteShards, 'shardOf' | 'shardsOf'> {
  readonly clock: Clock;
  readonly routeTo: (shard: number) => Route;
  /** This node's coordinator, for transactions whose first shard it leads; null in a client. */
  readonly own: NodeCoordinator | null;
}

/** How long a client asks for the outcome of a commit: long enough to try a relay, too. */
const askMs = 2 * limits.relayAfterMs;
const askPauseMs = 50;

export function remoteAttempts(deps: RemoteAttemptsDeps): Attempts<VersionedAttempt> {
  const { routeTo, shardOf, shardsOf } = deps;
  const shards: RemoteShards = {
    shardOf,
    shardsOf,
    commitsOf: (shard) => routeTo(shard).calls,
    hold: (shard) => {
      return routeTo(shard).leader.call(
        async (service) => new HeldVersion(service, await service.hold()),
        (late) => late.release(),
      );
    },
    commit: (transaction, sent) => commit(deps, transaction, sent),
  };
  return {
    begin: (attempt) => new VersionedAttempt(shards, attempt),
    mayHoldShards: false,
    takeTurn: (shard, keys) => {
      return routeTo(shard).leader.call(async ({ commits }) => {
        const ticket = await commits.takeTurn(keys).catch((error: unknown) => {
          // A read-only client must not block writers, so it gets no turn.
          if (isThemisError(error, 'THEMIS_PERMISSION_DENIED')) return null;
          throw error;
        });
        if (ticket === null) return null;
        // If the release fails, the turn expires.
        return { ticket, leave: () => void commits.leaveTurn(ticket).catch(() => undefined) };
      });
    },
  };
}

async function commit(
  { routeTo, own, clock }: RemoteAttemptsDeps,
  unnamed: Omit<TransactionCommit, 'name'>,
  sent: () => void,
): Promise<void> {
  const home = routeTo(must(unnamed.parts[0], 'a commit has a part').shard);
  const isOverShards = unnamed.parts.length > 1;
  // Names need no ballot, because a session's number is never reused.
  const named = home.commits.newName(0);
  const name = typeof named === 'string' ? named : await named;
  const transaction = { ...unnamed, name };
  let failure: ThemisError | null;
  try {
    failure = await home.leader.callToEnd((service) => {
      const coordinator = must(service.coordinator ?? own, 'a node coordinates');
      const sentMs = clock.monotonicMs();
      const answered = coordinator.commit(transaction);
      if (!isOverShards) sent();
      return answered.catch((error: unknown) => {
        if (!isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN')) throw error;
        return askedOutcome({ coordinator, name, sentMs, error }, home, clock);
      });
    });
  } catch (error) {
    const committed = commitFromClient(error, transaction, routeTo);
    if (committed !== null) return committed;
    if (!isOverShards || !isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN')) throw error;
    return unlessDone(error, () => home.calls.areCommitted([name]));
  }
  if (failure !== null) throw failure;
}

interface LostAnswer {
  readonly coordinator: NodeCoordinator;
  readonly name: string;
  readonly sentMs: number;
  readonly error: ThemisError;
}

/**
 * Asks the coordinator for the outcome. Rethrows the error if the node is gone or has restarted.
 */
async function askedOutcome(
  { coordinator, name, sentMs, error }: LostAnswer,
  { leader }: Route,
  clock: Clock,
): Promise<ThemisError | null> {
  for (const endMs = clock.monotonicMs() + askMs; clock.monotonicMs() < endMs; ) {
    if (leader.isClosed) break;
    // The caller gets the first error.
    const outcome = await coordinator.outcomeOf(name).catch(() => null);
    if (outcome === null) await leader.pause(askPauseMs);
    else if (outcome.knownMs !== null && outcome.knownMs <= clock.monotonicMs() - sentMs) break;
    else return outcome.failure;
  }
  throw error;
}
