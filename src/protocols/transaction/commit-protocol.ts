/**
 * Protocols by which transactions commit over several shards, and the isolation that each gives.
 * A commit within one shard is one entry of its log under each of them.
 */
import type { CrossShardCommit, ProtocolName } from './common/cross-shard-commit.js';
import { commitInOneRound } from './coordinator/percolator.js';
import { commitByMajority } from './coordinator/three-phase.js';
import { commitOverShards } from './coordinator/two-phase.js';

/**
 * - `serializable`: everything that the transaction read is unchanged at its commit.
 * - `snapshot`: all reads see one point in time, and the written keys are unchanged since then.
 */
export type Isolation = 'serializable' | 'snapshot';

export interface CommitProtocol {
  readonly name: ProtocolName;
  readonly isolation: Isolation;
  readonly commit: (commit: CrossShardCommit) => Promise<void>;
}

export const commitProtocols: Readonly<Record<ProtocolName, CommitProtocol>> = {
  'two-phase': { name: 'two-phase', isolation: 'serializable', commit: commitOverShards },
  'three-phase': { name: 'three-phase', isolation: 'serializable', commit: commitByMajority },
  percolator: { name: 'percolator', isolation: 'snapshot', commit: commitInOneRound },
};

export const defaultProtocol = 'two-phase' satisfies ProtocolName;
