/**
 * Effects that a replica requests, in order. The driver may delay any of them; the replica itself
 * waits for `durable` before it sends anything that must be durable.
 */
import type { Ballot } from './ballot.ts';
import type { JournalRecord } from './journal-record.ts';
import type { MemberName, Membership } from './membership.ts';
import type { GroupMessage, RangeMessage, SnapshotPart, SnapshotProgress } from './message.ts';

export type GroupEffect =
  | { readonly type: 'send'; readonly to: number; readonly message: GroupMessage }
  /** Append to the journal; `durable` with this sequence answers. */
  | { readonly type: 'append'; readonly sequence: number; readonly record: JournalRecord }
  /** Records of the journal up to here are not needed any more. */
  | { readonly type: 'truncateJournal'; readonly sequence: number }
  /** Entries up to `index` are committed: `entriesBetween` has them. Never falls. */
  | { readonly type: 'commit'; readonly index: number }
  | { readonly type: 'role'; readonly role: GroupRole }
  /**
   * Local proposals from `fromIndex` on will get no answer: they were replaced, or another leader
   * may still commit them.
   */
  | { readonly type: 'proposalsLost'; readonly fromIndex: number }
  | { readonly type: 'readReady'; readonly id: number; readonly index: number }
  | { readonly type: 'readFailed'; readonly id: number }
  | { readonly type: 'membership'; readonly membership: Membership; readonly committed: boolean }
  | { readonly type: 'membershipRefused'; readonly why: string }
  | { readonly type: 'transferEnded'; readonly done: boolean }
  /** A member needs entries from `first` on, which have left memory; `entriesRead` answers. */
  | { readonly type: 'readEntries'; readonly to: number; readonly first: number }
  /** The disk lacks them too; the driver sends a snapshot that covers the entry `first`. */
  | { readonly type: 'sendSnapshot'; readonly to: number; readonly first: number }
  /** The driver handles parts of a snapshot from the leader, and the answers to them. */
  | { readonly type: 'snapshotPart'; readonly from: MemberName; readonly message: SnapshotPart }
  | {
      readonly type: 'snapshotProgress';
      readonly from: MemberName;
      readonly message: SnapshotProgress;
    }
  | { readonly type: 'range'; readonly from: MemberName; readonly message: RangeMessage }
  /** The log must not be used: a defect, or files that contradict each other. */
  | { readonly type: 'diverged'; readonly index: number; readonly why: string };

export type GroupRole =
  | { readonly kind: 'learner'; readonly leader: number | null }
  | { readonly kind: 'follower'; readonly leader: number | null }
  | { readonly kind: 'candidate'; readonly ballot: Ballot }
  /** `ready` once an entry of this ballot is committed: reads are served from then on. */
  | { readonly kind: 'leader'; readonly ballot: Ballot; readonly ready: boolean };
