/** The client of the workload `rates`: puts at one offered rate, in an open loop. */
import { codeOf, must } from '../../src/runtime/base/index.ts';
import {
  createRandomSource,
  openLoop,
  randomText,
  realPacer,
  type Sample,
  type Timing,
} from '../harness/index.ts';
import { Meter, stringKey } from '../kv/index.ts';
import { type Accounts, connectAccounts } from './accounts.ts';
import { connectEtcdPuts } from './etcd-puts.ts';

export interface OfferRun extends Timing {
  /** Puts a second. */
  readonly offered: number;
  readonly product: 'themis' | 'etcd';
  readonly addresses: readonly string[];
  readonly servers: readonly number[];
  readonly valueBytes: number;
}

export interface Offer {
  /** Its rate is that of the acknowledged puts. */
  readonly sample: Sample;
  readonly amounts: { readonly refusedShare: number; readonly unfinishedShare: number };
}

const keys = 100_000;
/** Further puts wait in the generator, with their clocks running. */
const outstandingMax = 4_096;
const graceMs = 2_000;
const refusals = /^THEMIS_(?:OVERLOADED|UNAVAILABLE|DEADLINE_EXCEEDED|OUTCOME_UNKNOWN)$/;

let connected: Pick<Accounts, 'put'> | undefined;

export async function runOffer(run: OfferRun): Promise<Offer> {
  const { product, addresses, offered, valueBytes } = run;
  connected ??= await (product === 'themis'
    ? connectAccounts(addresses)
    : connectEtcdPuts(must(addresses[0], 'a leader')));
  const { put } = connected;
  const meter = new Meter(run.servers);
  const random = createRandomSource(run.seed + offered, 'rates');
  const { operations, completed, refused, abandoned, elapsedMs } = await openLoop({
    ...{ ...run, ...meter, ratePerSecond: offered, outstandingMax, graceMs, pacer: realPacer },
    operation: (sequence) => {
      const value = randomText(sequence, offered, valueBytes >> 1).padEnd(valueBytes, 'v');
      return put(stringKey(random.below(keys)), value);
    },
    isRefusal: (error) => refusals.test(`${codeOf(error)}`),
  });
  return {
    sample: meter.sample({ operations: completed, elapsedMs: Math.max(elapsedMs, run.durationMs) }),
    amounts: { refusedShare: refused / operations, unfinishedShare: abandoned / operations },
  };
}
