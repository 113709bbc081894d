/** The calls between shards that end abandoned transactions. */
import type { VotingAnswer, VotingMessage } from '../common/voting-messages.js';
import type { PartEnd } from './part-state.js';

export interface TransactionPeer {
  /** Called on home. A transaction that is not committed then never will be. */
  areCommitted(transactions: readonly string[]): Promise<readonly boolean[]>;
  /** Called by home: whether the parts are logged. One that is not then never will be. */
  areStaged(transactions: readonly string[]): Promise<readonly boolean[]>;
  /** Ends the shard's remaining parts of these transactions. */
  finishAll(ends: readonly PartEnd[]): Promise<void>;
  /** A three-phase message: see common/voting-messages.ts. */
  ask(transaction: string, message: VotingMessage): Promise<VotingAnswer>;
}
