/**
 * The outcomes of a node's latest commits, for clients that lost the answer with their connection.
 */
import { evictOldest, ThemisError } from '../../../runtime/base/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import type { CommitOutcome } from '../../../store/contract/index.ts';

type CommitAttemptResult = Promise<ThemisError | null>;

/** Commits of one generation; two are kept. */
const generationMax = 16_384;

interface CommitGeneration {
  readonly sinceMs: number;
  readonly results: Map<string, CommitAttemptResult>;
}

/** Invariant: every commit since the start of the older generation is stored, and runs once. */
export class RecentCommits {
  readonly #clock: Clock;
  #older: CommitGeneration;
  #newer: CommitGeneration;
  /** Commits reported as lost. A stalled connection may deliver one many generations later. */
  readonly #refused = new Set<string>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#older = this.#generation();
    this.#newer = this.#generation();
  }

  /** Calls `commit`, unless the name is known. Nothing is stored if `commit` throws. */
  once(name: string, commit: () => CommitAttemptResult): CommitAttemptResult {
    if (this.#refused.has(name)) return Promise.resolve(neverCame);
    const known = this.#newer.results.get(name) ?? this.#older.results.get(name);
    if (known !== undefined) return known;
    const result = commit();
    if (this.#newer.results.size === generationMax) {
      this.#older = this.#newer;
      this.#newer = this.#generation();
    }
    this.#newer.results.set(name, result);
    return result;
  }

  async outcomeOf(name: string): Promise<CommitOutcome> {
    const pastMs = Math.floor(this.#clock.monotonicMs() - this.#older.sinceMs);
    const failure = await this.once(name, async () => {
      evictOldest(this.#refused.add(name), generationMax);
      return neverCame;
    });
    return { failure, knownMs: failure === neverCame ? pastMs : null };
  }

  #generation(): CommitGeneration {
    return { sinceMs: this.#clock.monotonicMs(), results: new Map() };
  }
}

const neverCame = new ThemisError(
  'THEMIS_TRANSACTION_CONFLICT',
  'The connection was lost before the commit arrived; the transaction has to run again.',
);
