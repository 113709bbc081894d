/**
 * The rule of `npm test`. It runs
 *
 * 1. every test file that takes at most a second, as recorded in costs.json; a new file has no
 *    record, and runs unless it is marked as long;
 * 2. every file with a line `// always: <why>`;
 * 3. the quickest file of each folder that would otherwise have none.
 */
import { posix } from 'node:path';
import { type Costs, quickSecondsMax } from './costs.ts';

export interface Candidate {
  readonly name: string;
  readonly isLong: boolean;
  readonly isAlways: boolean;
}

/** Returns the names of the files that `npm test` runs. */
export function chooseQuick(files: readonly Candidate[], costs: Costs): Set<string> {
  const secondsOf = ({ name, isLong }: Candidate): number => {
    return isLong ? Number.MAX_VALUE : (costs.get(name) ?? 0);
  };
  const folders = Map.groupBy(files, ({ name }) => posix.dirname(name));
  const chosen = folders.values().flatMap((folder) => {
    const quick = folder.filter((file) => file.isAlways || secondsOf(file) <= quickSecondsMax);
    if (quick.length > 0) return quick;
    return folder.toSorted((a, b) => secondsOf(a) - secondsOf(b)).slice(0, 1);
  });
  return new Set(chosen.map(({ name }) => name));
}
