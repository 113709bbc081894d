/**
 * The job: store each event once, and add it to four counters, two of them with a limit.
 * Time is the number of an event, so a faster store refuses the same share of them.
 */
import { must } from '../../src/runtime/base/index.ts';
import { createRandomSource } from '../harness/index.ts';

export interface UsageEvent {
  /** The idempotency key. */
  readonly id: string;
  readonly apiKey: string;
  readonly endpoint: string;
  readonly time: number;
  readonly minute: number;
  readonly day: number;
  readonly units: number;
}

export interface ApiKey {
  readonly id: string;
  readonly tenant: string;
  readonly plan: string;
}

export interface UsagePlan {
  readonly id: string;
  /** Events of one API key in a minute. */
  readonly rate: number;
  /** Units of one tenant in a day. */
  readonly quota: number;
}

export type UsageVerdict = 'accepted' | 'duplicate' | 'rate' | 'quota';
export type CounterKind = 'rate' | 'quota' | 'tenant' | 'endpoint';

export interface UsageTotals {
  readonly events: number;
  /** The sum and the highest value of each kind of counter. */
  readonly counters: Partial<Record<CounterKind, { sum: number; highest: number }>>;
}

/** `record` looks up the API key and its plan, and resolves when its verdict is durable. */
export interface UsageStore {
  setUp(apiKeys: readonly ApiKey[], plans: readonly UsagePlan[]): Promise<unknown> | unknown;
  record(event: UsageEvent): Promise<UsageVerdict> | UsageVerdict;
  totals(): Promise<UsageTotals> | UsageTotals;
  close(): Promise<unknown> | unknown;
}

const [tenants, largeTenants, keysOfTenant, endpoints] = [200, 20, 3, 40];
const [minuteEvents, dayEvents] = [1_000, 20_000];
const [repeatShare, repeatDistanceMax] = [0.03, 300];

export const largePlan: UsagePlan = { id: 'large', rate: 50, quota: 9_000 };
export const plans = [largePlan, { id: 'small', rate: 6, quota: 700 }];
export const apiKeys = Array.from({ length: tenants * keysOfTenant }, (_, at): ApiKey => {
  const tenant = at % tenants;
  const plan = tenant < largeTenants ? 'large' : 'small';
  return { id: `key-${at}`, tenant: `tenant-${tenant}`, plan };
});

/** Returns a function that gives the next event of one worker. A few tenants send most events. */
export function eventSource(seed: number, worker: number, workers: number): () => UsageEvent {
  const random = createRandomSource(seed, `metering ${worker}`);
  const skewed = (bound: number): number => Math.floor((bound + 1) ** random.float()) - 1;
  const recent: UsageEvent[] = [];
  let count = 0;
  return () => {
    if (count > 0 && random.float() < repeatShare) {
      return must(recent[random.below(recent.length)], 'an event was sent');
    }
    const time = count * workers + worker;
    const event = {
      id: `${random.u32().toString(16)}${random.u32().toString(16)}-${time}`,
      apiKey: `key-${skewed(tenants) + tenants * skewed(keysOfTenant)}`,
      endpoint: `/v1/resource-${skewed(endpoints)}`,
      time,
      minute: Math.floor(time / minuteEvents),
      day: Math.floor(time / dayEvents),
      units: 1 + random.below(10),
    };
    recent[count++ % repeatDistanceMax] = event;
    return event;
  };
}
