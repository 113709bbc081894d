/** db_bench's writing workloads, and transfers. */
import { assert, must } from '../../src/runtime/base/index.ts';
import { closedLoop } from '../harness/index.ts';
import { keyOf, Shuffle } from './data.ts';
import { Meter, type Workload, type WorkloadContext } from './workload.ts';

/** Key numbers of random writes into an empty store come from this many. */
const randomKeys = 100_000_000;

/** Puts with `writers` in flight; the n-th request writes key `keyNumber(n)`. */
async function puts(
  context: WorkloadContext,
  keyNumber: (sequence: number) => number,
): ReturnType<Workload['run']> {
  const meter = new Meter();
  const { peer, values } = context;
  const result = await closedLoop({
    ...context,
    ...meter,
    operation: (sequence) => {
      const number = keyNumber(sequence);
      return peer.put(keyOf(number), values.next(number, sequence));
    },
  });
  await meter.verify(peer, result.nextSequence, keyNumber, keyOf);
  return meter.sample(result);
}

/** Durable puts in random key order: the row that an acknowledged write costs. */
const fillsync: Workload = {
  name: 'fillsync',
  dataset: 'empty',
  changes: true,
  durability: 'sync',
  writers: [1, 16, 64, 256],
  run: (context) => {
    const shuffle = new Shuffle(randomKeys, context.seed);
    return puts(context, (sequence) => shuffle.at(sequence % randomKeys));
  },
};

const fillseq: Workload = {
  name: 'fillseq',
  dataset: 'empty',
  changes: true,
  durability: 'buffered',
  writers: [64],
  run: (context) => puts(context, (sequence) => sequence),
};

const fillrandom: Workload = {
  name: 'fillrandom',
  dataset: 'empty',
  changes: true,
  durability: 'buffered',
  writers: [64],
  run: (context) => {
    const shuffle = new Shuffle(randomKeys, context.seed);
    return puts(context, (sequence) => shuffle.at(sequence % randomKeys));
  },
};

const overwrite: Workload = {
  name: 'overwrite',
  dataset: 'db_bench',
  changes: true,
  durability: 'buffered',
  writers: [64],
  run: (context) => {
    const shuffle = new Shuffle(context.keys, context.seed);
    return puts(context, (sequence) => shuffle.at(sequence % context.keys));
  },
};

/** Every key once, in random order; ends when none is left. */
const deleterandom: Workload = {
  name: 'deleterandom',
  dataset: 'db_bench',
  changes: true,
  durability: 'buffered',
  writers: [64],
  run: async (context) => {
    const meter = new Meter();
    const shuffle = new Shuffle(context.keys, context.seed);
    const result = await closedLoop({
      ...context,
      ...meter,
      warmupMs: 0,
      sequenceMax: context.keys,
      operation: (sequence) => {
        const number = shuffle.at(sequence);
        meter.saw(sequence, number, 0);
        return context.peer.del(keyOf(number));
      },
    });
    return meter.sample(result);
  },
};

/** The first records, whose balances are compared with the transfers. */
const auditedKeys = 2_000;
/** The version in a value's stamp serves as its balance. */
const balanceAt = 4;

/** Transactions that read two records and write both. */
export const transfer: Workload = {
  name: 'transfer',
  dataset: 'db_bench',
  changes: true,
  keepsKeys: true,
  needsTransactions: true,
  durability: 'sync',
  writers: [1, 64],
  run: async (context) => {
    const meter = new Meter();
    const { peer, random, keys } = context;
    const transact = must(peer.transact, 'this peer has transactions');
    const copyOf = (value: Uint8Array | undefined) => Buffer.from(must(value, 'a record'));
    const audited = Array.from({ length: Math.min(keys, auditedKeys) }, (_, at) => keyOf(at));
    const balances = async (): Promise<number[]> => {
      return (await peer.getMany(audited)).map((value) => copyOf(value).readInt32LE(balanceAt));
    };
    const move = (values: readonly (Uint8Array | undefined)[]): Uint8Array[] => {
      return values.map((value, at) => {
        const copy = copyOf(value);
        copy.writeInt32LE(copy.readInt32LE(balanceAt) + (at === 0 ? -1 : 1), balanceAt);
        return copy;
      });
    };
    const expected = await balances();
    const operation = (): Promise<unknown> => {
      const from = random.below(keys);
      const to = (from + 1 + random.below(keys - 1)) % keys;
      if (from < expected.length) (expected[from] as number)--;
      if (to < expected.length) (expected[to] as number)++;
      return transact([keyOf(from), keyOf(to)], move);
    };
    const result = await closedLoop({ ...context, ...meter, operation });
    assert((await balances()).join() === expected.join(), 'the balances follow the transfers');
    return meter.sample(result);
  },
};

export const writeWorkloads: readonly Workload[] = [
  fillsync,
  fillseq,
  fillrandom,
  overwrite,
  deleterandom,
];
