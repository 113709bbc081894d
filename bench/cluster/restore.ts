/** A restore into three new nodes with four shards, beside batched puts of the same entries. */
import path from 'node:path';
import { connect, open, restore, type Themis } from '../../src/index.ts';
import { inParallel } from '../../src/runtime/base/index.ts';
import { inFolder, rowsOf, runInTurns, type SuiteResult } from '../harness/index.ts';
import { Meter } from '../kv/index.ts';
import { type ClusterOptions, majority } from './options.ts';
import { pidsOf } from './processes.ts';
import { startNodes } from './themis-members.ts';

const batchKeys = 1_000;
const batchesAtOnce = 8;

export async function measureRestore(options: ClusterOptions, result: SuiteResult): Promise<void> {
  const { keys } = options;
  const putAll = (db: Themis): Promise<void> => {
    return inParallel(Math.ceil(keys / batchKeys), batchesAtOnce, (batch) => {
      const length = Math.min(batchKeys, keys - batch * batchKeys);
      const operations = Array.from({ length }, (_, at) => {
        const key = `key:${String(batch * batchKeys + at).padStart(8, '0')}`;
        return { type: 'put', key, value: key.padEnd(100, key) } as const;
      });
      return db.batch(operations);
    });
  };
  const measure = async (folder: string, fill: (db: Themis) => Promise<unknown>) => {
    const nodes = await startNodes(folder, 3, { shards: 4 });
    try {
      const db = await connect(nodes.addresses, { insecure: true });
      const meter = new Meter(pidsOf(nodes.processes));
      meter.span.start();
      await fill(db).finally(() => db.close());
      return meter.sample({ operations: keys, elapsedMs: meter.span.result().elapsedMs });
    } finally {
      await nodes.close();
    }
  };
  options.progress(`cluster: restores ${keys} keys`);
  // Any closed store is a source.
  const source = await open(path.join(options.folder, 'source'));
  await putAll(source).finally(() => source.close());
  const fills = { restore: (db: Themis) => restore(source.location, db), batches: putAll };
  const contestants = Object.entries(fills).map(([name, fill]) => {
    return { name, run: () => inFolder(options.folder, (folder) => measure(folder, fill)) };
  });
  const samples = await runInTurns(contestants, options);
  const parameters = { keys };
  result.rows.push(...rowsOf({ workload: 'restore', parameters, samples, durability: majority }));
}
