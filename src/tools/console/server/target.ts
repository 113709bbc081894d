/** The store or cluster that a console shows. */
import type { Themis } from '../../../api/database/index.ts';
import type { Confinement, Role } from '../../../network/security/index.ts';
import type { ThemisEvent } from '../../../runtime/base/index.ts';
import type { Health } from '../../../store/contract/index.ts';
import type { NodeAction, ShardAction } from '../model.ts';

/** Runs `use` on the store, which may be closed once that has settled. */
export type StoreBorrower = <T>(use: (store: Themis) => Promise<T>) => Promise<T>;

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
  readonly withStore: StoreBorrower;
}

export interface CertificateRights {
  /** For all keys. A node certificate has all roles, and so has a client without TLS. */
  readonly roles: ReadonlySet<Role>;
  readonly confinement: Confinement | null;
}

export interface ClusterControl {
  rights(): Promise<CertificateRights>;
  /** Resolves with the outcome in words, if that may differ from the plan. */
  change(action: NodeAction | ShardAction): Promise<string | null>;
  /** Throws the error that fencing this node would throw, and changes nothing. */
  rehearseFence(node: number): Promise<void>;
}
