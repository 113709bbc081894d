/** Puts of new keys. At the end, every acknowledged put must exist, and no refused put. */

import { machineMs } from '../../../runtime/io/index.ts';
import { rangeOf } from '../../checker/index.ts';
import type { WorkloadKeys } from './reads.ts';
import { timed, type Workload } from './workload.ts';

export interface WriteEntry {
  readonly key: string;
  readonly outcome: 'done' | 'refused';
  readonly startMs: number;
  readonly endMs: number;
}

const valueFor = (key: string): string => key.padEnd(100, '.');

export const writes: Workload<WriteEntry> = {
  workers: 1,
  pauseMsMax: 20,
  needs: [{ what: 'acknowledged puts', needed: 200, counts: ({ outcome }) => outcome === 'done' }],
  open(worker) {
    let count = 0;
    return async () => {
      const [key, startMs] = [`write/${worker.number}/${count++}`, machineMs()];
      const { kind } = await timed(worker, () => worker.keys.put(key, valueFor(key)));
      if (kind !== 'unknown') worker.record({ key, outcome: kind, startMs, endMs: machineMs() });
    };
  },
  judge: (entries, { keys }) => findInStore(keys, entries),
};

/** The entries may grow meanwhile; only those from before the read count. */
export async function findInStore(keys: WorkloadKeys, entries: readonly WriteEntry[]) {
  const before = [...entries];
  return findLost(before, await written(keys));
}

/** Violations in a copy of the store, which must match one point in time between the two times. */
export async function findInCopy(
  copy: WorkloadKeys,
  entries: readonly WriteEntry[],
  earliestMs: number,
  latestMs: number,
): Promise<string[]> {
  const found = await written(copy);
  const newestMs = entries.reduce((ms, { key, startMs }) => {
    return found.has(key) ? Math.max(ms, startMs) : ms;
  }, earliestMs);
  const balances = await copy.iterator(rangeOf('bank/')).all();
  const sum = balances.reduce((total, [, balance]) => total + Number(balance), 0);
  const earlier = entries.filter(({ endMs }) => endMs < newestMs);
  return [
    ...findLost(earlier, found),
    ...(newestMs > latestMs ? [`a write is ${(newestMs - latestMs).toFixed(0)} ms too new`] : []),
    ...(sum === 0 ? [] : [`the balances have a sum of ${sum}`]),
  ];
}

async function written(keys: WorkloadKeys): Promise<Map<string, string>> {
  return new Map(await keys.iterator(rangeOf('write/')).all());
}

function findLost(entries: readonly WriteEntry[], found: ReadonlyMap<string, string>): string[] {
  return entries.flatMap(({ key, outcome }) => {
    const value = found.get(key);
    if (outcome === 'refused')
      return value === undefined ? [] : [`${key} was refused, and is there`];
    if (value === valueFor(key)) return [];
    return [`${key} was acknowledged, and is ${value === undefined ? 'lost' : value}`];
  });
}
