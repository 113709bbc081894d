/** The changes of a shard behind a connection. */

import { rangeOf } from '../../protocols/transaction/index.js';
import { isThemisError } from '../../runtime/base/index.js';
import { type BodyReader, varintOrNull } from '../../runtime/codec/index.js';
import type { KeyRange } from '../../storage/state/index.js';
import {
  type ChangeFeed,
  type ChangeFollower,
  type ChangePage,
  ChangePageBuilder,
  type ChangePlace,
  type FollowedPage,
  type SpanEdit,
  SpanIndex,
} from '../../store/contract/index.js';
import type { Caller } from '../frames/index.js';
import { changePage, closeResource, methods, writeKeys, writeRange } from './calls.js';
import { followedPage, spanEdit } from './watch-calls.js';

interface RemoteFeedDeps {
  readonly caller: Caller;
  readonly group: number;
  /** Selects the shard where the other end is a whole store. */
  readonly range: KeyRange;
}

export class RemoteFeed implements ChangeFeed {
  readonly version: number;
  readonly #deps: RemoteFeedDeps;

  private constructor(deps: RemoteFeedDeps, version: number) {
    this.#deps = deps;
    this.version = version;
  }

  static async open(deps: RemoteFeedDeps): Promise<RemoteFeed> {
    begin(deps, methods.version);
    return new RemoteFeed(deps, await deps.caller.read((answer) => answer?.varint() ?? 0));
  }

  async read({ after, position }: ChangePlace, range: KeyRange): Promise<ChangePage> {
    const body = begin({ ...this.#deps, range }, methods.changes);
    body.varint(after);
    varintOrNull.write(body, position);
    return this.#deps.caller.read((answer) => changePage.read(answer as BodyReader));
  }

  async areGone(keys: readonly Uint8Array[]): Promise<boolean[]> {
    writeKeys(begin(this.#deps, methods.areGone), keys);
    const { caller } = this.#deps;
    return caller.read((answer) => Array.from(answer?.rest() ?? [], (byte) => byte === 1));
  }

  follow(): ChangeFollower {
    return new RemoteFollower(this.#deps, this);
  }
}

function begin({ caller, group, range }: RemoteFeedDeps, method: number) {
  const body = caller.begin(method);
  body.varint(group);
  writeRange(body, range);
  return body;
}

/** The other end keeps the spans, and sends only commands that write in one. */
class RemoteFollower implements ChangeFollower {
  readonly #deps: RemoteFeedDeps;
  readonly #feed: ChangeFeed;
  readonly #number: number;
  #fallback: PollingFollower | null = null;
  #isAnswered = false;
  #isClosed = false;

  constructor(deps: RemoteFeedDeps, feed: ChangeFeed) {
    this.#deps = deps;
    this.#feed = feed;
    this.#number = deps.caller.newResource();
  }

  async next(edit: SpanEdit): Promise<FollowedPage> {
    if (this.#fallback !== null) return this.#fallback.next(edit);
    const body = begin(this.#deps, methods.nextChanges);
    body.varint(this.#number);
    spanEdit.write(body, edit);
    try {
      const page = await this.#deps.caller.read((answer) =>
        followedPage.read(answer as BodyReader),
      );
      this.#isAnswered = true;
      return page;
    } catch (error) {
      if (this.#isAnswered || this.#isClosed || !isUnknownCall(error)) throw error;
      this.#fallback = new PollingFollower(this.#deps, this.#feed);
      return this.#fallback.next(edit);
    }
  }

  wake(): void {
    const { caller } = this.#deps;
    if (this.#fallback !== null) this.#fallback.wake();
    else if (this.#isAnswered && caller.ended === null) {
      caller.beginAlways(methods.wakeChanges).varint(this.#number);
      caller.read(() => undefined).catch(() => undefined); // `next` fails in the same way.
    }
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#fallback !== null) this.#fallback.close();
    else closeResource(this.#deps.caller, this.#number);
  }
}

/** A process that serves a whole store reports an unknown call as an invalid message. */
function isUnknownCall(error: unknown): boolean {
  const codes = ['THEMIS_CALL_UNKNOWN', 'THEMIS_MESSAGE_INVALID'] as const;
  return codes.some((code) => isThemisError(error, code));
}

/** For releases without `nextChanges`: waits for any commit, and reads the hull of the spans. */
class PollingFollower implements ChangeFollower {
  readonly #deps: RemoteFeedDeps;
  readonly #feed: ChangeFeed;
  readonly #spans = new SpanIndex<null>();
  readonly #removals = new Map<number, () => void>();
  #place: ChangePlace | null = null;
  /** The resource of the call that waits. */
  #waiting: number | null = null;

  constructor(deps: RemoteFeedDeps, feed: ChangeFeed) {
    this.#deps = deps;
    this.#feed = feed;
  }

  async next({ removed, added }: SpanEdit): Promise<FollowedPage> {
    for (const number of removed) {
      this.#removals.get(number)?.();
      this.#removals.delete(number);
    }
    for (const { number, span } of added) this.#removals.set(number, this.#spans.add(span, null));
    const place = this.#place;
    if (place === null) return this.#skipTo(this.#feed.version);
    await this.#whenAfter(place.after);
    const { hull } = this.#spans;
    try {
      const page = await this.#feed.read(place, hull === null ? this.#deps.range : rangeOf(hull));
      this.#place = { after: page.upTo, position: page.position };
      return { after: place.after, page };
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_REVISION_COMPACTED')) throw error;
      return this.#skipTo((await RemoteFeed.open(this.#deps)).version);
    }
  }

  wake(): void {
    if (this.#waiting !== null) closeResource(this.#deps.caller, this.#waiting);
  }

  close(): void {
    this.wake();
  }

  #skipTo(after: number): FollowedPage {
    this.#place = { after, position: null };
    return { after, page: new ChangePageBuilder({}, after).build(null) };
  }

  async #whenAfter(version: number): Promise<void> {
    const { caller, group, range } = this.#deps;
    const body = caller.begin(methods.follow);
    this.#waiting = caller.newResource();
    for (const number of [group, this.#waiting, version]) body.varint(number);
    writeRange(body, range);
    try {
      await caller.read(() => undefined);
    } finally {
      this.#waiting = null;
    }
  }
}
