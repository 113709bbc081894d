/**
 * Finds the committed three-phase transactions in a snapshot of all shards. A transaction is
 * committed if a shard has applied it, or if a majority has logged the same attempt to commit.
 */
import { ThemisError } from '../../../runtime/base/index.ts';
import type { VotingRecord } from '../common/record.ts';
import { isMajority } from './recovery.ts';

interface VoteTally {
  shards: number;
  isWritten: boolean;
  /** The number of each shard's logged attempt to commit. */
  readonly attempts: number[];
}

export class VotedCommits {
  readonly #seen = new Map<string, VoteTally>();

  add(transaction: string, record: VotingRecord): void {
    const seen = this.#seen.getOrInsert(transaction, { shards: 0, isWritten: false, attempts: [] });
    if (record.kind !== 'vote') {
      seen.shards = record.position.shards.length;
      if (record.kind === 'finished') seen.isWritten = true;
    } else if (record.vote.attempt?.verdict === 'commit') {
      seen.attempts.push(record.vote.attempt.number);
    }
  }

  /** Throws THEMIS_UNAVAILABLE while an election may change what a majority has logged. */
  committed(): string[] {
    return [...this.#seen].flatMap(([transaction, { shards, isWritten, attempts }]) => {
      const last = Math.max(...attempts);
      const same = attempts.filter((number) => number === last);
      if (isWritten || isMajority(same.length, shards)) return [transaction];
      if (!isMajority(attempts.length, shards)) return [];
      const message = `The shards are electing how transaction ${transaction} ends; retry.`;
      throw new ThemisError('THEMIS_UNAVAILABLE', message);
    });
  }
}
