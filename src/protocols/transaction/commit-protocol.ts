/**
 * Protocols by which transactions commit over several shards, and the isolation that each gives.
 * A commit within one shard is one entry of its log under each of them.
 */
import type { CrossShardCommit, ProtocolName } from './common/cross-shard-commit.ts';
import { commitInOneRound } from './coordinator/percolator.ts';
import { commitByMajority } from './coordinator/three-phase.ts';
import { commitOverShards } from './coordinator/two-phase.ts';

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
