/** ShardingService over the store of a cluster; any node answers any call. */
import { bufferOf } from '../base/index.js';
import type { Clock } from '../io/index.js';
import type { RoutedStore } from '../router/index.js';
import { peerText, type ShardingHandlers } from '../rpc/index.js';
import { LeasedCursor } from '../shard/index.js';
import { userRange } from '../state/index.js';
import { checkedKey, writesOf } from './requested-writes.js';

export type DataHandlers = Omit<ShardingHandlers, 'session' | 'status'>;

/** Maximum entries and bytes in one message of a scan; a single entry may be longer. */
const pageEntries = 256;
const pageBytes = 256 * 1024;

/** Calls `store` for each request. Throws the store's errors, and THEMIS_MESSAGE_INVALID. */
export function dataHandlers(store: () => RoutedStore, clock: Clock): DataHandlers {
  return {
    put: (value) => store().write(writesOf([{ operation: { $case: 'put', value } }], clock)),
    get: async ({ key }) => ({ value: await store().get(checkedKey(key)) }),
    delete: ({ key }) => store().delete(checkedKey(key)),
    batch: ({ operations }) => store().write(writesOf(operations, clock)),
    scan: async function* ({ range, limit, reverse }, { peer }) {
      const { start = Buffer.alloc(0), end = Buffer.alloc(0) } = range ?? {};
      const bounds = {
        ...(start.length === 0 ? {} : { gte: start }),
        ...(end.length === 0 ? {} : { lt: end }),
      };
      const found = store().iterate(userRange({ ...bounds, reverse }));
      const holder = { kind: 'iterator', client: peerText(peer) } as const;
      const cursor = new LeasedCursor(found, store().leases, holder);
      try {
        for (let left = limit === 0 ? Number.POSITIVE_INFINITY : limit; left > 0; ) {
          const page = await cursor.nextv(Math.min(left, pageEntries));
          if (page.length === 0) return;
          left -= page.length;
          let entries: { key: Buffer; value: Buffer }[] = [];
          let bytes = 0;
          for (const [key, value] of page) {
            const whole =
              value instanceof Uint8Array ? value : await cursor.use(() => store().whole(value));
            entries.push({ key: bufferOf(key), value: bufferOf(whole) });
            bytes += key.length + whole.length;
            if (bytes < pageBytes) continue;
            yield { entries };
            [entries, bytes] = [[], 0];
          }
          if (entries.length > 0) yield { entries };
        }
      } finally {
        await cursor.close();
      }
    },
  };
}
