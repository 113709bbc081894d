/**
 * Messages between nodes, as plain data; message-codec.ts encodes them.
 *
 *   heartbeat                          node to node, once for all groups
 *   prepare -> promise | nack          phase one
 *   fetch -> entries                   entries that the candidate lacks; also repair
 *   accept -> accepted | refused | nack   phase two; an accept without a block is a keepalive
 *   transfer                           the leader asks the receiver to take over
 *   snapshot -> snapshotProgress       state for a member whose entries are gone
 *   rangeQuery -> rangeAnswer          between any two members, for a damaged state; no ballot
 *
 * A ballot that is lower than the receiver's promise is answered with a nack that names it.
 */
import type { Ballot } from './ballot.ts';
import type { EntryBlock } from './entry-block.ts';
import type { MemberName } from './membership.ts';

/** The addressing that precedes every message. */
export interface Envelope {
  readonly from: MemberName;
  readonly to: number;
  /** The receiver's incarnation, or 0 if unknown. Another incarnation must drop the message. */
  readonly toIncarnation: number;
  readonly message: Message;
}

export type Message = Heartbeat | GroupMessage;

/** A node's report of its connectivity, which decides whether it may lead (Omni-Paxos, BLE). */
export interface Heartbeat {
  readonly type: 'heartbeat';
  /** Changes with every start of the node, which ends all of its leaderships. */
  readonly boot: number;
  readonly sequence: number;
  /** The sequence of the newest heartbeat that the sender has from the receiver; 0 for none. */
  readonly echo: number;
  /**
   * Nodes that sent the sender a heartbeat within the last heartbeat timeout, itself included,
   * ascending.
   */
  readonly heard: readonly number[];
  /** The sender's log makes progress: it may lead. */
  readonly fit: boolean;
  /** `resting` announces a longer interval. Absent from a node that has only one interval. */
  readonly pace?: 'usual' | 'resting';
  /** The sender has long work ahead, so its next heartbeat gets the longest timeout. */
  readonly isBusy?: true;
}

export type OfGroup<Kind> = Kind & { readonly group: number; readonly ballot: Ballot };

export type GroupMessage = OfGroup<
  | Prepare
  | Promised
  | Nack
  | Fetch
  | Entries
  | Accept
  | Accepted
  | Refused
  | Transfer
  | SnapshotPart
  | SnapshotProgress
  | RangeMessage
>;

export interface Prepare {
  readonly type: 'prepare';
  /** The end of the candidate's own log, and its commit index. */
  readonly lastBallot: Ballot;
  readonly lastIndex: number;
  readonly commitIndex: number;
}

/** A run of slots whose entries were damaged: `unknown`, never absent. */
export interface IndexRange {
  readonly first: number;
  readonly last: number;
}

export interface Promised {
  readonly type: 'promise';
  readonly firstIndex: number;
  readonly lastBallot: Ballot;
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** False when damage may have hidden entries after lastIndex: they are unknown, not absent. */
  readonly tailKnown: boolean;
  /** Slots up to lastIndex that are unknown here, ascending. */
  readonly holes: readonly IndexRange[];
}

export interface Nack {
  readonly type: 'nack';
  /** The sender's promise; `ballot` is the one that it refuses. */
  readonly promised: Ballot;
}

export interface Fetch {
  readonly type: 'fetch';
  readonly first: number;
  readonly last: number;
}

/** Entries that were fetched, as far as the sender has them; they may be fewer than asked for. */
export interface Entries {
  readonly type: 'entries';
  readonly first: number;
  readonly last: number;
  readonly blocks: readonly EntryBlock[];
}

export interface Accept {
  readonly type: 'accept';
  /** The entry before the block: the receiver must have it with the same ballot and chain value. */
  readonly previousIndex: number;
  readonly previousBallot: Ballot;
  readonly previousChain: number;
  readonly block: EntryBlock | null;
  readonly commitIndex: number;
  /** Echoed by the answer, which confirms the leader for the reads that wait for this round. */
  readonly round: number;
}

export interface Accepted {
  readonly type: 'accepted';
  /** Everything up to here is durable at the sender and matches the leader's log. */
  readonly durableIndex: number;
  /** The sender's commit index. */
  readonly commitIndex: number;
  readonly round: number;
}

/** The sender lacks the entry before the block, or has a different entry or a hole there. */
export interface Refused {
  readonly type: 'refused';
  readonly round: number;
  /** Where to resume: the sender has the committed entries up to here, without a hole. */
  readonly commitIndex: number;
  readonly lastIndex: number;
}

export interface Transfer {
  readonly type: 'transfer';
}

export interface SnapshotPart {
  readonly type: 'snapshot';
  /** Last entry that the snapshot covers. */
  readonly index: number;
  readonly entryBallot: Ballot;
  readonly chain: number;
  readonly offset: number;
  readonly totalBytes: number;
  /** CRC32C of the bytes. */
  readonly checksum: number;
  readonly bytes: Uint8Array;
}

export interface SnapshotProgress {
  readonly type: 'snapshotProgress';
  readonly index: number;
  /** Bytes that the receiver has stored durably. `installed` is set once it uses the snapshot. */
  readonly receivedBytes: number;
  readonly installed: boolean;
}

/** The driver encodes the body. An answer has the id of its query. */
export interface RangeMessage {
  readonly type: 'rangeQuery' | 'rangeAnswer';
  readonly id: number;
  readonly body: Uint8Array;
}
