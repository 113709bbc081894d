/** The store or cluster that a console shows. */
import type { Themis } from '../../../api/database/index.js';
import type { Role } from '../../../network/security/index.js';
import type { ThemisEvent } from '../../../runtime/events/index.js';
import type { Health } from '../../../store/contract/index.js';
import type { NodeAction, ShardAction } from '../model.js';

export interface ConsoleTarget {
  /** The endpoints, or the folder. */
  readonly location: string;
  /** The flags by which a command reaches the same target. */
  readonly flags: readonly string[];
  /** Null for an embedded store. */
  readonly cluster: ClusterControl | null;
  /** Both answer as long as one node does. */
  health(): Promise<Health>;
  events(limit: number): Promise<readonly ThemisEvent[]>;
  /** Connects again if an earlier attempt failed. */
  store(): Promise<Themis>;
}

export interface ClusterControl {
  /** Of the certificate that the nodes are shown; all roles for that of a node, and without one. */
  roles(): Promise<ReadonlySet<Role>>;
  change(action: NodeAction | ShardAction): Promise<void>;
  /** Throws the error that fencing this node would throw, and changes nothing. */
  rehearseFence(node: number): Promise<void>;
}
