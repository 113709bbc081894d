/** Answers the calls of watches. */
import { invalid, type KeyRange, malformed } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { ShardService } from '../../../store/contract/index.ts';
import type {
  ChangeFeed,
  ChangeFollower,
  ChangePage,
  FollowedPage,
  SpanEdit,
} from '../../../store/watch/index.ts';
import type { Handlers, Resource, Resources } from '../../frames/index.ts';
import type { ClientShare, ShareHolding } from '../../resilience/index.ts';
import { handlersOf } from '../calls/binding.ts';

export function watchHandlers(
  shardOf: (shard: number) => Pick<ShardService, 'changes'>,
  resources: Resources,
  share: () => ClientShare,
  admits?: (page: ChangePage) => boolean,
): Handlers {
  const addFollower = (group: number, number: number, range: KeyRange): ServedFollower => {
    const shard = shardOf(group);
    const take = () => share().take('watches', 1, group);
    return resources.add(number, new ServedFollower(() => shard.changes(range), take));
  };
  return handlersOf({
    version: async (shard, range) => (await shardOf(shard).changes(range)).version,
    changes: async (shard, range, position) => {
      return (await shardOf(shard).changes(range)).read(position, range);
    },
    areGone: async (shard, range, keys) => (await shardOf(shard).changes(range)).areGone(keys),
    nextChanges: (group, range, number, edit) => {
      const follower = resources.find(number, ServedFollower) ?? addFollower(group, number, range);
      return follower.next(edit, admits);
    },
    wakeChanges: (number) => resources.find(number, ServedFollower)?.wake(),
  });
}

/**
 * A follower whose calls may arrive before its feed is open.
 *
 * Invariants: at most one `next` is pending. `closed` is final, and closes a feed that opens later.
 */
class ServedFollower implements Resource {
  readonly #open: () => Promise<ChangeFeed>;
  readonly #take: () => ShareHolding;
  readonly #spans = new Map<number, ShareHolding>();
  #follower: ChangeFollower | null = null;
  #state: 'idle' | 'asked' | 'closed' = 'idle';

  constructor(open: () => Promise<ChangeFeed>, take: () => ShareHolding) {
    this.#open = open;
    this.#take = take;
  }

  async next(edit: SpanEdit, admits?: (page: ChangePage) => boolean): Promise<FollowedPage> {
    this.#check(edit);
    this.#state = 'asked';
    try {
      this.#follower ??= (await this.#open()).follow();
      if (this.#isClosed) this.#follower.close();
      return await this.#follower.next(edit, admits);
    } finally {
      if (!this.#isClosed) this.#state = 'idle';
    }
  }

  wake(): void {
    this.#follower?.wake();
  }

  close(): void {
    this.#state = 'closed';
    for (const holding of this.#spans.values()) holding.release();
    this.#follower?.close();
  }

  get #isClosed(): boolean {
    return this.#state === 'closed';
  }

  #check({ removed, added }: SpanEdit): void {
    if (this.#state === 'asked') {
      throw malformed('The follower has a pending call already.');
    }
    for (const number of removed) {
      this.#spans.get(number)?.release();
      this.#spans.delete(number);
    }
    for (const { number } of added) {
      if (!this.#spans.has(number)) this.#spans.set(number, this.#take());
    }
    if (this.#spans.size <= limits.watchesMax) return;
    throw invalid(`More than ${limits.watchesMax} watches of this client wait; close some.`);
  }
}
