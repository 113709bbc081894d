/**
 * Each client overwrites a few keys of one shard, with large values and with enough bytes for
 * compactions. Its watch must show no put twice, and its snapshots must keep their values.
 */
import { KiB, MiB } from '../../../runtime/base/index.ts';
import { seededRandom } from '../../../runtime/io/index.ts';
import { rangeOf } from '../../checker/index.ts';
import { timed, type Workload, type WorkloadWorker } from './workload.ts';

type OverwriteEntry = { readonly what: keyof typeof needs } | { readonly violation: string };

/** LevelDB compacts after four memtables, which take 16 MiB at a node. */
const needs = { 'long puts': 64, 'large values': 2, 'old snapshots': 2, 'watched puts': 20 };
/** Long values come in bursts, which bounds the load of a long run. */
const [burstPuts, burstEvery, largeEvery, putsOfWorker] = [32, 500, 25, 1_000_000];
const [keyCount, longBytes, snapshotMs] = [4, 256 * KiB, 3_000];

export const overwrites: Workload<OverwriteEntry> = {
  workers: 2,
  pauseMsMax: 60,
  needs: Object.entries(needs).map(([what, needed]) => {
    return { what, needed, counts: (one) => 'what' in one && one.what === what };
  }),
  open(worker) {
    const prefix = `{overwrite}/${worker.seat}/`;
    if (worker.number % 2 === 1)
      return async () => void (await timed(worker, () => hold(worker, prefix)));
    void timed(worker, () => watchPuts(worker, prefix));
    let count = worker.number * putsOfWorker;
    return async () => {
      const serial = count++;
      const key = prefix + (serial % largeEvery === 0 ? 'large' : serial % keyCount);
      const value = valueFor(serial);
      const { kind } = await timed(worker, () => worker.keys.put(key, value));
      if (kind !== 'done' || value.length < longBytes) return;
      worker.record({ what: value.length > MiB ? 'large values' : 'long puts' });
    };
  },
  findEarly: violationsIn,
  async judge(entries, { keys }) {
    const found = await keys.iterator(rangeOf('{overwrite}/')).all();
    const wrong = found.filter(([, value]) => value !== valueFor(Number.parseInt(value, 10) || 0));
    return [...violationsIn(entries), ...wrong.map(([key]) => `${key} has a value of no put`)];
  },
};

function violationsIn(entries: readonly OverwriteEntry[]): string[] {
  return entries.flatMap((one) => ('violation' in one ? one.violation : []));
}

/** A large value is random, so that it stays large when it is compressed. */
function valueFor(serial: number): string {
  const noise = Buffer.alloc(serial % largeEvery === 0 ? MiB : 64);
  seededRandom(serial).stream('value').fill(noise);
  const bytes = serial % burstEvery < burstPuts ? longBytes : 0;
  return `${serial} ${noise.toString('base64')}`.padEnd(bytes, '.');
}

async function hold({ keys, sleep, record }: WorkloadWorker<OverwriteEntry>, prefix: string) {
  await using snapshot = keys.snapshot();
  const scan = async () => (await keys.iterator({ ...rangeOf(prefix), snapshot }).all()).join();
  const before = await scan();
  if (before === '') return;
  const isKept = before === (await sleep(snapshotMs).then(scan));
  record(isKept ? { what: 'old snapshots' } : { violation: `a snapshot of ${prefix} changed` });
}

/** Runs until the store closes. */
async function watchPuts({ keys, record }: WorkloadWorker<OverwriteEntry>, prefix: string) {
  const seen = new Set<number>();
  for await (const { changes } of keys.watch(rangeOf(prefix))) {
    for (const serial of changes.flatMap(({ value }) =>
      value ? Number.parseInt(value, 10) : [],
    )) {
      const violation = `put ${serial} of ${prefix} took effect twice`;
      record(seen.has(serial) ? { violation } : { what: 'watched puts' });
      seen.add(serial);
    }
  }
}
