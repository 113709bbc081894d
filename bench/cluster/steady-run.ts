/** Puts at a fixed rate through a client for Node.js, ours or that of etcd, by the same code. */
import { randomBytes } from 'node:crypto';
import { must } from '../../src/runtime/base/index.ts';
import {
  createRandomSource,
  openLoop,
  realPacer,
  type Sample,
  type Timing,
} from '../harness/index.ts';
import { Meter } from '../kv/index.ts';
import { type Accounts, connectAccounts, loadClient } from './accounts.ts';

export interface SteadyRun extends Timing {
  readonly product: 'themis' | 'etcd';
  readonly address: string;
  readonly servers: readonly number[];
  readonly ratePerSecond: number;
  readonly valueBytes: number;
}

const keys = 100_000;
const outstandingMax = 20_000;
const graceMs = 60_000;

export async function runSteady(run: SteadyRun): Promise<Sample> {
  const db = await connectTo(run);
  try {
    const meter = new Meter(run.servers);
    const random = createRandomSource(run.seed, 'steady');
    const operation = async (): Promise<void> => {
      const half = randomBytes(Math.floor(run.valueBytes / 4)).toString('hex');
      await db.put(`key-${random.below(keys)}`, half.padEnd(run.valueBytes, 'v'));
    };
    const loop = { outstandingMax, graceMs, operation, pacer: realPacer };
    const { completed, elapsedMs } = await openLoop({ ...run, ...meter, ...loop });
    return meter.sample({ operations: completed, elapsedMs });
  } finally {
    await db.close();
  }
}

async function connectTo({ product, address }: SteadyRun): Promise<Accounts> {
  if (product === 'themis') return connectAccounts([address]);
  return must(await loadClient('etcd3'), 'etcd3 is installed').connect(address);
}
