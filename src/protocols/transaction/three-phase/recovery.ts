/**
 * Decides a three-phase transaction without its coordinator, as in single-decree Paxos. A shard
 * asks all participants to agree to a new, higher number. It then has a majority log the verdict of
 * the latest earlier attempt. If there was no such attempt, the majority logs an abort, which
 * supersedes any attempt that only a minority logged. Safety does not depend on timing.
 */
import { isThemisError, unreachable } from '../../../runtime/base/index.ts';
import type { CommitVerdict, VotingAnswer, VotingMessage } from '../common/voting-messages.ts';

/** The shards that a transaction writes. */
export interface Voters {
  readonly shards: readonly number[];
  /** Rejects when the shard has no leader that answers. */
  readonly ask: (shard: number, message: VotingMessage) => Promise<VotingAnswer>;
}

export type ElectionFinding =
  | { readonly kind: 'written' }
  /** A shard has no part: it never had one, or the transaction has finished everywhere. */
  | { readonly kind: 'absent' }
  /** The verdict to propose. It is final only once a majority has logged it. */
  | { readonly kind: 'attempt'; readonly verdict: CommitVerdict }
  /** Too few shards agreed. `elected` is the highest number in their refusals. */
  | { readonly kind: 'open'; readonly elected: number };

type AnswersByShard = ReadonlyMap<number, VotingAnswer>;

export function isMajority(count: number, shards: number): boolean {
  return 2 * count > shards;
}

/** Whether a majority has logged an attempt, which fixes its verdict. */
export function isLogged(answers: AnswersByShard, shards: number): boolean {
  const logged = [...answers.values()].filter(({ kind }) => kind === 'done');
  return isMajority(logged.length, shards);
}

/** Evaluates the shards' answers to an election. */
export function findingOf(answers: AnswersByShard, shards: number): ElectionFinding {
  let agreed = 0;
  let elected = 0;
  let last = { number: 0, verdict: 'abort' as CommitVerdict };
  for (const answer of answers.values()) {
    switch (answer.kind) {
      case 'written':
      case 'absent':
        return answer;
      case 'refused':
        elected = Math.max(elected, answer.elected);
        break;
      case 'agreed': {
        agreed++;
        const { attempt } = answer.vote;
        if (attempt !== null && attempt.number > last.number) last = attempt;
        break;
      }
      case 'aborted':
      case 'done':
        break;
      default:
        unreachable(answer);
    }
  }
  if (!isMajority(agreed, shards)) return { kind: 'open', elected };
  return { kind: 'attempt', verdict: last.verdict };
}

export type Ending =
  /** A majority has logged the verdict, which is now final. */
  | { readonly kind: 'ended'; readonly verdict: CommitVerdict }
  | Exclude<ElectionFinding, { kind: 'attempt' }>;

/** Runs both phases of an election with this number. `open` means that it decided nothing. */
export async function elect(voters: Voters, number: number): Promise<Ending> {
  const count = voters.shards.length;
  const isFound = (answers: AnswersByShard) => findingOf(answers, count).kind !== 'open';
  const finding = findingOf(await answersOf(voters, { kind: 'elect', number }, isFound), count);
  if (finding.kind !== 'attempt') return finding;
  const attempt = { ...finding, number };
  const answers = await answersOf(voters, attempt, (some) => isLogged(some, count));
  if (!isLogged(answers, count)) return { kind: 'open', elected: number };
  return { kind: 'ended', verdict: finding.verdict };
}

/** The verdict for a prepared shard after an election; null while it is open. */
export function verdictOf(ending: Ending): CommitVerdict | null {
  switch (ending.kind) {
    case 'ended':
      return ending.verdict;
    case 'written':
      return 'commit';
    case 'absent':
      // No shard deletes a commit record before this shard has applied it, so this is an abort.
      return 'abort';
    case 'open':
      return null;
    default:
      return unreachable(ending);
  }
}

/** Asks all shards; resolves as soon as their answers are enough, or when no more will come. */
export function answersOf(
  { shards, ask }: Voters,
  message: VotingMessage,
  isEnough: (answers: AnswersByShard) => boolean,
): Promise<AnswersByShard> {
  const answers = new Map<number, VotingAnswer>();
  return new Promise((resolve, reject) => {
    const asked = shards.map(async (shard) => {
      try {
        answers.set(shard, await ask(shard, message));
      } catch (error) {
        if (!isThemisError(error)) throw error;
      }
      if (isEnough(answers)) resolve(answers);
    });
    Promise.all(asked).then(() => resolve(answers), reject);
  });
}
