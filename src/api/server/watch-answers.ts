/** The messages of gRPC's `Watch`: commits, and progress marks while only other keys change. */

import type { ShardingHandlers } from '../../network/rpc/index.ts';
import { bufferOf, Deferred, ThemisError, Waiters } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Timers } from '../../runtime/io/index.ts';
import type { CommitStream, RawCommit, WatchSince } from '../../store/watch/index.ts';

export async function* watchAnswers(
  open: (since: WatchSince) => CommitStream,
  { since, keysOnly }: { readonly since: string; readonly keysOnly?: boolean | undefined },
  timers: Timers,
  call: { readonly signal: AbortSignal; reserve(bytes: number): Promise<void> | null },
  followLeaders: (lost: () => void) => () => void,
): ReturnType<ShardingHandlers['watch']> {
  // A call has one reservation, so a commit and a progress mark must not wait for it together.
  let marking: Deferred | null = null;
  let isReserving = false;
  const stream = open({
    reserve: (bytes) => {
      const room = marking?.promise ?? call.reserve(bytes);
      isReserving = room !== null;
      return room?.finally(() => (isReserving = false)) ?? null;
    },
    position: since === '' ? undefined : since,
    largeBytesMax: keysOnly ? undefined : limits.valueBytesMax,
  });
  call.signal.addEventListener('abort', () => stream.close());
  const woken = new Waiters();
  // The position is read in a timer, when no commit is between `next` and this loop. Otherwise a
  // progress mark could overtake that commit.
  let quiet: string | undefined;
  const timer = timers.every(limits.watchProgressMs, () => {
    quiet = stream.position;
    woken.wake();
  });
  let why = 'This node stops';
  const unfollow = followLeaders(() => {
    why = 'This node reaches no leader of a watched shard';
    stream.close();
  });
  try {
    await stream.whenStarted();
    let { position } = stream;
    if (position !== undefined) yield { position, version: 0, changes: [] };
    for (;;) {
      let isSettled = false;
      const settled = (): void => {
        isSettled = true;
        woken.wake();
      };
      const next = stream.next();
      next.then(settled, settled);
      while (!isSettled) {
        await woken.wait();
        if (isSettled || isReserving || quiet === undefined || quiet === position) continue;
        position = quiet;
        marking = new Deferred();
        yield { position, version: 0, changes: [] };
        marking.resolve();
        marking = null;
      }
      const commit = await next;
      if (commit === null) break;
      position = commit.position;
      yield answerOf(commit, keysOnly === true);
    }
    throw new ThemisError('THEMIS_UNAVAILABLE', `${why}; go on watching at another node.`);
  } finally {
    unfollow();
    timer.cancel();
    stream.close();
  }
}

type WatchAnswer = ReturnType<ShardingHandlers['watch']> extends AsyncIterable<infer T> ? T : never;

/** The last answer with values that began with a change. Watches of one key share the change. */
const answers = new WeakMap<object, { readonly commit: RawCommit; readonly answer: WatchAnswer }>();

/** Watches with the same commit and position get one object, which is encoded once. */
function answerOf(commit: RawCommit, keysOnly: boolean): WatchAnswer {
  const [first = commit] = commit.changes;
  const known = keysOnly ? undefined : answers.get(first);
  if (known !== undefined && isSame(known.commit, commit)) return known.answer;
  const changes = commit.changes.map((change) => ({
    key: bufferOf(change.key),
    value: change.type === 'put' && !keysOnly ? change.value && bufferOf(change.value) : undefined,
    isDeleted: change.type === 'del',
  }));
  const answer = { ...commit, changes };
  if (!keysOnly) answers.set(first, { commit, answer });
  return answer;
}

function isSame(one: RawCommit, { position, version, changes }: RawCommit): boolean {
  if (one.position !== position || one.version !== version) return false;
  return one.changes.length === changes.length && changes.every((c, at) => c === one.changes[at]);
}
