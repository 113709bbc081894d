/** The store or cluster that a console shows. */
import type { Themis } from '../../../api/database/index.js';
import type { Role } from '../../../network/security/index.js';
import type { ThemisEvent } from '../../../runtime/events/index.js';
import type { Health } from '../../../store/contract/index.js';
import type { NodeAction, ShardAction } from '../model.js';

export interface ConsoleTarget {
  /** The endpoints, or the folder. */
  readonly location: string;
  /** The flags that connect a command to the same target. */
  readonly flags: readonly string[];
  /** Null for an embedded store. */
  readonly cluster: ClusterControl | null;
  /** `health` and `events` work as long as one node answers. */
  health(): Promise<Health>;
  events(limit: number): Promise<readonly ThemisEvent[]>;
  /** Connects again if an earlier attempt failed. */
  store(): Promise<Themis>;
}

export interface ClusterControl {
  /** The roles of the console's certificate; all roles for a node certificate, or without TLS. */
  roles(): Promise<ReadonlySet<Role>>;
  change(action: NodeAction | ShardAction): Promise<void>;
  /** Throws the error that fencing this node would throw, and changes nothing. */
  rehearseFence(node: number): Promise<void>;
}
