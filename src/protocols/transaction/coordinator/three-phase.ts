/**
 * Commits a transaction over three or more shards. Any majority of them can resolve it:
 *
 *   1  all shards lock their keys in memory, then durably     all are prepared
 *   2  all log the pre-commit                                 committed once a majority has
 *   3  all apply their writes, in one tick                    the call returns
 *   4  the records are deleted once step 3 is committed everywhere
 *
 * No shard prepares before all have locked. So a shard that has lost its lock never prepares, and
 * needs no abort record.
 */
import { breakAt, ThemisError } from '../../../runtime/base/index.ts';
import {
  allEnded,
  type CommittingShard,
  type CrossShardCommit,
  leftToRecovery,
  nothingWritten,
} from '../common/cross-shard-commit.ts';
import {
  coordinatorNumber,
  outcomeQuestion,
  type VotingAnswer,
  type VotingMessage,
} from '../common/voting-messages.ts';
import { answersOf, elect, isLogged, type Voters } from '../three-phase/recovery.ts';
import { commitOverShards } from './two-phase.ts';

/** With fewer shards a majority needs all of them, so two-phase commit is used. */
const shardsMin = 3;
/** Maximum elections that the coordinator holds to learn an unknown outcome. */
const electionsMax = 5;

export async function commitByMajority(commit: CrossShardCommit): Promise<void> {
  const { name, home, others } = commit;
  const shards = [home, ...others];
  if (shards.length < shardsMin) return commitOverShards(commit);
  const byNumber = new Map(shards.map((shard) => [shard.number, shard]));
  const voters: Voters = {
    shards: [...byNumber.keys()],
    ask: async (number, message) => {
      const shard = byNumber.get(number) ?? home;
      return shard.ask(name, message);
    },
  };
  try {
    await prepare(commit, voters);
    const beforeDecision = breakAt('commit: prepared');
    if (beforeDecision !== null) await beforeDecision;
    if (commit.outlast !== undefined) await commit.outlast();
  } catch (error) {
    sendToAll(shards, name, { kind: 'finish', verdict: 'abort' }).catch(leftToRecovery);
    throw nothingWritten(error);
  }
  const preCommit = { kind: 'attempt', number: coordinatorNumber, verdict: 'commit' } as const;
  const answers = await answersOf(voters, preCommit, (some) => isLogged(some, shards.length));
  if (!isLogged(answers, shards.length)) await resolveOutcome(voters);
  const afterDecision = breakAt('commit: decided');
  if (afterDecision !== null) await afterDecision;
  sendToAll(shards, name, { kind: 'finish', verdict: 'commit' })
    .then(() => sendToAll(shards, name, { kind: 'forget' }))
    .catch(leftToRecovery);
}

async function prepare({ name, home, others }: CrossShardCommit, { shards }: Voters) {
  // Each shard waits for its locks, so all transactions take them in one order.
  for (const shard of [home, ...others].sort((a, b) => a.number - b.number)) {
    const locked = shard.lock(name);
    if (locked !== null) await locked;
  }
  const prepared = [home, ...others].map((shard, rank) => {
    return shard.ask(name, { kind: 'prepare', position: { shards, rank } });
  });
  const answers = await allEnded(prepared);
  if (answers.some(({ kind }) => kind !== 'done')) throw abortedByShards();
}

/** Determines the outcome through elections. Resolves for a commit, and throws otherwise. */
async function resolveOutcome(voters: Voters): Promise<void> {
  let number = coordinatorNumber;
  for (let elections = 0; elections < electionsMax; elections++) {
    const ending = await elect(voters, ++number);
    if (ending.kind === 'written') return;
    // Not necessarily an abort: the shards may have committed and deleted their records.
    if (ending.kind === 'absent') break;
    if (ending.kind === 'open') number = Math.max(number, ending.elected);
    else if (ending.verdict === 'commit') return;
    else throw abortedByShards();
  }
  const has = (answers: ReadonlyMap<number, VotingAnswer>, kind: VotingAnswer['kind']): boolean =>
    [...answers.values()].some((answer) => answer.kind === kind);
  const ends = await answersOf(
    voters,
    outcomeQuestion,
    (some) => has(some, 'written') || has(some, 'aborted'),
  );
  if (has(ends, 'written')) return;
  if (has(ends, 'aborted')) throw abortedByShards();
  const message =
    'Too few shards answered whether the transaction is committed; all of it is written, or ' +
    'nothing. Read before you write again.';
  throw new ThemisError('THEMIS_OUTCOME_UNKNOWN', message);
}

function sendToAll(shards: readonly CommittingShard[], name: string, message: VotingMessage) {
  return Promise.all(shards.map((shard) => shard.ask(name, message)));
}

function abortedByShards(): ThemisError {
  const message =
    'Shards gave the transaction up: it took too long, or was resolved. Nothing was written.';
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
}
