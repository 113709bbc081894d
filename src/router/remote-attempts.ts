/** Attempts at leaders behind connections: see versioned-attempt.ts. */
import { isThemisError, must } from '../base/index.js';
import type { NodeCoordinator, TransactionCommit } from '../shard/index.js';
import type { Attempts } from '../transaction/index.js';
import { commitFromAfar, unlessDone } from './coordinated-commit.js';
import { HeldVersion } from './held-shard.js';
import type { Route } from './shard-route.js';
import { type RemoteShards, VersionedAttempt } from './versioned-attempt.js';

export interface RemoteAttemptsDeps extends Pick<RemoteShards, 'shardOf' | 'shardsOf'> {
  readonly routeTo: (shard: number) => Route;
  /** Coordinates where this process leads home; null in a client. */
  readonly own: NodeCoordinator | null;
}

export function remoteAttempts(deps: RemoteAttemptsDeps): Attempts<VersionedAttempt> {
  const { routeTo, shardOf, shardsOf } = deps;
  const shards: RemoteShards = {
    shardOf,
    shardsOf,
    commitsOf: (shard) => routeTo(shard).calls,
    hold: (shard) => {
      return routeTo(shard).leader.call(async (service) => {
        return new HeldVersion(service, await service.hold());
      });
    },
    commit: (transaction, sent) => commit(deps, transaction, sent),
  };
  return {
    begin: (attempt) => new VersionedAttempt(shards, attempt),
    takeTurn: (shard, keys) => {
      return routeTo(shard).leader.call(async ({ commits }) => {
        const ticket = await commits.takeTurn(keys);
        if (ticket === null) return null;
        // A turn that is not left expires.
        return { ticket, leave: () => void commits.leaveTurn(ticket).catch(() => undefined) };
      });
    },
  };
}

async function commit(
  { routeTo, own }: RemoteAttemptsDeps,
  unnamed: Omit<TransactionCommit, 'name'>,
  sent: () => void,
): Promise<void> {
  const home = routeTo(must(unnamed.parts[0], 'a commit has a part').shard);
  const gates = unnamed.parts.flatMap(({ shard }) => routeTo(shard).writer.gate() ?? []);
  if (gates.length > 0) await Promise.all(gates);
  const isOverShards = unnamed.parts.length > 1;
  // Names need no ballot, because a session's number is never reused.
  const named = isOverShards ? home.commits.newName(0) : '';
  const name = typeof named === 'string' ? named : await named;
  let failure: unknown;
  try {
    failure = await home.leader.call(({ coordinator }) => {
      const answered = must(coordinator ?? own, 'a node coordinates').commit({ ...unnamed, name });
      if (!isOverShards) sent();
      return answered;
    });
  } catch (error) {
    if (isThemisError(error, 'THEMIS_CALL_UNKNOWN')) {
      return commitFromAfar({ ...unnamed, name: await home.commits.newName(0) }, routeTo);
    }
    if (!isOverShards || !isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN')) throw error;
    return unlessDone(error, () => home.calls.areCommitted([name]));
  }
  if (failure !== null) throw failure;
}
