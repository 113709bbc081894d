/**
 * Tracks proposed transactions that have read a value with a TTL. Such a transaction is ordered
 * before the expiry of that value. So a read after the expiry waits for the commit; otherwise it
 * would see the expiry without the transaction's writes.
 */
import type { ReplicatedLog } from '../../protocols/consensus/index.js';
import type { WriteCheck } from '../../protocols/transaction/index.js';
import type { HasExpired } from '../../storage/state/index.js';

interface TimedCommitsDeps {
  readonly log: Pick<ReplicatedLog, 'proposedIndex' | 'committedIndex'>;
  readonly reader: { readonly wallMs: number };
}

interface TimedCommit {
  readonly expiresMs: number;
  index: number;
  /** Resolves when it is committed or has failed. */
  ended: Promise<unknown> | null;
}

/** Invariant: a commit is tracked from its validation until it has settled. */
export class TimedCommits {
  readonly #deps: TimedCommitsDeps;
  readonly #proposed = new Set<TimedCommit>();
  /** A lower bound of `expiresMs` over the proposed commits. */
  #firstMs = Number.POSITIVE_INFINITY;

  constructor(deps: TimedCommitsDeps) {
    this.#deps = deps;
  }

  get isEmpty(): boolean {
    return this.#proposed.size === 0;
  }

  write(
    expiresMs: number,
    options: WriteCheck,
    propose: (options: WriteCheck) => Promise<void>,
  ): Promise<void> {
    const commit: TimedCommit = { expiresMs, index: 0, ended: null };
    const check = (): void => {
      options.check();
      commit.index = this.#deps.log.proposedIndex + 1;
      this.#proposed.add(commit);
      this.#firstMs = Math.min(this.#firstMs, expiresMs);
    };
    const end = () => this.#proposed.delete(commit);
    try {
      const written = propose({ ...options, check });
      commit.ended = written.then(end, end);
      return written;
    } catch (error) {
      end();
      throw error;
    }
  }

  /**
   * Reads as of this call, including the proposed commits whose `expiresMs` has passed. `hold` pins
   * a version.
   */
  async read<T>(
    hold: (version: number) => () => void,
    work: (version: number, hasExpired: HasExpired) => Promise<T>,
  ): Promise<T> {
    const { log, reader } = this.#deps;
    const { wallMs } = reader;
    const hasExpired = (expiresMs: number) => expiresMs !== 0 && expiresMs <= wallMs;
    const last = this.#lastDue(wallMs);
    if (last === null || last.index <= log.committedIndex) {
      return work(log.committedIndex, hasExpired);
    }
    // The read must not see writes that are called while it waits.
    const version = Math.min(last.index, log.proposedIndex);
    const release = hold(version);
    try {
      await last.ended;
      return await work(Math.min(version, log.committedIndex), hasExpired);
    } finally {
      release();
    }
  }

  #lastDue(wallMs: number): TimedCommit | null {
    if (wallMs < this.#firstMs) return null;
    let last: TimedCommit | null = null;
    this.#firstMs = Number.POSITIVE_INFINITY;
    for (const commit of this.#proposed) {
      this.#firstMs = Math.min(this.#firstMs, commit.expiresMs);
      if (commit.expiresMs <= wallMs) last = commit;
    }
    return last;
  }
}
