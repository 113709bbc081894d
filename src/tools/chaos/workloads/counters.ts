/**
 * All clients increment the same few counters by 1. The sums that they get must be distinct, follow
 * the order of the calls, and add up to the stored value. Each generation has new counters, so that
 * a call of unknown outcome excuses little. Some increments run in transactions over several
 * shards, whose locks the others meet. A counter must keep the expiry of its first increment.
 */
import type { Themis } from '../../../api/database/index.ts';
import { machineMs, type RandomStream } from '../../../runtime/io/index.ts';
import { type AimedCalls, type TimedCall, timed, type Workload } from './workload.ts';

/** Recorded before the call, as `unknown`, and again with its outcome. */
export interface CounterEntry {
  readonly id: string;
  readonly key: string;
  readonly invokedAt: number;
  readonly expiresMs?: number | undefined;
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
  readonly increment: (key: string, expiresMs?: number) => Promise<TimedCall<number>>;
  /** The expiry of the next increment. Default: none. */
  readonly nextExpiry?: () => number;
}

const countersOfGeneration = 2;
const transactionChance = 0.3;
/** After every run, so that no counter starts again. */
const earliestExpiryMs = Date.UTC(2100, 0);
const heldPollMs = 10;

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
    const { random, protocol } = worker;
    const increment = (key: string, expiresMs?: number) =>
      timed(worker, () => {
        if (!random.chance(transactionChance)) return keys.increment(key, 1, { expiresMs });
        const beside = [...'abcd'].map((name) => `beside/${worker.number}/${name}`);
        return keys.transaction(
          async (tx) => {
            await tx.batch(beside.map((one) => ({ type: 'put', key: one, value: '' })));
            return tx.increment(key, 1, { expiresMs });
          },
          { protocol },
        );
      });
    const nextExpiry = () => earliestExpiryMs + random.below(1_000_000_000);
    const client = { ...worker, now: machineMs, increment, nextExpiry };
    let count = 0;
    return () => incrementCounter(client, `${worker.number}.${count++}`);
  },
  findEarly: (entries) => findWrongSums(entries, null),
  async judge(entries, { db, name }) {
    const keys = countersOf(db, name);
    const found = findWrongSums(entries, new Map(await keys.iterator().all()));
    for (const { key, expiresMs } of entries.filter(({ answer }) => answer?.sum === 1)) {
      const stored = (await keys.getEntry(key))?.expiresMs;
      if (stored !== expiresMs) found.push(`${key}: it expires at ${stored}, not at ${expiresMs}`);
    }
    return found;
  },
};

/**
 * Increments a counter of its own in a transaction, and commits at `cease`. So the commit reaches
 * its node after a fault has begun that would have stopped its read, and a second run shows.
 */
export const holdIncrement: AimedCalls<unknown> = async (worker, aim) => {
  const id = `held/${worker.number}`;
  const begun = { id, key: id, invokedAt: machineMs(), answer: null };
  worker.record({ ...begun, outcome: 'unknown' } satisfies CounterEntry);
  const call = await timed(worker, () => {
    return countersOf(worker.db, worker.name).transaction(async (tx) => {
      const sum = await tx.increment(id);
      aim.ready();
      while (!aim.isOver()) await worker.sleep(heldPollMs);
      return sum;
    });
  });
  aim.ready();
  const answer = call.kind === 'done' ? { sum: call.value, returnedAt: machineMs() } : null;
  worker.record({ ...begun, outcome: call.kind, answer } satisfies CounterEntry);
};

function isLaterIncrement({ answer }: CounterEntry): boolean {
  return answer !== null && answer.sum > 1;
}

/** `id` is unique among all calls. */
export async function incrementCounter(client: CounterClient, id: string): Promise<void> {
  const { random, now, record } = client;
  const key = `counter/${client.generation()}/${random.below(countersOfGeneration)}`;
  const begun = { id, key, invokedAt: now(), expiresMs: client.nextExpiry?.(), answer: null };
  record({ ...begun, outcome: 'unknown' });
  const call = await client.increment(key, begun.expiresMs);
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
