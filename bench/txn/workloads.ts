/** The reads and writes of each workload's transactions. Every record begins with a number. */
import { must } from '../../src/runtime/base/index.ts';
import { type RandomSource, ScrambledZipfian } from '../harness/index.ts';

export interface TxnWorkload {
  readonly name: string;
  readonly records: number;
  readonly valueBytes: number;
  /** How much a transaction adds to the sum of all records. */
  readonly gain: number;
  /** Numbers of the records of the next transaction, each once. */
  readonly chooser: (random: RandomSource) => () => number[];
  /** The new numbers. */
  readonly change: (numbers: readonly number[]) => number[];
}

const recordsMany = 10_000;
/** So few that 64 concurrent transactions conflict all the time. */
const recordsFew = 100;
const ycsbRecordsOfTransaction = 4;
const ycsbValueBytes = 1_000;

function distinct(count: number, next: () => number): number[] {
  const chosen = new Set<number>();
  while (chosen.size < count) chosen.add(next());
  return [...chosen];
}

function uniform(count: number, records: number): TxnWorkload['chooser'] {
  return (random) => () => distinct(count, () => random.below(records));
}

/** Moves money between two accounts. */
const bank = {
  valueBytes: 8,
  gain: 0,
  change: ([from = 0, to = 0]: readonly number[]) => [from - 1, to + 1],
};

/** YCSB+T: reads, modifies and writes several records. */
const ycsbT = {
  records: recordsMany,
  valueBytes: ycsbValueBytes,
  gain: ycsbRecordsOfTransaction,
  change: (numbers: readonly number[]) => numbers.map((number) => number + 1),
};

const workloads: readonly TxnWorkload[] = [
  { ...bank, name: 'bank', records: recordsMany, chooser: uniform(2, recordsMany) },
  { ...bank, name: 'bank-hot', records: recordsFew, chooser: uniform(2, recordsFew) },
  { ...ycsbT, name: 'ycsb-t', chooser: uniform(ycsbRecordsOfTransaction, recordsMany) },
  {
    ...ycsbT,
    name: 'ycsb-t-hot',
    chooser: (random) => {
      const zipfian = new ScrambledZipfian(recordsMany);
      return () => distinct(ycsbRecordsOfTransaction, () => zipfian.next(random));
    },
  },
];

export const txnWorkloadNames: readonly string[] = workloads.map(({ name }) => name);

export function txnWorkloadNamed(name: string): TxnWorkload {
  return must(
    workloads.find((workload) => workload.name === name),
    'a workload of that name',
  );
}
