/** State shared by the steps of opening a cluster (open-cluster.ts). */

import type { Undo } from '../../base/index.js';
import type { ValidatedOptions } from '../../config/index.js';
import type { Network } from '../../io/index.js';
import type { NodeBoot } from '../../metadata/index.js';
import type { ClusterManifest, forcedGroups } from '../../node/index.js';
import type { Backend, EngineMetrics } from '../../store/index.js';
import type { MetricsArena } from '../../telemetry/index.js';

export interface Opening {
  readonly options: ValidatedOptions;
  /** Makes what one node stands on. */
  readonly member: () => Backend;
  readonly network: Network;
  /** Of the cluster as a whole: no node's. */
  readonly backend: Backend;
  readonly undo: Undo;
  readonly arena: MetricsArena;
  readonly metrics: EngineMetrics;
  readonly notes: string[];
  readonly beganMs: number;
}

/** Result of opening the nodes. */
export interface Joined {
  readonly manifest: ClusterManifest;
  /** The newest start of each node before this one. */
  readonly newest: readonly NodeBoot[];
  /** Nodes that come back without what they knew. */
  readonly anew: readonly number[];
  /** Groups that go on from the log of one node (group-verdict.ts). */
  readonly forced: ReturnType<typeof forcedGroups>;
}

/** For `health`: a node whose folder cannot be used. */
export function awayNote(node: number, why: string): string {
  return `Node ${node} takes no part, since its folder cannot be used: ${why}`;
}
