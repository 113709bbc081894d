/**
 * Decides which part runs when. It starts no process and reads no clock by itself.
 *
 * `jobs` workers take parts in the given order. Most tests wait a part of their time, so with more
 * than one job a background worker runs parts with virtual time at a lower priority. The first
 * worker begins with the heavy parts, which no other worker takes. No part runs twice.
 *
 * Under a deadline, a part starts only if it is expected to end in time.
 */
import { noCounts } from './counts.ts';
import type { Part, PartResult } from './part.ts';

export interface Machine {
  readonly jobs: number;
  /** Until the deadline; Infinity without one. */
  secondsLeft(): number;
  /**
   * `othersDone` is given in the background worker, and resolves when the other workers are idle.
   */
  run(part: Part, othersDone: Promise<unknown> | null): Promise<PartResult>;
}

/** Returns one result for each part that was started. */
export async function runParts(parts: readonly Part[], machine: Machine): Promise<PartResult[]> {
  const waiting = new Set(parts);
  const results: PartResult[] = [];
  const worker = async (
    kinds: readonly Part['category'][],
    othersDone: Promise<unknown> | null,
  ) => {
    for (const part of waiting) {
      if (!kinds.includes(part.category) || part.seconds > machine.secondsLeft()) continue;
      waiting.delete(part);
      results.push(await machine.run(part, othersDone));
    }
  };
  const { jobs } = machine;
  const workers = Promise.all(
    Array.from({ length: jobs }, async (_, at) => {
      if (at === 0) await worker(['heavy'], null);
      await worker(['shared', 'virtual'], null);
    }),
  );
  await Promise.all([workers, jobs > 1 ? worker(['virtual'], workers) : null]);
  return results;
}

/** Returns one result for each part. A part that was cut off, or never started, is one failed test. */
export function failUnfinished(
  parts: readonly Part[],
  results: readonly PartResult[],
): PartResult[] {
  return parts.map((part) => {
    const result = results.find((one) => one.part === part);
    if (result !== undefined && result.verdict !== 'cut') return result;
    const { seconds = 0, output = '' } = result ?? {};
    const fault = result === undefined ? 'no time was left to start it' : 'cut off at the deadline';
    return { part, verdict: 'failed', counts: { ...noCounts, failed: 1 }, seconds, output, fault };
  });
}

/**
 * No worker ends with a long part. Virtual parts come last: the background worker begins with them.
 */
export function longestFirst(parts: readonly Part[]): Part[] {
  const rank = (part: Part): number => Number(part.category === 'virtual');
  return parts.toSorted((a, b) => rank(a) - rank(b) || b.seconds - a.seconds);
}
