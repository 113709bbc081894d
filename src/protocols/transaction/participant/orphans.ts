/**
 * Resolves abandoned transactions, in batches. A shard with a prepared part asks the home shard for
 * the outcome, and a home shard with a commit record sends the commit to the other shards.
 */
import { breakAt, malformed, must, probe } from '../../../runtime/base/index.ts';
import { OrphanQueue } from './orphan-queue.ts';
import { isStagedAtHome, type Part, type PartEnd, type PartOutcome } from './part-state.ts';
import type { TransactionPeer } from './shard-commits.ts';

export interface OrphansDeps {
  readonly partOf: (transaction: string) => Part | undefined;
  /** Returns the function that reaches other shards. Each leadership term has a new function. */
  readonly reach: () => ((shard: number) => TransactionPeer) | null;
  /** Aborts a part that is only locked: the transaction never commits. */
  readonly abort: (transaction: string) => void;
  readonly finishAll: (ends: readonly PartEnd[]) => Promise<void>;
  readonly finishParts: (outcomes: readonly PartOutcome[]) => Promise<void>;
  readonly forget: (part: Part) => void;
  /** Resolves if this replica has remained leader. */
  readonly confirm: () => Promise<void>;
}

export class Orphans {
  readonly #deps: OrphansDeps;
  /** The transactions that wait for recovery. */
  readonly queue: OrphanQueue;

  constructor(deps: OrphansDeps) {
    this.#deps = deps;
    this.queue = new OrphanQueue((parts, first) => this.#advanceAll(parts, first));
  }

  /** Runs recovery steps for one transaction until its part is gone or stops changing. */
  async endNow(transaction: string): Promise<void> {
    for (let part = this.#deps.partOf(transaction); part !== undefined;) {
      const { state, operations } = part;
      await this.#advanceAll([part], part);
      const next = this.#deps.partOf(transaction);
      part = next?.state === state && next.operations === operations ? undefined : next;
    }
  }

  async areCommitted(transactions: readonly string[]): Promise<boolean[]> {
    const parts = transactions.map((transaction) => this.#deps.partOf(transaction));
    const staged: string[] = [];
    const decided: Promise<void>[] = [];
    for (const [at, transaction] of transactions.entries()) {
      const state = parts[at]?.state;
      if (state?.kind === 'locked') this.#deps.abort(transaction);
      else if (state?.kind === 'deciding') decided.push(state.written);
      else if (state?.kind === 'staged') staged.push(transaction);
    }
    await Promise.all(decided);
    if (staged.length > 0) await this.#decideStaged(staged);
    await this.#deps.confirm();
    for (const part of parts) if (part?.isCommitted === true) part.isOrphan = true;
    return parts.map((part) => part?.isCommitted === true);
  }

  async areStaged(transactions: readonly string[]): Promise<boolean[]> {
    const answers = transactions.map((transaction) => {
      const kind = this.#deps.partOf(transaction)?.state.kind;
      if (kind === 'locked') this.#deps.abort(transaction);
      return kind === 'staged' || kind === 'written';
    });
    await this.#deps.confirm();
    return answers;
  }

  /** At the home shard, commits each transaction that all shards staged, and aborts the others. */
  async #decideStaged(transactions: readonly string[]): Promise<void> {
    const reach = this.#deps.reach();
    if (reach === null) return;
    const asked = new Map<number, string[]>();
    for (const transaction of transactions) {
      const state = this.#deps.partOf(transaction)?.state;
      for (const shard of state?.kind === 'staged' ? state.others : []) {
        asked.getOrInsert(shard, []).push(transaction);
      }
    }
    const held = breakAt('commit: recovery');
    if (held !== null) await held;
    const missing = new Set<string>();
    const questions = Array.from(asked, async ([shard, wanted]) => {
      const answers = await reach(shard).areStaged(wanted);
      checkAnswers(answers, wanted);
      for (const [at, transaction] of wanted.entries()) {
        if (!must(answers[at], 'each has an answer')) missing.add(transaction);
      }
    });
    await Promise.all(questions);
    const ends: PartEnd[] = [];
    for (const transaction of transactions) {
      const part = this.#deps.partOf(transaction);
      // If the coordinator finished it meanwhile, a missing part only means a deleted record.
      if (part?.state.kind !== 'staged') continue;
      part.isOrphan = true;
      if (missing.has(transaction)) probe('half-logged commit aborted');
      ends.push({ transaction, isCommitted: !missing.has(transaction) });
    }
    await this.#deps.finishAll(ends);
  }

  /** Runs the next recovery step for parts that are all in the same state as the given one. */
  async #advanceAll(parts: readonly Part[], { state, operations }: Part): Promise<void> {
    const reach = this.#deps.reach();
    if (reach === null || state.kind === 'deciding') return;
    const transactions = parts.map(({ transaction }) => transaction);
    if (state.kind === 'locked') {
      for (const transaction of transactions) this.#deps.abort(transaction);
      return;
    }
    if (isStagedAtHome(state)) return this.#decideStaged(transactions);
    if (state.kind === 'committed') {
      for (const part of parts) part.isOrphan = true;
      await this.#deps.finishParts(parts.map((part) => ({ part, isCommitted: true })));
      if (operations.length > 0) return;
      const held = breakAt('commit: recovery');
      if (held !== null) await held;
      probe('home finished an abandoned commit');
      const ends = transactions.map((transaction) => ({ transaction, isCommitted: true }));
      // `reach` may throw, which must not leave the earlier calls without a handler.
      await Promise.all(state.others.map(async (shard) => reach(shard).finishAll(ends)));
    } else {
      const held = breakAt('commit: recovery');
      if (held !== null) await held;
      probe('home asked for an outcome');
      const answers = await reach(state.home).areCommitted(transactions);
      checkAnswers(answers, transactions);
      const outcomes = parts.map((part, at) => {
        return { part, isCommitted: must(answers[at], 'each has an answer') };
      });
      if (state.kind !== 'written') return this.#deps.finishParts(outcomes);
    }
    // No shard will ask about these transactions again.
    if (reach === this.#deps.reach()) for (const part of parts) this.#deps.forget(part);
  }
}

function checkAnswers(answers: readonly boolean[], transactions: readonly string[]): void {
  if (answers.length === transactions.length) return;
  throw malformed('A shard has not given one answer for each transaction.');
}
