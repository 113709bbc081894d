/** Reads a folder of salvaged tables (table-salvage.ts) as a state, or as the source of a new one. */
import type { Kernel } from '../../runtime/kernel/index.ts';
import type { DamagedKeyRange } from '../tables/index.ts';
import type { SnapshotEntry } from '../wal/index.ts';
import { doubtAbout } from './kv/damaged-ranges.ts';
import { toUserKey, userKeysEnd } from './records/state-key.ts';
import { isCurrent, kindOfRecord, recordVersion, valueBytes } from './records/state-record.ts';
import { pagesOf } from './records/store-cursor.ts';
import type { OpenedState, RebuildSource } from './state-folder.ts';

/** Records that are read in one call. */
const readAhead = 256;

/**
 * The records that are certainly current. A state that is built of them gets new lists of blobs and
 * expiries, which the damage may have hit. A record that fails its checksum is added to `ranges`.
 */
export function certainRecords(
  { store, meta }: OpenedState,
  ranges: DamagedKeyRange[],
  kernel: Kernel,
): RebuildSource {
  const { appliedIndex: index, appliedBallot: ballot } = meta;
  async function* entries(): AsyncGenerator<SnapshotEntry> {
    for await (const page of pagesOf(store.iterate({ lt: userKeysEnd }), readAhead)) {
      for (const [stored, record] of page) {
        const key = toUserKey(stored);
        if (!isCurrent(kernel, key, record)) {
          const only = Uint8Array.from(stored);
          ranges.push({ first: only, last: only, hidesOlder: false, newestVersion: index });
          continue;
        }
        const version = recordVersion(record);
        // If the applied index was lost, a lower one stands in, and the log has the later records.
        if (version > index || doubtAbout(ranges, stored, record) !== undefined) continue;
        yield { key, value: valueBytes(record), version, kind: kindOfRecord(record) };
      }
    }
  }
  return { index, ballot, entries };
}
