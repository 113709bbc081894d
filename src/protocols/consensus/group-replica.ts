/** One replica of one group, as the node that hosts it sees it; paxos-group.ts implements it. */
import type { EntryBlock, EntryName } from './entry-block.ts';
import type { GroupEffect, GroupRole } from './group-effect.ts';
import type { GroupEvent } from './group-event.ts';
import type { Membership } from './membership.ts';

export interface GroupReplica {
  /** Pure and synchronous; appends its requests to `effects`, in order. */
  step(event: GroupEvent, nowMs: number, effects: GroupEffect[]): void;
  readonly role: GroupRole;
  /** The newest membership in the log, committed or not; another object after each change. */
  readonly membership: Membership;
  /** The node that leads, as far as is known. */
  readonly leader: number | null;
  readonly firstIndex: number;
  readonly nextIndex: number;
  readonly commitIndex: number;
  readonly canPropose: boolean;
  /** The last entry that a member has made durable; 0 unless this replica leads. */
  storedBy(node: number): number;
  /** Entries that are kept in memory. */
  blocksBetween(first: number, last: number): EntryBlock[];
  /** Null when the log keeps neither the entry nor a block that names it. */
  nameAt(index: number): EntryName | null;
  /** Monotonic time of its next tick; Infinity when it is idle. */
  readonly wakeAtMs: number;
  /** The checks that cost too much for production. The simulator calls it between steps. */
  checkInvariants(): void;
}
