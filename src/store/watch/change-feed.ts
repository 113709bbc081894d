/** The log of one shard, as watches read it. */

import type { KeySpan } from '../../protocols/transaction/index.ts';
import type { KeyRange } from '../../runtime/base/index.ts';
import type { ChangePage } from './change-page.ts';

/** Where a read continues: after a version, at the position that the previous page returned. */
export interface FeedPosition {
  readonly after: number;
  readonly position: number | null;
}

export interface ChangeFeed {
  /** The newest committed version; behind a connection, the one when the feed was opened. */
  readonly version: number;
  /** Commands of the range, in the order of the log. Throws THEMIS_REVISION_COMPACTED. */
  read(place: FeedPosition, range: KeyRange): Promise<ChangePage>;
  /**
   * `read` for the archive, which reads each command once and always asks for the same range. The
   * page may begin before `place`. It reuses the memory of `spent`, the caller's previous page.
   */
  consume?(place: FeedPosition, range: KeyRange, spent: ChangePage): Promise<ChangePage>;
  /** Which of the keys have no value now. */
  areGone(keys: readonly Uint8Array[]): Promise<boolean[]>;
  follow(): ChangeFollower;
}

/** Follows the end of a log for a set of key spans. Writes of other keys do not wake it. */
export interface ChangeFollower {
  /**
   * Changes the spans, and waits for a command that writes in one. An empty page reports the
   * progress of the log; the first page comes at once. One call at a time. If `admits` refuses the
   * memory of a page, the follower skips it as if it had lagged.
   */
  next(edit: SpanEdit, admits?: (page: ChangePage) => boolean): Promise<FollowedPage>;
  /** Makes a pending `next` resolve. */
  wake(): void;
  close(): void;
}

/** A change of a follower's spans, which the caller identifies by numbers. */
export interface SpanEdit {
  readonly removed: number[];
  readonly added: { readonly number: number; readonly span: KeySpan }[];
}

export interface FollowedPage {
  /**
   * The page begins after this version: the end of the previous one, unless the follower lagged.
   */
  readonly after: number;
  readonly page: ChangePage;
}
