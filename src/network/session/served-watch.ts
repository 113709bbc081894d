/** Answers the calls of watches. */
import { ThemisError } from '../../runtime/base/index.js';
import { type BodyReader, bodyOf, varintOrNull } from '../../runtime/codec/index.js';
import { limits } from '../../runtime/config/index.js';
import type {
  ChangeFeed,
  ChangeFollower,
  FollowedPage,
  SpanEdit,
} from '../../store/contract/index.js';
import type { Handlers, Resource, Resources } from '../frames/index.js';
import { changePage, methods, readKeys, readRange } from './calls.js';
import type { ServedShard } from './served-shard.js';
import { followedPage, spanEdit } from './watch-calls.js';

export function watchHandlers(
  shardOf: (body: BodyReader) => ServedShard,
  resources: Resources,
): Handlers {
  return {
    [methods.version]: async (body) => {
      const feed = await shardOf(body).changes(readRange(body));
      return bodyOf((answer) => answer.varint(feed.version));
    },
    [methods.changes]: async (body) => {
      const [shard, range] = [shardOf(body), readRange(body)];
      const place = { after: body.varint(), position: varintOrNull.read(body) };
      const page = await (await shard.changes(range)).read(place, range);
      return bodyOf((answer) => changePage.write(answer, page), page.memory.length + 256);
    },
    [methods.areGone]: async (body) => {
      const [shard, range] = [shardOf(body), readRange(body)];
      const keys = readKeys(body).map((key) => Buffer.from(key));
      return Uint8Array.from(await (await shard.changes(range)).areGone(keys), Number);
    },
    [methods.nextChanges]: async (body) => {
      const [shard, range, number] = [shardOf(body), readRange(body), body.varint()];
      const edit = spanEdit.read(body);
      const follower =
        resources.find(number, ServedFollower) ??
        resources.add(number, new ServedFollower(() => shard.changes(range)));
      const followed = await follower.next(edit);
      const bytes = followed.page.memory.length + 256;
      return bodyOf((answer) => followedPage.write(answer, followed), bytes);
    },
    [methods.wakeChanges]: async (body) => resources.find(body.varint(), ServedFollower)?.wake(),
    [methods.follow]: async (body) => {
      const [shard, number, version] = [shardOf(body), body.varint(), body.varint()];
      const range = readRange(body);
      const follower = resources.add(number, new ServedFollower(() => shard.changes(range)));
      try {
        const everything = { number: 0, span: { low: '', high: null } };
        const { page } = await follower.next({ removed: [], added: [everything] });
        if (page.upTo <= version) await follower.next({ removed: [], added: [] });
      } finally {
        resources.close(number);
      }
    },
  };
}

/** A follower whose calls may arrive before its feed is open. */
class ServedFollower implements Resource {
  readonly #open: () => Promise<ChangeFeed>;
  readonly #spans = new Set<number>();
  #follower: ChangeFollower | null = null;
  #state: 'idle' | 'asked' | 'closed' = 'idle';

  constructor(open: () => Promise<ChangeFeed>) {
    this.#open = open;
  }

  async next(edit: SpanEdit): Promise<FollowedPage> {
    this.#check(edit);
    this.#state = 'asked';
    try {
      this.#follower ??= (await this.#open()).follow();
      if (this.#isClosed) this.#follower.close();
      return await this.#follower.next(edit);
    } finally {
      if (!this.#isClosed) this.#state = 'idle';
    }
  }

  wake(): void {
    this.#follower?.wake();
  }

  close(): void {
    this.#state = 'closed';
    this.#follower?.close();
  }

  get #isClosed(): boolean {
    return this.#state === 'closed';
  }

  #check({ removed, added }: SpanEdit): void {
    if (this.#state === 'asked') {
      throw new ThemisError('THEMIS_MESSAGE_INVALID', 'The follower has a pending call already.');
    }
    for (const number of removed) this.#spans.delete(number);
    for (const { number } of added) this.#spans.add(number);
    if (this.#spans.size <= limits.watchesMax) return;
    const message = `More than ${limits.watchesMax} watches of this client wait; close some.`;
    throw new ThemisError('THEMIS_CONFIG_INVALID', message);
  }
}
