/**
 * Each call is one `db.commit` that stores an event if it is new, and adds 1 to two counters, one
 * with a limit. Some calls repeat an event. Both counters must always equal the number of
 * stored events, also in a refusal, and each refusal must have its reason.
 */
import type { Themis } from '../../../api/database/index.ts';
import { isThemisError } from '../../../runtime/base/index.ts';
import { machineMs } from '../../../runtime/io/index.ts';
import { type CounterClient, findWrongSums } from './counters.ts';
import { type TimedCall, timed, type Workload } from './workload.ts';

interface MeteredEvent {
  /** The prefix of the meter's keys. */
  readonly meter: string;
  readonly limit: number;
  readonly event: string;
}

export interface MeterAnswer {
  /** `written`, or the reason of the refusal. */
  readonly verdict: string;
  readonly total: number;
  readonly used: number;
}

/** Recorded before the call, as `unknown`, and again with its outcome. */
export interface MeterEntry extends MeteredEvent {
  readonly id: string;
  readonly invokedAt: number;
  readonly outcome: TimedCall<MeterAnswer>['kind'];
  /** Null unless the outcome is `done`. */
  readonly answer: (MeterAnswer & { readonly returnedAt: number }) | null;
}

export interface MeterClient extends Pick<CounterClient, 'random' | 'generation' | 'now'> {
  readonly db: Themis;
  /** Begins every key. */
  readonly prefix: string;
  readonly record: (entry: MeterEntry) => void;
  readonly call: (commit: () => Promise<MeterAnswer>) => Promise<TimedCall<MeterAnswer>>;
}

/** Clients reach the first limit within a generation, and never the second. */
const [lowLimit, highLimit] = [3, 1_000_000];
const repeatChance = 0.2;

export function meterPrefix(name: string): string {
  return `!${name}-meters!`;
}

export const meters: Workload<MeterEntry> = {
  workers: 2,
  pauseMsMax: 100,
  needs: [
    { what: 'commits that were written', needed: 10, counts: hasVerdict('written') },
    { what: 'refusals of a repeated event', needed: 2, counts: hasVerdict('exists') },
    { what: 'refusals at a limit', needed: 2, counts: hasVerdict('limit') },
  ],
  open(worker) {
    const call: MeterClient['call'] = (commit) => timed(worker, commit);
    const client = { ...worker, prefix: meterPrefix(worker.name), now: machineMs, call };
    let [count, last]: [number, MeterEntry | undefined] = [0, undefined];
    return async () => {
      last = await meterEvent(client, `${worker.number}.${count++}`, last);
    };
  },
  findEarly: (entries) => findWrongMeters(entries, null),
  async judge(entries, { db, name }) {
    return findWrongMeters(entries, await storedMeters(db, meterPrefix(name)));
  },
};

function hasVerdict(verdict: string): (entry: MeterEntry) => boolean {
  return ({ answer }) => answer?.verdict === verdict;
}

export async function storedMeters(db: Themis, prefix: string): Promise<Map<string, string>> {
  return new Map(await db.iterator({ prefix }).all());
}

/** `id` is unique among all calls. The event of `last` is repeated after an unknown outcome. */
export async function meterEvent(
  client: MeterClient,
  id: string,
  last: MeterEntry | undefined,
): Promise<MeterEntry> {
  const { random, now, record } = client;
  const isRepeat = last?.outcome === 'unknown' || random.chance(repeatChance);
  const { meter, limit, event } = isRepeat && last ? last : newEvent(client, id);
  const begun = { id, meter, limit, event, invokedAt: now(), answer: null };
  record({ ...begun, outcome: 'unknown' });
  const call = await client.call(() => commitEvent(client.db, begun));
  const answer = call.kind === 'done' ? { ...call.value, returnedAt: now() } : null;
  const ended = { ...begun, outcome: call.kind, answer };
  record(ended);
  return ended;
}

