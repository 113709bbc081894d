/**
 * Commits a transaction that writes several shards. The first of them is its home, which decides:
 *
 *   1  home locks its keys in memory, then the others lock theirs durably
 *   2  home logs the commit                                            it is committed then
 *   3  all shards write, in one tick                                   the caller has its answer
 *   4  home's record is deleted when all of that is committed
 *
 * Between nodes, which share no tick, home writes its part with the entry of step 2.
 *
 * A failure before step 2 ends the attempt, and the shards release the keys.
 */
import {
  abortAll,
  allEnded,
  type CrossShardCommit,
  finishAll,
  ignoreThemisError,
  isNeverLogged,
  nothingWritten,
} from '../common/cross-shard-commit.js';

export async function commitOverShards(commit: CrossShardCommit): Promise<void> {
  const { name, home, others } = commit;
  try {
    // Only home waits for locks, and holds none meanwhile: so there is no deadlock.
    const locked = home.lock(name);
    if (locked !== null) await locked;
    // A prepare in flight can be aborted only after it has settled.
    await allEnded(others.map((shard) => shard.prepare(name, home.number)));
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
    // Any error but a refusal leaves the outcome unknown; the shards then ask home.
    if (isNeverLogged(error)) abortAll(commit);
    throw error;
  }
  finishAll([home, ...others], name, () => home.forget(name).catch(ignoreThemisError));
}
