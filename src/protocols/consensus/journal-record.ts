/**
 * Records of a group's journal, which is a stream of the node's log. A record's number in the
 * stream is its *sequence*, contiguous, and has nothing to do with the indexes of entries: a suffix
 * that a new leader replaces is written again under later sequences. The state of an acceptor is
 * the fold of its journal (journal-replay.ts).
 */
import type { Ballot } from './ballot.ts';
import type { EntryBlock } from './entry-block.ts';
import type { Membership } from './membership.ts';

export type JournalRecord =
  /** Nothing below this ballot is accepted any more. */
  | { readonly type: 'promise'; readonly promised: Ballot }
  /** Entries; they replace existing ones at and after their indexes. */
  | {
      readonly type: 'accept';
      readonly block: EntryBlock;
      readonly commitIndex: number;
      /**
       * False while damage may have hidden entries after the block (docs/internals/CONSENSUS.md).
       */
      readonly endKnown: boolean;
    }
  /** Entries that fill holes below the log's end; later entries stay. */
  | { readonly type: 'repair'; readonly block: EntryBlock }
  | BaseRecord;

/**
 * The journal's checkpoint. It makes earlier records obsolete, except for entries above `index`. It
 * is written when the log is truncated, after a snapshot is installed, and by an idle group whose
 * last base would pin an old segment.
 */
export interface BaseRecord {
  readonly type: 'base';
  readonly promised: Ballot;
  /** The last entry that the state's snapshot covers: the log begins after it. */
  readonly index: number;
  readonly entryBallot: Ballot;
  readonly chain: number;
  readonly commitIndex: number;
  readonly membership: Membership;
  /** True when entries after `index` that were journalled before are no longer valid. */
  readonly replaces: boolean;
  /** False while damage may have hidden entries after the log's last. */
  readonly endKnown: boolean;
  /** Sessions as of `index` (session-table.ts). */
  readonly sessions: Uint8Array;
}
