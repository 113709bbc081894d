/**
 * Commits a transaction that writes several shards after one round of their logs:
 *
 *   1  all shards lock the keys that it writes, in memory
 *   2  all shards log their parts                     it is committed when all of them have
 *   3  all shards apply their writes, in one tick     the call returns
 *   4  the records are deleted once step 3 is committed everywhere
 *
 * No shard logs its part before all have locked their keys. So a shard that has neither lock nor
 * record of a transaction never will log a part, and needs no abort record.
 */

import { breakAt } from '../../../runtime/base/index.ts';
import {
  abortAll,
  type CrossShardCommit,
  finishAll,
  isNeverLogged,
  leftToRecovery,
  nothingWritten,
  type StagingShard,
} from '../common/cross-shard-commit.ts';

export async function commitInOneRound(commit: CrossShardCommit<StagingShard>): Promise<void> {
  const { name, home, others } = commit;
  const shards = [home, ...others];
  try {
    // All transactions lock shards in the same order, so one of two that conflict succeeds.
    for (const shard of shards) {
      const locked = shard.lock(name);
      if (locked !== null) await locked;
    }
  } catch (error) {
    abortAll(commit);
    throw nothingWritten(error);
  }
  const beforeDecision = breakAt('commit: prepared');
  if (beforeDecision !== null) await beforeDecision;
  const numbers = others.map(({ number }) => number);
  const staged = await Promise.allSettled(
    shards.map((shard) => shard.stage(name, home.number, shard === home ? numbers : [])),
  );
  const failures = staged.flatMap((result) =>
    result.status === 'rejected' ? [result.reason] : [],
  );
  const refusal = failures.find(isNeverLogged);
  if (refusal !== undefined) {
    abortAll(commit);
    throw refusal;
  }
  // The outcome is unknown, because a part may be logged. Orphan recovery resolves it.
  if (failures.length > 0) throw failures[0];
  const afterDecision = breakAt('commit: decided');
  if (afterDecision !== null) await afterDecision;
  finishAll(shards, name, () => {
    for (const shard of shards) shard.forget(name).catch(leftToRecovery);
  });
}
