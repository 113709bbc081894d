/** Answers the calls of watches. */
import { invalid, malformed } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { ShardService } from '../../store/contract/index.js';
import type {
  ChangeFeed,
  ChangeFollower,
  FollowedPage,
  SpanEdit,
} from '../../store/watch/index.js';
import type { Handlers, Resource, Resources } from '../frames/index.js';
import { handlersOf } from './calls/binding.js';

export function watchHandlers(
  shardOf: (shard: number) => Pick<ShardService, 'changes'>,
  resources: Resources,
): Handlers {
  return handlersOf({
    version: async (shard, range) => (await shardOf(shard).changes(range)).version,
    changes: async (shard, range, position) => {
      return (await shardOf(shard).changes(range)).read(position, range);
    },
    areGone: async (shard, range, keys) => (await shardOf(shard).changes(range)).areGone(keys),
    nextChanges: (group, range, number, edit) => {
      const shard = shardOf(group);
      const follower =
        resources.find(number, ServedFollower) ??
        resources.add(number, new ServedFollower(() => shard.changes(range)));
      return follower.next(edit);
    },
    wakeChanges: (number) => resources.find(number, ServedFollower)?.wake(),
    follow: async (group, number, version, range) => {
      const shard = shardOf(group);
      const follower = resources.add(number, new ServedFollower(() => shard.changes(range)));
      try {
        const everything = { number: 0, span: { low: '', high: null } };
        const { page } = await follower.next({ removed: [], added: [everything] });
        if (page.upTo <= version) await follower.next({ removed: [], added: [] });
      } finally {
        resources.close(number);
      }
    },
  });
}

/**
 * A follower whose calls may arrive before its feed is open.
 *
 * Invariants: at most one `next` is pending. `closed` is final, and closes a feed that opens later.
 */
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
      throw malformed('The follower has a pending call already.');
    }
    for (const number of removed) this.#spans.delete(number);
    for (const { number } of added) this.#spans.add(number);
    if (this.#spans.size <= limits.watchesMax) return;
    throw invalid(`More than ${limits.watchesMax} watches of this client wait; close some.`);
  }
}
