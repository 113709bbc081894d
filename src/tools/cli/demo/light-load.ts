/** A light shop workload for the demo cluster: about 150 calls a second. */

import type { Themis } from '../../../api/database/index.js';
import { isThemisError } from '../../../runtime/base/index.js';
import { pause, seededRandom } from '../../../runtime/io/index.js';
import { untilSignal } from '../common/with-store.js';
import type { Scene } from './scene.js';

const users = 500;
const accounts = 20;
const orderTtlMs = 600_000;

/** Runs until the command's signal, also through outages. */
export async function lightLoad({ context, seed }: Scene, store: Themis): Promise<void> {
  const { signal, environment } = context;
  const random = seededRandom(seed).stream('light load');
  // Low numbers are drawn more often, so that one shard is hotter than the others.
  const user = (): string =>
    `user/${`${Math.floor(users * random.float() ** 8)}`.padStart(3, '0')}`;
  const account = (): string => `account/${`${random.below(accounts)}`.padStart(2, '0')}`;
  const now = (): number => environment.clock.wallMs();
  const repeat = async (meanMs: number, call: () => Promise<unknown>): Promise<void> => {
    while (!signal.aborted) {
      try {
        await call();
      } catch (error) {
        if (!isThemisError(error) && !signal.aborted) throw error;
      }
      await pause(environment.timers, 1 + random.below(2 * meanMs));
    }
  };
  const transfer = (from: string, to: string): Promise<void> =>
    store.transaction(async (tx) => {
      await tx.put(from, `${Number((await tx.get(from)) ?? 1000) - 1}`);
      await tx.put(to, `${Number((await tx.get(to)) ?? 1000) + 1}`);
    });
  store.registerSaga('order', {
    steps: [
      { name: 'charge', run: () => transfer(account(), account()), compensate: () => undefined },
      { name: 'ship', run: ({ id }) => store.put(`order/${id}`, 'shipped', { ttlMs: orderTtlMs }) },
    ],
  });
  const useLease = async (): Promise<void> => {
    const lease = await store.lease('demo/scheduler', { signal });
    await untilSignal(AbortSignal.any([signal, lease.signal]));
  };
  await Promise.all([
    repeat(10, () => store.get(user())),
    repeat(20, () => store.put(user(), JSON.stringify({ seenMs: now(), cart: random.below(5) }))),
    repeat(200, () => transfer(account(), account())),
    repeat(500, () => store.iterator({ gte: user(), limit: 10 }).all()),
    repeat(1_000, () => store.saga('order', {}, { id: now().toString(36), signal })),
    repeat(1_000, useLease),
  ]);
}
