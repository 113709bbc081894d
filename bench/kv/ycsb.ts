/**
 * YCSB's core workloads. Records are ten fields of 100 bytes, stored as one value of 1,000 bytes;
 * an update writes all fields (`writeallfields=true`), because a key-value store has no fields.
 * Keys are `user` and the FNV hash of the record's number, so that inserts are spread out.
 *
 *   a  50 % read, 50 % update             zipfian    session store
 *   b  95 % read,  5 % update             zipfian    photo tags
 *   c 100 % read                          zipfian    user profiles
 *   d  95 % read,  5 % insert             latest     status updates
 *   e  95 % scan of 1 to 100, 5 % insert  zipfian    threads
 *   f  50 % read, 50 % read-modify-write  zipfian    user records
 */
import {
  closedLoop,
  fnv64Decimal,
  LatestZipfian,
  type RandomSource,
  ScrambledZipfian,
} from '../harness/index.ts';
import { Meter, type Workload } from './workload.ts';

export const ycsbValueBytes = 10 * 100;
const scanRecordsMax = 100;

type Operation = 'read' | 'update' | 'insert' | 'scan' | 'modify';

export type YcsbLetter = 'a' | 'b' | 'c' | 'd' | 'e' | 'f';

interface Mix {
  readonly requests: 'zipfian' | 'latest';
  /** Shares that add up to 1. */
  readonly shares: Readonly<Partial<Record<Operation, number>>>;
}

const mixes: Readonly<Record<YcsbLetter, Mix>> = {
  a: { requests: 'zipfian', shares: { read: 0.5, update: 0.5 } },
  b: { requests: 'zipfian', shares: { read: 0.95, update: 0.05 } },
  c: { requests: 'zipfian', shares: { read: 1 } },
  d: { requests: 'latest', shares: { read: 0.95, insert: 0.05 } },
  e: { requests: 'zipfian', shares: { scan: 0.95, insert: 0.05 } },
  f: { requests: 'zipfian', shares: { read: 0.5, modify: 0.5 } },
};

export function ycsbStringKey(number: number): string {
  return `user${fnv64Decimal(number)}`;
}

export function ycsbKeyOf(number: number): Uint8Array {
  return Buffer.from(ycsbStringKey(number), 'latin1');
}

/** Records that exist: those loaded, and inserts once they and all before are acknowledged. */
export class YcsbRecords {
  #count: number;
  #next: number;
  readonly #early = new Set<number>();

  constructor(loaded: number) {
    this.#count = loaded;
    this.#next = loaded;
  }

  get count(): number {
    return this.#count;
  }

  take(): number {
    return this.#next++;
  }

  acknowledge(number: number): void {
    this.#early.add(number);
    while (this.#early.delete(this.#count)) this.#count += 1;
  }
}

/** Draws an operation by its share. */
function draw(random: RandomSource, shares: Mix['shares']): Operation {
  let rest = random.float();
  for (const operation of ['read', 'update', 'insert', 'scan', 'modify'] as const) {
    rest -= shares[operation] ?? 0;
    if (rest < 0) return operation;
  }
  return 'read';
}

/** A store's calls, by the number of a record. `sequence` numbers the requests of a loop. */
export interface YcsbCalls {
  read(number: number, sequence: number): Promise<unknown>;
  write(number: number, sequence: number): Promise<unknown>;
  scan(number: number, count: number, sequence: number): Promise<unknown>;
}

/** Returns the function that draws and runs the next request of a workload. */
export function ycsbRequests(
  letter: YcsbLetter,
  records: YcsbRecords,
  random: RandomSource,
  calls: YcsbCalls,
): (sequence: number) => Promise<unknown> {
  const { requests, shares } = mixes[letter];
  const keys = new (requests === 'latest' ? LatestZipfian : ScrambledZipfian)(records.count);
  return (sequence) => {
    const operation = draw(random, shares);
    const number = operation === 'insert' ? records.take() : keys.next(random, records.count);
    switch (operation) {
      case 'read':
        return calls.read(number, sequence);
      case 'update':
        return calls.write(number, sequence);
      case 'insert':
        return calls.write(number, sequence).then(() => records.acknowledge(number));
      case 'scan':
        return calls.scan(number, 1 + random.below(scanRecordsMax), sequence);
      case 'modify':
        return calls.read(number, sequence).then(() => calls.write(number, sequence));
    }
  };
}

export const ycsbWorkloads = (Object.keys(mixes) as YcsbLetter[]).map(
  (letter): Workload => ({
    name: `ycsb-${letter}`,
    dataset: 'ycsb',
    changes: letter !== 'c',
    durability: 'sync',
    writers: [64],
    run: async (context) => {
      const { peer, random, values } = context;
      const meter = new Meter(context.servers);
      // Which record is the latest depends on how fast inserts are.
      const digested = (number: number): number => (letter === 'd' ? 0 : number);
      const operation = ycsbRequests(letter, new YcsbRecords(context.keys), random, {
        read: async (number, sequence) => {
          const value = await peer.get(ycsbKeyOf(number));
          meter.check(number, value);
          meter.saw(sequence, digested(number), value?.length ?? 0);
        },
        write: async (number, sequence) => {
          await peer.put(ycsbKeyOf(number), values.next(number, sequence + 1));
          meter.saw(sequence, digested(number), 0);
        },
        scan: async (number, count, sequence) => {
          await peer.scan(ycsbKeyOf(number), count);
          meter.saw(sequence, number, count);
        },
      });
      return meter.sample(await closedLoop({ ...context, ...meter, operation }));
    },
  }),
);
