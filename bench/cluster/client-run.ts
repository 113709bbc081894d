/** Puts and gets through Themis' own client, or into a store in this process. */

import { connect } from '../../src/api/client/index.ts';
import { open } from '../../src/api/database/index.ts';
import { inParallel } from '../../src/runtime/base/index.ts';
import { closedLoop, type Sample, type Timing } from '../harness/index.ts';
import { keyOf, Meter, Shuffle, ValueSource } from '../kv/index.ts';
import type { Place } from './processes.ts';

export interface ClientRun extends Place, Timing {
  readonly call: 'put' | 'get';
  readonly inFlight: number;
  readonly valueBytes: number;
  /** Keys that puts overwrite in turn. Default: each put has a new one. */
  readonly keys?: number;
}

const randomKeys = 100_000_000;
/** Keys that gets ask for; written before. */
const storedKeys = 2_000;
const storedAtOnce = 64;
const view = { keyEncoding: 'view', valueEncoding: 'view' } as const;

export async function runClient(run: ClientRun): Promise<Sample> {
  const { at, call, seed, valueBytes } = run;
  const db =
    'nodes' in at
      ? await connect(at.nodes, { ...view, insecure: true })
      : await open(at.folder, view);
  try {
    const meter = new Meter(run.servers);
    const shuffle = new Shuffle(randomKeys, seed);
    const values = new ValueSource(seed, valueBytes);
    const numberOf = (i: number): number =>
      shuffle.at(i % (call === 'put' ? (run.keys ?? randomKeys) : storedKeys));
    const put = (i: number): Promise<void> => {
      return db.put(keyOf(numberOf(i)), values.next(numberOf(i), i));
    };
    if (call === 'get') await inParallel(storedKeys, storedAtOnce, put);
    const get = async (i: number): Promise<void> => {
      meter.check(numberOf(i), await db.get(keyOf(numberOf(i))));
    };
    const operation = call === 'put' ? put : get;
    const result = await closedLoop({ ...run, ...meter, writers: run.inFlight, operation });
    if (call === 'put') await meter.verify(db, result.nextSequence, numberOf, keyOf);
    return meter.sample(result);
  } finally {
    await db.close();
  }
}
