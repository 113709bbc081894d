/**
 * Commits a transaction that writes several shards. The first of them is its home, which decides:
 *
 *   1  home locks its keys in memory, then the others lock theirs durably
 *   2  home logs the commit                                            the commit point
 *   3  all shards apply their writes, in one tick                      the call returns
 *   4  home's record is deleted once step 3 is committed everywhere
 *
 * If the leaders are in different processes, home applies its writes in the log entry of step 2.
 *
 * A failure before step 2 aborts the attempt, and the shards release their locks.
 */

import { breakAt } from '../../../runtime/base/index.ts';
import {
  abortAll,
  allEnded,
  type CrossShardCommit,
  finishAll,
  isNeverLogged,
  leftToRecovery,
  nothingWritten,
} from '../common/cross-shard-commit.ts';

export async function commitOverShards(commit: CrossShardCommit): Promise<void> {
  const { name, home, others } = commit;
  try {
    // Only the home shard waits for locks, and nothing is locked yet, so there is no deadlock.
    const locked = home.lock(name);
    if (locked !== null) await locked;
    // A prepare in flight can be aborted only after it has settled.
    await allEnded(others.map((shard) => shard.prepare(name, home.number)));
    const beforeDecision = breakAt('commit: prepared');
    if (beforeDecision !== null) await beforeDecision;
    if (commit.outlast !== undefined) await commit.outlast();
  } catch (error) {
    abortAll(commit);
    throw nothingWritten(error);
  }
  try {
    await home.decide(
      name,
      others.map(({ number }) => number),
    );
  } catch (error) {
    // Any error but a refusal leaves the outcome unknown; the shards then ask the home shard.
    if (isNeverLogged(error)) abortAll(commit);
    throw error;
  }
  const afterDecision = breakAt('commit: decided');
  if (afterDecision !== null) await afterDecision;
  finishAll([home, ...others], name, () => home.forget(name).catch(leftToRecovery));
}
