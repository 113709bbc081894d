/** Inputs of a group's replica. Every event is passed to `step` with the monotonic time. */

import type { Ballot } from './ballot.ts';
import type { EntryBlock, EntryDraft, EntryName } from './entry-block.ts';
import type { MemberName, Membership } from './membership.ts';
import type { GroupMessage } from './message.ts';

export type GroupEvent =
  | { readonly type: 'message'; readonly from: MemberName; readonly message: GroupMessage }
  /** Time has passed, or the cluster view has changed. */
  | { readonly type: 'tick' }
  /** The journal is durable up to this sequence. */
  | { readonly type: 'durable'; readonly sequence: number }
  /**
   * Commands to be decided, in order. Only at a leader that `canPropose`; they get the indexes
   * from `nextIndex` on. The payloads are copied.
   */
  | { readonly type: 'propose'; readonly drafts: readonly EntryDraft[] }
  /** Asks for an index that a linearizable read must wait for. Ids are never used again. */
  | { readonly type: 'read'; readonly id: number }
  /** The leader hands over to a voter that is up to date. */
  | { readonly type: 'transfer'; readonly to: number }
  | { readonly type: 'changeMembership'; readonly change: MembershipChange }
  /**
   * The state or a snapshot is durable up to `index`, so the log may be truncated. `sessions` is
   * the session table at that index. The event carries the entry's ballot and chain value, because
   * the entry may have left memory since the snapshot began.
   */
  | {
      readonly type: 'compact';
      readonly index: number;
      readonly entryBallot: Ballot;
      readonly chain: number;
      readonly sessions: Uint8Array;
    }
  /** Answers `readEntries` with committed entries from `first` on; null asks for a snapshot. */
  | {
      readonly type: 'entriesRead';
      readonly to: number;
      readonly first: number;
      readonly block: EntryBlock | null;
    }
  /** A snapshot from the leader is complete, durable and checked. */
  | {
      readonly type: 'snapshotInstalled';
      readonly index: number;
      readonly entryBallot: Ballot;
      readonly chain: number;
      readonly membership: Membership;
      readonly sessions: Uint8Array;
    }
  /** The driver could not send (or the receiver not install) the snapshot; it is offered again. */
  | { readonly type: 'snapshotEnded'; readonly to: number; readonly installed: boolean }
  /** Whether this replica's state can serve. The replica leads only while it can. */
  | { readonly type: 'stateUsable'; readonly isUsable: boolean }
  /** Rewrites the journal's base, so that older segments can be released. */
  | { readonly type: 'rebase'; readonly bytesMax?: number | undefined };

export type MembershipChange =
  | { readonly type: 'addLearner'; readonly member: MemberName }
  | { readonly type: 'promote'; readonly node: number }
  | { readonly type: 'remove'; readonly node: number };

/** A replica's state at start: the fold of its journal. */
export interface RecoveredGroup {
  readonly promised: Ballot;
  readonly membership: Membership;
  /** The entry before the log's first. */
  readonly baseIndex: number;
  readonly baseBallot: Ballot;
  readonly baseChain: number;
  /**
   * The base on disk, if the replay has raised `baseIndex` above it to save memory. The journal
   * must keep the entries between the two: the state's snapshot needs them.
   */
  readonly storedBase?: EntryName | undefined;
  /** Blocks in order of index; between two of them, and only there, are holes. */
  readonly blocks: readonly EntryBlock[];
  readonly tailKnown: boolean;
  /** A lower bound of the commit index. */
  readonly commitIndex: number;
  /** Sequence of the last journal record. */
  readonly sequence: number;
  readonly sessions: Uint8Array;
  /**
   * The epoch of the membership that removed this replica, after which its data was deleted. Every
   * entry that it had accepted precedes any newer membership that includes it.
   */
  readonly leftEpoch?: number;
}

/** The journal on disk has the entries after this index. */
export function journalBaseOf({ storedBase, baseIndex }: RecoveredGroup): number {
  return storedBase?.index ?? baseIndex;
}