function newEvent({ random, generation, prefix }: MeterClient, event: string): MeteredEvent {
  const limit = random.chance(0.3) ? lowLimit : highLimit;
  const own = `${generation()}/${limit}`;
  // With braces one leader decides the commit. Without them it spans shards.
  return { meter: `${prefix}${random.chance(0.5) ? `{${own}}` : own}/`, limit, event };
}

async function commitEvent(db: Themis, { meter, limit, event }: MeteredEvent) {
  const answerOf = (verdict: string, sums: readonly (number | undefined)[] = []): MeterAnswer => {
    return { verdict, total: Number(sums[1]), used: Number(sums[2]) };
  };
  try {
    const { sums } = await db.commit([
      { type: 'put', key: `${meter}event/${event}`, value: '', ifAbsent: true },
      { type: 'increment', key: `${meter}total` },
      { type: 'increment', key: `${meter}used`, max: limit },
    ]);
    return answerOf('written', sums);
  } catch (error) {
    if (!isThemisError(error, 'THEMIS_COMMIT_REFUSED')) throw error;
    return answerOf(`${error.hints.reason}`, error.hints.sums);
  }
}

/** One message per wrong meter. `stored` has the final keys; it is null while clients still call. */
export function findWrongMeters(
  entries: readonly MeterEntry[],
  stored: ReadonlyMap<string, string> | null,
): string[] {
  const calls = [...new Map(entries.map((entry) => [entry.id, entry])).values()];
  const increments = calls.map((call) => {
    const { answer } = call;
    const own = { ...call, key: `${call.meter}used`, answer: null };
    if (answer === null) return own;
    if (answer.verdict !== 'written') return { ...own, outcome: 'refused' as const };
    return { ...own, answer: { sum: answer.used, returnedAt: answer.returnedAt } };
  });
  const others = [...Map.groupBy(calls, ({ meter }) => meter)].flatMap(([meter, own]) => {
    const wrong =
      own.map((call) => findInAnswer(call, own)).find(Boolean) ??
      (stored && findInStored(meter, own, stored));
    return wrong ? [`${meter}: ${wrong}`] : [];
  });
  return [...findWrongSums(increments, stored), ...others];
}

function mayHaveWritten({ outcome, answer }: MeterEntry): boolean {
  return outcome === 'unknown' || answer?.verdict === 'written';
}

function findInAnswer(call: MeterEntry, calls: readonly MeterEntry[]): string | null {
  const { answer, event, limit } = call;
  if (answer === null) return null;
  const { verdict, total, used } = answer;
  if (total !== used) return `a commit found its counters at ${total} and ${used}`;
  if (used > limit) return `it is at ${used}, above its limit`;
  const twins = calls.filter((other) => other !== call && other.event === event);
  if (verdict === 'written') {
    return twins.some(hasVerdict('written')) ? `the event ${event} was written twice` : null;
  }
  const hasReason =
    verdict === 'limit' ? used === limit : verdict === 'exists' && twins.some(mayHaveWritten);
  if (!hasReason) return `the event ${event} was refused without cause (${verdict}, at ${used})`;
  const isStale = calls.some(({ answer: earlier }) => {
    return earlier !== null && earlier.returnedAt < call.invokedAt && earlier.used > used;
  });
  return isStale ? `a refusal found ${used} after a commit had returned more` : null;
}

function findInStored(
  meter: string,
  calls: readonly MeterEntry[],
  stored: ReadonlyMap<string, string>,
): string | null {
  let count = 0;
  for (const [event, own] of Map.groupBy(calls, (call) => call.event)) {
    if (stored.has(`${meter}event/${event}`)) {
      if (!own.some(mayHaveWritten)) return `the refused event ${event} is stored`;
      count++;
    } else if (own.some(hasVerdict('written')) || own.some(hasVerdict('exists'))) {
      return `the event ${event} is lost`;
    }
  }
  const sums = ['total', 'used'].map((name) => Number(stored.get(meter + name) ?? 0));
  if (sums.every((sum) => sum === count)) return null;
  return `it has ${count} events, and its counters are ${sums.join(' and ')}`;
}
