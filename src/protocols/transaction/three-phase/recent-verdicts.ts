/**
 * The outcomes of a leader's latest parts, for coordinators that still wait. Without them a
 * coordinator could not distinguish an abort from a commit whose records are deleted.
 *
 * Invariant: holds at most `recentVerdictsMax` outcomes, all from the current leadership term.
 */
import { limits } from '../../../runtime/config/index.js';
import {
  type CommitVerdict,
  outcomeQuestion,
  type VotingAnswer,
  type VotingMessage,
} from '../common/voting-messages.js';

export class RecentVerdicts {
  readonly #verdicts = new Map<string, CommitVerdict>();

  add(transaction: string, verdict: CommitVerdict): void {
    this.#verdicts.set(transaction, verdict);
    if (this.#verdicts.size <= limits.recentVerdictsMax) return;
    const [oldest = ''] = this.#verdicts.keys();
    this.#verdicts.delete(oldest);
  }

  /** Null unless the message is `outcomeQuestion` and the outcome is stored. */
  answer(transaction: string, message: VotingMessage): VotingAnswer | null {
    if (message.kind !== 'elect' || message.number !== outcomeQuestion.number) return null;
    const verdict = this.#verdicts.get(transaction);
    if (verdict === undefined) return null;
    return { kind: verdict === 'commit' ? 'written' : 'aborted' };
  }

  /** Call it when leadership ends: an abort that was only proposed may be lost. */
  clear(): void {
    this.#verdicts.clear();
  }
}
