/**
 * A join that another process gives up has cost a round trip, and the next one would mostly fail
 * for the same reason: long records, or a busy range. So each join backs off.
 */
import { SkippedTries } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type EntryVisitor,
  type JoinedEntry,
  type StampedJoin,
  visitJoined,
} from '../../storage/state/index.ts';

export class JoinTries {
  readonly #byJoin = new WeakMap<StampedJoin, SkippedTries>();

  /** The result of `PublicStore.query`. `ask` resolves with null if the other end gives up. */
  run(
    join: StampedJoin,
    visitor: EntryVisitor,
    ask: () => Promise<readonly JoinedEntry[] | null>,
  ): false | Promise<boolean> {
    const tries = this.#byJoin.getOrInsertComputed(
      join,
      () => new SkippedTries(limits.skippedTriesMax),
    );
    if (!tries.mayTry()) return false;
    return ask().then((entries) => {
      const isVisited = entries !== null && visitJoined(entries, join, visitor);
      if (isVisited) tries.succeeded();
      else tries.failed();
      return isVisited;
    });
  }
}
