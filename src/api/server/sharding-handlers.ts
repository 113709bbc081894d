/** ShardingService over the store of a cluster; any node answers any call. */

import type { NodeData } from '../../cluster/member/index.ts';
import { peerText, type RequestedWrite, type ShardingHandlers } from '../../network/rpc/index.ts';
import { bufferOf, isBytes, type KeyRange, must } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock, Timers } from '../../runtime/io/index.ts';
import { lengthOf, valueOfKey } from '../../storage/blob/index.ts';
import { ownRange, pagesOf } from '../../storage/state/index.ts';
import { PinnedCursor } from '../../store/scans/index.ts';
import type { WatchSince } from '../../store/watch/index.ts';
import { writeOnce } from './idempotent-write.ts';
import { commitRequested, incrementHandler } from './requested-commits.ts';
import { checkedKey, writesOf } from './requested-writes.ts';
import { watchAnswers } from './watch-answers.ts';
import { WatchedLeaders } from './watched-leaders.ts';

export type DataHandlers = Omit<ShardingHandlers, 'session' | 'status'>;

/** Maximum entries and bytes in one message of a scan; a single entry may be longer. */
const pageEntries = 256;
const pageBytes = 256 * 1024;

/** Calls `store` for each request. Throws the store's errors, and THEMIS_MESSAGE_INVALID. */
export function dataHandlers(store: () => NodeData, clock: Clock, timers: Timers): DataHandlers {
  const write = (operations: readonly RequestedWrite[], idempotencyKey?: string): Promise<void> => {
    if (idempotencyKey === undefined) return store().write(writesOf(operations, clock));
    return writeOnce(store(), { idempotencyKey, operations, conditions: [] }, clock);
  };
  const leaders = new WatchedLeaders(timers);
  return {
    put: (value) => write([{ operation: { $case: 'put', value } }], value.idempotencyKey),
    get: async ({ key, maxStalenessMs }, call) => {
      checkedKey(key);
      return call.readAnswer(async () => {
        const found =
          maxStalenessMs === 0 ? store().get(key) : store().getWithin(key, maxStalenessMs);
        return { value: await found };
      });
    },
    delete: ({ key: value, idempotencyKey }) => {
      return write([{ operation: { $case: 'delete', value } }], idempotencyKey);
    },
    increment: incrementHandler(store, clock),
    batch: ({ operations, idempotencyKey }) => write(operations, idempotencyKey),
    commit: (request) => commitRequested(store(), request, clock),
    watch: (request, call) => {
      const [{ watches }, keys] = [store(), rangeOf(request.range)];
      const logs = must(watches.logs, 'a node reads the logs itself');
      const follow = (lost: () => void) => leaders.follow(logs, keys, lost);
      const open = (since: WatchSince) => watches.open(keys, since);
      return watchAnswers(open, request, timers, call, follow);
    },
    scan: async function* ({ range, limit, reverse }, call) {
      const { peer } = call;
      const holding = peer.share.take('snapshots');
      try {
        const found = store().iterate({ ...rangeOf(range), reverse });
        const holder = { kind: 'iterator', client: peerText(peer), holding } as const;
        const cursor = new PinnedCursor(found, store().pins, holder);
        for await (const page of pagesOf(cursor, pageEntries, limit || Number.POSITIVE_INFINITY)) {
          let entries: { key: Buffer; value: Buffer }[] = [];
          let bytes = 0;
          for (const [key, value] of page) {
            const length = isBytes(value) ? value.length : lengthOf(value.manifest);
            // A large entry gets a message of its own: if `Get` can return it, a scan can, too.
            if (entries.length > 0 && bytes + key.length + length > pageBytes) {
              yield { entries };
              [entries, bytes] = [[], 0];
            }
            if (!isBytes(value)) await call.reserve(Math.max(length, pageBytes));
            const whole = isBytes(value)
              ? value
              : await cursor.use(() => valueOfKey(key, store().whole(value)));
            entries.push({ key: bufferOf(key), value: bufferOf(whole) });
            bytes += key.length + whole.length;
          }
          if (entries.length > 0) yield { entries };
          if (page.length > limits.sliceKeys) await peer.share.pace()?.();
        }
      } finally {
        holding.release();
      }
    },
  };
}

/** An empty bound means unbounded. */
function rangeOf(range: { readonly start: Buffer; readonly end: Buffer } | undefined): KeyRange {
  return ownRange({
    ...(range?.start.length ? { gte: range.start } : {}),
    ...(range?.end.length ? { lt: range.end } : {}),
  });
}
