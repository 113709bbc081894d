/**
 * Measured durations of parts in seconds, kept in `costs.json`. They decide the order of parts,
 * their time limits, whether a part still fits before a deadline, which test files `npm test` runs,
 * and which chaos scenarios wait for the night. `--record` rewrites those of the parts that pass.
 *
 * A test file that shares a process has an entry only if it is too slow for `npm test`.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { fileEnding } from './counts.ts';
import type { Part, PartResult } from './part.ts';

const costsPath = fileURLToPath(new URL('costs.json', import.meta.url));

export type Costs = Map<string, number>;

export const quickSecondsMax = 1;

export function readCosts(path = costsPath): Costs {
  return new Map(Object.entries(JSON.parse(readFileSync(path, 'utf8'))));
}

/** Replaces estimates by measurements. */
export function withCosts<T extends Part>(parts: readonly T[], path = costsPath): T[] {
  const costs = readCosts(path);
  return parts.map((part) => ({ ...part, seconds: costs.get(part.name) ?? part.seconds }));
}

/** `estimated` has every part that exists. Each one that has ever passed has an entry. */
export function recordCosts(
  estimated: readonly Part[],
  results: readonly PartResult[],
  path = costsPath,
): void {
  const costs = readCosts(path);
  for (const result of results.filter(({ verdict }) => verdict === 'passed')) {
    costs.set(result.part.name, Math.ceil(result.seconds));
    for (const [name, seconds] of secondsOfFiles(result)) {
      if (seconds > quickSecondsMax) costs.set(name, Math.ceil(seconds));
      else costs.delete(name);
    }
  }
  const entries = estimated
    .flatMap(({ name, files = [] }) => [name, ...files])
    .filter((name) => costs.has(name))
    .map((name) => [name, costs.get(name)] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  writeFileSync(path, `${JSON.stringify(Object.fromEntries(entries), null, 2)}\n`);
}

/** Durations that add up to more than the part's, as in the background worker, are scaled down. */
function secondsOfFiles({ part, seconds, output }: PartResult): [string, number][] {
  const endings = output.matchAll(new RegExp(`^${fileEnding}(\\d+) ms`, 'gm'));
  const elapsed = endings.map(([, ms]) => Number(ms) / 1000).toArray();
  const scale = Math.min(1, seconds / elapsed.reduce((sum, one) => sum + one, 0));
  return (part.files ?? []).map((name, at) => [name, scale * (elapsed[at] ?? 0)]);
}
