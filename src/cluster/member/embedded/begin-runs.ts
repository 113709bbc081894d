/** Begins the run of one open in all shards of a store with replicas (docs/internals/RUNS.md). */
import { groupOf } from '../../../protocols/metadata/index.js';
import { harmless } from '../../../runtime/base/index.js';
import type { Runtime } from '../../../runtime/io/index.js';
import { Runs, runsKey, unlessDamaged } from '../../../storage/state/index.js';
import type { Watches } from '../../../store/watch/index.js';

/**
 * `ends` has the last log index of each group before any election. A read-only copy logs entries
 * that the real store lacks, so it has a run too, but only in memory.
 */
export async function beginRuns(
  watches: Watches,
  ends: readonly number[],
  { clock, random }: Pick<Runtime, 'clock' | 'random'>,
  { readOnly }: { readonly readOnly: boolean },
): Promise<void> {
  const { logs, fixedRuns } = watches;
  if (readOnly) watches.originalEnds = ends;
  const ids = random.stream('run');
  const begin = async (shard: number): Promise<void> => {
    // An election may have cut entries that were not committed.
    const end = Math.min(ends[groupOf(shard)] ?? 0, await logs.newestOf(shard));
    const runs = await unlessDamaged(Runs.read((key) => logs.record(shard, key)));
    // A new run replaces all that were lost.
    const next = (runs ?? new Runs()).withRun(runs ? end + 1 : 1, ids, clock.wallMs());
    if (!readOnly) await logs.writeRecord(shard, runsKey, next.record);
    fixedRuns.set(shard, next);
  };
  const onFailure = harmless('a full disk must not stop the open; the earlier run continues');
  await Promise.all(logs.shardsOf({}).map((shard) => begin(shard).catch(onFailure)));
}
