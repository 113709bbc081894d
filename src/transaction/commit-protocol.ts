/**
 * Protocols by which transactions commit over several shards, and the isolation that each gives.
 * A commit within one shard is one entry of its log under each of them.
 */
import { commitInOneRound } from './percolator/coordinator.js';
import { commitByMajority } from './three-phase/coordinator.js';
import { type CrossShardCommit, commitOverShards } from './two-phase/coordinator.js';

/**
 * `serializable`: all reads are unchanged at the commit. `snapshot`: all reads are of one moment,
 * and no other write has changed the transaction's written keys since then.
 */
export type Isolation = 'serializable' | 'snapshot';

export interface CommitProtocol {
  readonly isolation: Isolation;
  readonly commit: (commit: CrossShardCommit) => Promise<void>;
}

export type ProtocolName = 'two-phase' | 'three-phase' | 'percolator';

export const commitProtocols: Readonly<Record<ProtocolName, CommitProtocol>> = {
  'two-phase': { isolation: 'serializable', commit: commitOverShards },
  'three-phase': { isolation: 'serializable', commit: commitByMajority },
  percolator: { isolation: 'snapshot', commit: commitInOneRound },
};

export const defaultProtocol = 'two-phase' satisfies ProtocolName;
