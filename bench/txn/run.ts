/** One measurement as a function of plain data. */
import { assert, must } from '../../src/runtime/base/index.ts';
import { closedLoop, createRandomSource, type Sample, type Timing } from '../harness/index.ts';
import { keyOf, Meter, type Peer } from '../kv/index.ts';
import { type LedgerPlace, openLedger } from './ledger.ts';
import { type TxnWorkload, txnWorkloadNamed } from './workloads.ts';

export interface TxnRun extends Timing {
  readonly workload: string;
  readonly place: LedgerPlace;
  readonly writers: number;
}

/** Records that one call loads or reads. */
const pageRecords = 1_000;
const firstNumber = 1_000;

/** Throws THEMIS_ASSERTION if the sum of the records does not match the committed transactions. */
export async function runTxn(run: TxnRun): Promise<Sample> {
  const workload = txnWorkloadNamed(run.workload);
  const ledger = await openLedger(run.place);
  try {
    await load(ledger, workload);
    const meter = new Meter(run.place.kind === 'nodes' ? run.place.servers : []);
    const choose = workload.chooser(createRandomSource(run.seed, run.workload));
    const transact = must(ledger.transact, 'this peer has transactions');
    let committed = 0;
    const operation = async (): Promise<void> => {
      const keys = choose().map(keyOf);
      await transact(keys, (values) => {
        return workload.change(values.map(numberOf)).map((number) => bytesOf(workload, number));
      });
      committed++;
    };
    const result = await closedLoop({ ...run, ...meter, operation });
    const sum = await sumOf(ledger, workload);
    const expected = workload.records * firstNumber + committed * workload.gain;
    assert(sum === expected, `the records add up to ${sum} instead of ${expected}`);
    return meter.sample(result);
  } finally {
    await ledger.close();
  }
}

async function load(ledger: Peer, workload: TxnWorkload): Promise<void> {
  const value = bytesOf(workload, firstNumber);
  for (const keys of pagesOf(workload)) await ledger.load(keys.map((key) => [key, value]));
}

async function sumOf(ledger: Peer, workload: TxnWorkload): Promise<number> {
  let sum = 0;
  for (const keys of pagesOf(workload)) {
    for (const value of await ledger.getMany(keys)) sum += numberOf(value);
  }
  return sum;
}

function* pagesOf({ records }: TxnWorkload): Generator<Uint8Array[]> {
  for (let from = 0; from < records; from += pageRecords) {
    const count = Math.min(pageRecords, records - from);
    yield Array.from({ length: count }, (_, i) => keyOf(from + i));
  }
}

function numberOf(value: Uint8Array | undefined): number {
  if (value === undefined) return Number.NaN;
  return new DataView(value.buffer, value.byteOffset).getFloat64(0);
}

function bytesOf({ valueBytes }: TxnWorkload, number: number): Uint8Array {
  const value = new Uint8Array(valueBytes);
  new DataView(value.buffer).setFloat64(0, number);
  return value;
}
