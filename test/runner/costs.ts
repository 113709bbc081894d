/**
 * Measured durations of parts in seconds, kept in `costs.json`. They decide the order of parts,
 * their time limits, whether a part still fits before a deadline, and which chaos scenarios wait
 * for the night. `--record` rewrites those of the parts that pass.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Part, PartResult } from './part.js';

const costsPath = fileURLToPath(new URL('../../../test/runner/costs.json', import.meta.url));

function readCosts(path: string): Map<string, number> {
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
  for (const { part, verdict, seconds } of results) {
    if (verdict === 'passed') costs.set(part.name, Math.ceil(seconds));
  }
  const entries = estimated
    .filter(({ name }) => costs.has(name))
    .map(({ name }) => [name, costs.get(name)] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  writeFileSync(path, `${JSON.stringify(Object.fromEntries(entries), null, 2)}\n`);
}
