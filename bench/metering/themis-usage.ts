/** Themis' side of the metering: one `db.commit` for each event, without a batcher. */
import { type Themis, typed } from '../../src/index.ts';
import { isThemisError, must } from '../../src/runtime/base/index.ts';
import type {
  ApiKey,
  CounterKind,
  UsageEvent,
  UsagePlan,
  UsageStore,
  UsageTotals,
} from './events.ts';

/** Outlasts any run, so the totals stay whole. */
const ttlMs = 86_400_000;
/** By the index of the operation that refuses. */
const refusals = ['duplicate', 'rate', 'quota'] as const;

export async function themisUsage(db: Themis): Promise<UsageStore> {
  const apiKeys = await db.collection('keys', { schema: typed<ApiKey>(), key: ['id'] });
  const plans = await db.collection('plans', { schema: typed<UsagePlan>(), key: ['id'] });
  const events = await db.collection('events', {
    schema: typed<UsageEvent & { tenant: string }>(),
    key: ['tenant', 'time', 'id'],
  });
  const encodings = { keyEncoding: 'tuple', valueEncoding: 'json' } as const;
  const seen = db.sublevel<(string | number)[], number>('seen', encodings);
  const sublevel = db.sublevel<(string | number)[], number>('counts', encodings);
  const type = 'increment';
  return {
    setUp: (allKeys, allPlans) => Promise.all([apiKeys.putMany(allKeys), plans.putMany(allPlans)]),
    async record(event) {
      const { id, apiKey, endpoint, time, minute, day, units: by } = event;
      const { tenant, plan } = must(await apiKeys.get([apiKey]), 'the API key is stored');
      const { rate, quota } = must(await plans.get([plan]), 'the plan is stored');
      try {
        await db.commit([
          { type: 'put', sublevel: seen, key: [tenant, id], value: time, ifAbsent: true, ttlMs },
          { type, sublevel, key: ['rate', apiKey, minute], max: rate, ttlMs },
          { type, sublevel, key: ['quota', tenant, day], by, max: quota },
          { type, sublevel, key: ['tenant', tenant], by },
          { type, sublevel, key: ['endpoint', day, endpoint], by },
          { type: 'put', collection: events, value: { tenant, ...event } },
        ]);
        return 'accepted';
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_COMMIT_REFUSED')) throw error;
        return must(refusals[Number(error.hints.at)], 'only a condition or a limit refuses');
      }
    },
    async totals() {
      const counters: UsageTotals['counters'] = {};
      for await (const [[name], value] of sublevel.iterator()) {
        const { sum = 0, highest = 0 } = counters[name as CounterKind] ?? {};
        counters[name as CounterKind] = { sum: sum + value, highest: Math.max(highest, value) };
      }
      return { events: await events.count(), counters };
    },
    close: () => db.close(),
  };
}
