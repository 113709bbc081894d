/** YCSB over one of our stores: behind connections, or in this process. */
import { connect } from '../../src/api/client/index.ts';
import { packageVersion } from '../../src/runtime/io/index.ts';
import type { Sample, Timing } from '../harness/index.ts';
import { type LoadedPeer, loadKv, loadPeer, runKv, themisName, themisPeerOf } from '../kv/index.ts';
import type { Place } from './processes.ts';

export interface YcsbRun extends Place, Timing {
  readonly ycsb: string;
  readonly keys: number;
  readonly inFlight: number;
}

/** Writes all records first: each run begins with the same ones. */
export async function runYcsb(run: YcsbRun): Promise<Sample> {
  const { at, ycsb } = run;
  const find = 'nodes' in at ? async () => nodesPeer(at.nodes) : loadPeer;
  const shared = {
    ...run,
    contestant: themisName,
    folder: 'folder' in at ? at.folder : '',
    valueBytes: 0,
  };
  await loadKv({ ...shared, kind: 'load', dataset: 'ycsb' }, find);
  return runKv(
    {
      ...shared,
      kind: 'run',
      workload: ycsb,
      writers: run.inFlight,
      operationsMax: Number.POSITIVE_INFINITY,
      intervalMs: 0,
    },
    () => undefined,
    find,
  );
}

function nodesPeer(nodes: readonly string[]): LoadedPeer {
  return {
    kind: 'loaded',
    module: {
      name: themisName,
      version: packageVersion(),
      durability: { sync: 'sync of a majority', buffered: 'sync of a majority' },
      writesOnly: false,
      open: async () => {
        const options = { keyEncoding: 'view', valueEncoding: 'view', insecure: true } as const;
        const peer = themisPeerOf(await connect(nodes, options));
        // One batch would be a transaction over the shards.
        const load = (entries: [Uint8Array, Uint8Array][]) =>
          Promise.all(entries.map(([key, value]) => peer.put(key, value)));
        return { ...peer, load, settle: async () => undefined };
      },
    },
  };
}
