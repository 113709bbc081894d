/** The operations that the suite `defaults` measures. Each checks the results of the store. */
import { assert, must } from '../../src/runtime/base/index.ts';
import { closedLoop, type RandomSource, type Sample, syncLoop } from '../harness/index.ts';
import {
  Meter,
  type Peer,
  Shuffle,
  type YcsbLetter,
  type YcsbRecords,
  ycsbRequests,
} from '../kv/index.ts';
import { addToBalance, type Codec, readBalance } from './codecs.ts';

/** An open store, with the state that lasts from one window to the next. */
export interface Subject {
  readonly peer: Peer<unknown, unknown>;
  readonly codec: Codec;
  readonly keys: number;
  /** Never restarts, or a later window would find the keys of an earlier one in the cache. */
  readonly random: RandomSource;
  readonly records: YcsbRecords;
  puts: number;
}

export interface Window {
  readonly writers: number;
  readonly warmupMs: number;
  readonly durationMs: number;
}

type Operation = (subject: Subject, window: Window) => Promise<Sample>;

/** Puts choose among so many keys that none is written twice. */
const putOrder = new Shuffle(100_000_000, 1);
/** The first keys, which are read back after writes. */
const auditedKeys = 2_000;
const foreignValue = 'a read returns the value of its key';

async function measure(
  window: Window,
  operation: (sequence: number) => Promise<unknown>,
): Promise<Sample> {
  const meter = new Meter();
  return meter.sample(await closedLoop({ ...window, ...meter, operation }));
}

export async function checkedGet({ peer, codec }: Subject, number: number): Promise<void> {
  const key = codec.key(number);
  assert(codec.belongs(await peer.get(key), number, key), foreignValue);
}

const get: Operation = (subject, window) => {
  return measure(window, () => checkedGet(subject, subject.random.below(subject.keys)));
};

const getsync: Operation = async ({ peer, codec, keys, random }, window) => {
  const meter = new Meter();
  const operation = (): void => {
    const number = random.below(keys);
    const key = codec.key(number);
    assert(codec.belongs(peer.getSync(key), number, key), foreignValue);
  };
  return meter.sample(await syncLoop({ ...window, ...meter, operation }));
};

/** Checks the number of entries, and the last: a check of each would cost as much as its read. */
function scan(length: number, method: 'visit' | 'iterate'): Operation {
  return ({ peer, codec, keys, random }, window) => {
    const read = peer[method] ?? peer.visit;
    const count = Math.min(length, keys);
    return measure(window, async () => {
      const first = random.below(keys - count + 1);
      let seen = 0;
      await read(codec.key(first), count, (key, value) => {
        if (++seen === count) assert(codec.belongs(value, first + count - 1, key), foreignValue);
      });
      assert(seen === count, 'a scan returns all of its entries');
    });
  };
}

const transfer: Operation = async ({ peer, codec, keys, random }, window) => {
  const transact = must(peer.transact, 'this peer has transactions');
  const audited = Array.from({ length: Math.min(keys, auditedKeys) }, (_, at) => codec.key(at));
  const balances = async () => ((await peer.getMany(audited)) as string[]).map(readBalance);
  const move = ([from, to]: readonly unknown[]): string[] => {
    return [addToBalance(from as string, -1), addToBalance(to as string, 1)];
  };
  const expected = await balances();
  const sample = await measure(window, () => {
    const from = random.below(keys);
    const to = (from + 1 + random.below(keys - 1)) % keys;
    if (from < expected.length) (expected[from] as number)--;
    if (to < expected.length) (expected[to] as number)++;
    return transact([codec.key(from), codec.key(to)], move);
  });
  assert((await balances()).join() === expected.join(), 'the balances follow the transfers');
  return sample;
};

const put: Operation = async (subject, window) => {
  const { peer, codec, puts: first } = subject;
  const sample = await measure(window, () => {
    const number = putOrder.at(subject.puts++);
    return peer.put(codec.key(number), codec.value(number));
  });
  for (let at = first; at < Math.min(subject.puts, first + auditedKeys); at++) {
    await checkedGet(subject, putOrder.at(at));
  }
  return sample;
};

function ycsb(letter: YcsbLetter): Operation {
  return (subject, window) => {
    const { peer, codec, records, random } = subject;
    const requests = ycsbRequests(letter, records, random, {
      read: (number) => checkedGet(subject, number),
      write: (number) => peer.put(codec.key(number), codec.value(number, ++subject.puts)),
      scan: async (number, count) => {
        const start = codec.key(number);
        let seen = 0;
        await peer.visit(start, count, (_, value) => {
          if (seen++ === 0) assert(codec.belongs(value, number, start), foreignValue);
        });
        assert(seen > 0 && seen <= count, 'a scan keeps its limit');
      },
    });
    return measure(window, requests);
  };
}

export const operations = {
  get,
  getsync,
  'scan-100': scan(100, 'visit'),
  'iterate-100': scan(100, 'iterate'),
  'scan-10': scan(10, 'visit'),
  transfer,
  put,
  a: ycsb('a'),
  b: ycsb('b'),
  c: ycsb('c'),
  d: ycsb('d'),
  e: ycsb('e'),
  f: ycsb('f'),
};
export type OperationName = keyof typeof operations;
