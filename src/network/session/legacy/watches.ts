/** Watches at a node, or at the process of a store, that lacks `nextChanges`. */
import { rangeOf } from '../../../protocols/transaction/index.js';
import { codeOf, isThemisError, type KeyRange } from '../../../runtime/base/index.js';
import {
  type ChangeFeed,
  type ChangeFollower,
  ChangePageBuilder,
  type FeedPosition,
  type FollowedPage,
  type SpanEdit,
  SpanIndex,
} from '../../../store/watch/index.js';
import type { Caller } from '../../frames/index.js';
import { closeResource } from '../calls/binding.js';
import { methods } from '../calls/table.js';

/** The log of a shard behind a connection. */
export interface FeedSource {
  readonly caller: Caller;
  readonly group: number;
  /** Selects the shard where the other end is a whole store. */
  readonly range: KeyRange;
}

/** Replaces the follower by one that polls, if the other end refuses its first call. */
export function orPolling(
  first: ChangeFollower,
  source: FeedSource,
  feed: ChangeFeed,
): ChangeFollower {
  let follower = first;
  let isChosen = false;
  const choose = async (edit: SpanEdit): Promise<FollowedPage> => {
    try {
      const page = await first.next(edit);
      isChosen = true;
      return page;
    } catch (error) {
      if (isChosen || !isUnknownCall(error)) throw error;
      isChosen = true;
      follower = new PollingFollower(source, feed);
      return follower.next(edit);
    }
  };
  return {
    next: (edit) => (isChosen ? follower.next(edit) : choose(edit)),
    wake: () => {
      // The first page comes at once, so nothing waits before the choice.
      if (isChosen) follower.wake();
    },
    close: () => {
      isChosen = true;
      follower.close();
    },
  };
}

/** The process of a store reports an unknown call as an invalid message. */
export function isUnknownCall(error: unknown): boolean {
  return ['THEMIS_CALL_UNKNOWN', 'THEMIS_MESSAGE_INVALID'].includes(codeOf(error) ?? '');
}

/**
 * Waits for any commit, and then reads the smallest range that covers all spans.
 *
 * Invariant: `#removals` has one entry for each span in `#spans`.
 */
class PollingFollower implements ChangeFollower {
  readonly #source: FeedSource;
  readonly #feed: ChangeFeed;
  readonly #spans = new SpanIndex<null>();
  readonly #removals = new Map<number, () => void>();
  /** Null before the first page. */
  #position: FeedPosition | null = null;
  /** The resource of the pending `follow`; closing it ends that call. */
  #waiting: number | null = null;

  constructor(source: FeedSource, feed: ChangeFeed) {
    this.#source = source;
    this.#feed = feed;
  }

  async next({ removed, added }: SpanEdit): Promise<FollowedPage> {
    const { caller, group, range } = this.#source;
    for (const number of removed) {
      this.#removals.get(number)?.();
      this.#removals.delete(number);
    }
    for (const { number, span } of added) this.#removals.set(number, this.#spans.add(span, null));
    const position = this.#position;
    if (position === null) return this.#skipTo(this.#feed.version);
    this.#waiting = caller.newResource();
    try {
      await caller.call(methods.follow, group, this.#waiting, position.after, range);
    } finally {
      this.#waiting = null;
    }
    const { hull } = this.#spans;
    try {
      const page = await this.#feed.read(position, hull === null ? range : rangeOf(hull));
      this.#position = { after: page.upTo, position: page.position };
      return { after: position.after, page };
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_REVISION_COMPACTED')) throw error;
      return this.#skipTo(await caller.call(methods.version, group, range));
    }
  }

  wake(): void {
    if (this.#waiting !== null) closeResource(this.#source.caller, this.#waiting);
  }

  close(): void {
    this.wake();
  }

  #skipTo(after: number): FollowedPage {
    this.#position = { after, position: null };
    return { after, page: new ChangePageBuilder({}, after).build(null) };
  }
}
