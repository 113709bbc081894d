/** The calls between shards that resolve abandoned transactions. */
import type { VotingAnswer, VotingMessage } from '../common/voting-messages.js';
import type { PartEnd } from './part-state.js';

export interface TransactionPeer {
  /** Asks the home shard for the outcomes. It aborts any transaction that is still undecided. */
  areCommitted(transactions: readonly string[]): Promise<readonly boolean[]>;
  /** Percolator: whether each part is staged. The shard aborts any part that is only locked. */
  areStaged(transactions: readonly string[]): Promise<readonly boolean[]>;
  /** Commits or aborts the shard's remaining parts of these transactions. */
  finishAll(ends: readonly PartEnd[]): Promise<void>;
  /** A three-phase message: see common/voting-messages.ts. */
  ask(transaction: string, message: VotingMessage): Promise<VotingAnswer>;
}
