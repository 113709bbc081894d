/**
 * All clients increment the same few counters by 1. The sums that they get must be distinct, follow
 * the order of the calls, and add up to the stored value. Each generation has new counters, so that
 * a call of unknown outcome excuses little.
 */
import type { Themis } from '../../../api/database/index.js';
import { machineMs, type RandomStream } from '../../../runtime/io/index.js';
import { type TimedCall, timed, type Workload } from './workload.js';

/** Recorded before the call, as `unknown`, and again with its outcome. */
export interface CounterEntry {
  readonly id: string;
  readonly key: string;
  readonly invokedAt: number;
  readonly outcome: TimedCall<number>['kind'];
  /** Null unless the outcome is `done`. */
  readonly answer: { readonly sum: number; readonly returnedAt: number } | null;
}

export interface CounterClient {
  readonly random: RandomStream;
  readonly generation: () => number;
  /** Monotonic, and the same for all clients. */
  readonly now: () => number;
  readonly record: (entry: CounterEntry) => void;
  readonly increment: (key: string) => Promise<TimedCall<number>>;
}

const countersOfGeneration = 2;

/** Apart from the run's other keys, whose history has the value of each write before its call. */
const countersOf = (db: Themis, name: string) => db.sublevel(`${name}-counters`);

export function counterPrefix(name: string): string {
  return `!${name}-counters!`;
}

export const counters: Workload<CounterEntry> = {
  workers: 2,
  pauseMsMax: 200,
  needs: [
    { what: 'increments of a counter that had a value', needed: 10, counts: isLaterIncrement },
  ],
  open(worker) {
    const keys = countersOf(worker.db, worker.name);
    const increment = (key: string) => timed(worker, () => keys.increment(key));
    const client = { ...worker, now: machineMs, increment };
    let count = 0;
    return () => incrementCounter(client, `${worker.number}.${count++}`);
  },
  findEarly: (entries) => findWrongSums(entries, null),
  async judge(entries, { db, name }) {
    return findWrongSums(entries, new Map(await countersOf(db, name).iterator().all()));
  },
};

function isLaterIncrement({ answer }: CounterEntry): boolean {
  return answer !== null && answer.sum > 1;
}

/** `id` is unique among all calls. */
export async function incrementCounter(client: CounterClient, id: string): Promise<void> {
  const { random, now, record } = client;
  const key = `counter/${client.generation()}/${random.below(countersOfGeneration)}`;
  const begun = { id, key, invokedAt: now(), answer: null };
  record({ ...begun, outcome: 'unknown' });
  const call = await client.increment(key);
  const answer = call.kind === 'done' ? { sum: call.value, returnedAt: now() } : null;
  record({ ...begun, outcome: call.kind, answer });
}

/** One message per violation. `stored` has the final values; it is null while clients still call. */
export function findWrongSums(
  entries: readonly CounterEntry[],
  stored: ReadonlyMap<string, string> | null,
): string[] {
  const calls = new Map(entries.map((entry) => [entry.id, entry]));
  return [...Map.groupBy([...calls.values()], ({ key }) => key)].flatMap(([key, own]) => {
    const wrong = findInAnswers(own) ?? (stored && findInTotal(own, stored.get(key) ?? '0'));
    return wrong === null ? [] : [`${key}: ${wrong}`];
  });
}

function findInAnswers(calls: readonly CounterEntry[]): string | null {
  const answers = calls.flatMap(({ invokedAt, answer }) =>
    answer ? { invokedAt, ...answer } : [],
  );
  let latest = { sum: 0, invokedAt: Number.NEGATIVE_INFINITY };
  let lastSum = 0;
  for (const answer of answers.sort((a, b) => a.sum - b.sum)) {
    const { sum, invokedAt, returnedAt } = answer;
    if (sum < 1) return `an increment returned ${sum}`;
    if (sum === lastSum) return `two increments returned ${sum}`;
    if (returnedAt < latest.invokedAt) {
      return `an increment returned ${latest.sum} after another one had returned ${sum}`;
    }
    lastSum = sum;
    if (invokedAt > latest.invokedAt) latest = answer;
  }
  return null;
}

function findInTotal(calls: readonly CounterEntry[], value: string): string | null {
  const highest = calls.reduce((max, { answer }) => Math.max(max, answer?.sum ?? 0), 0);
  const possible = calls.filter(({ outcome }) => outcome !== 'refused').length;
  if (!(Number(value) >= highest)) return `it is ${value}, but an increment returned ${highest}`;
  if (Number(value) <= possible) return null;
  return `it is ${value}, but at most ${possible} increments took effect`;
}
