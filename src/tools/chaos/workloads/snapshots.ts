/**
 * Writes a few new keys three times: beside a snapshot, after it, and after a watch since that
 * snapshot has begun. The snapshot and the watch together must show each write of a key once.
 */

import { harmless } from '../../../runtime/base/index.ts';
import { within } from '../../../runtime/io/index.ts';
import { type ListWrite, rangeOf } from '../../checker/index.ts';
import { drawFillers } from './draws.ts';
import { timed, type Workload, type WorkloadWorker } from './workload.ts';

interface WatchSinceEntry {
  readonly prefix: string;
  /** For each key, its value in the snapshot and then its changes. */
  readonly seen: Readonly<Record<string, readonly string[]>>;
}

/** The three writes of each key. */
const plans: Readonly<Record<string, readonly string[]>> = {
  a: ['1', '2', '3'],
  b: ['1', '2', '3'],
  c: ['1', 'del', '3'],
};
const snapshotDelayMsMax = 10;
/** A watch waits through any outage, and a worker must not. */
const watchMsMax = 10_000;

export const snapshots: Workload<WatchSinceEntry> = {
  workers: 1,
  pauseMsMax: 600,
  needs: [{ what: 'watches since a snapshot', needed: 5, counts: ({ seen }) => isComplete(seen) }],
  open(worker) {
    let count = 0;
    return async () => {
      const prefix = `snapshot/${worker.number}/${count++}/`;
      const call = await timed(worker, () => watchSinceSnapshot(worker, prefix));
      if (call.kind === 'done') worker.record({ prefix, seen: call.value });
    };
  },
  findEarly: (entries) => entries.flatMap(findInWatch),
  judge: async (entries) => entries.flatMap(findInWatch),
};

async function watchSinceSnapshot(
  worker: WorkloadWorker<WatchSinceEntry>,
  prefix: string,
): Promise<WatchSinceEntry['seen']> {
  const { keys, random, sleep, timers } = worker;
  const write = (at: number) =>
    keys.batch([...drawFillers(worker, prefix), ...batchOf(prefix, at)]);
  const seen = Object.fromEntries(Object.keys(plans).map((name) => [name, [] as string[]]));
  const see = (key: string, value: string) => seen[key.slice(prefix.length)]?.push(value);
  const racing = write(0);
  racing.catch(harmless('it is awaited below'));
  await sleep(random.below(snapshotDelayMsMax));
  const [snapshot, range] = [keys.snapshot(), rangeOf(prefix)];
  try {
    for (const [key, value] of await keys.iterator({ ...range, snapshot }).all()) see(key, value);
    await racing;
    await write(1);
    const watch = keys.watch({ ...range, since: snapshot });
    const follow = async (): Promise<void> => {
      await watch.started();
      await write(2);
      for await (const { changes } of watch) {
        for (const one of changes) see(`${one.key}`, one.type === 'put' ? `${one.value}` : 'del');
        if (isComplete(seen)) return;
      }
    };
    await within(timers, watchMsMax, follow()).finally(() => watch.close());
    return seen;
  } finally {
    await snapshot.close();
  }
}

function batchOf(prefix: string, at: number): ListWrite[] {
  return Object.entries(plans).map(([name, { [at]: value = '' }]) => {
    const key = prefix + name;
    return value === 'del' ? { type: 'del', key } : { type: 'put', key, value };
  });
}

function isComplete(seen: WatchSinceEntry['seen']): boolean {
  return Object.entries(plans).every(([name, plan]) => seen[name]?.at(-1) === plan.at(-1));
}

function findInWatch({ prefix, seen }: WatchSinceEntry): string[] {
  return Object.entries(plans).flatMap(([name, plan]) => {
    const values = seen[name] ?? [];
    if (values.every((value, at) => value === plan[at])) return [];
    return [`a snapshot and its watch show ${prefix}${name} as ${values}, not as ${plan}`];
  });
}
