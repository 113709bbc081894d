/**
 * One measurement of the suite `blob`, or one filling of a dataset, as a function of plain data:
 * the same whether it is called here or in a process of its own (child.ts).
 */
import { assert, MiB, must, ThemisError } from '../../src/runtime/base/index.ts';
import { closedLoop, createRandomSource, type Sample, type Timing } from '../harness/index.ts';
import { Meter } from '../kv/index.ts';
import type { BlobContestant, BlobPeer } from './contestant.ts';
import { blobContestants } from './contestants.ts';
import { evictFiles } from './evict.ts';
import { liveHeap } from './live-heap.ts';

export interface BlobRun extends Timing {
  readonly kind: 'put' | 'get' | 'fill' | 'rebuild';
  readonly contestant: string;
  readonly folder: string;
  readonly valueBytes: number;
  /** Requests in flight. */
  readonly inFlight: number;
  /** The values are read once, from the disk. */
  readonly isCold: boolean;
  /** The devices that a rebuild reads are in memory. */
  readonly isInMemory: boolean;
  /** Values of the dataset, for `get`, `fill` and `rebuild`. */
  readonly values: number;
}

/** Size of the live heap next to the contestant. */
const heapBytes = 64 * MiB;
/** Puts that are read back after the measurement. */
const verified = 64;
const stampBytes = 8;
/** Numbers of values that are put before the measurement. */
const firstUnmeasured = 2 ** 31;

export async function runBlobs(run: BlobRun): Promise<Sample | null> {
  if (run.kind === 'rebuild') return measureRebuild(run);
  const heap = liveHeap(heapBytes);
  const peer = await contestantNamed(run.contestant).open(run.folder);
  try {
    switch (run.kind) {
      case 'fill':
        await fill(peer, run);
        return null;
      case 'put':
        return await measurePuts(peer, run);
      case 'get':
        return await measureGets(peer, run);
    }
  } finally {
    await peer.close();
    assert(heap.length > 0, 'the heap lived until now');
  }
}

export function contestantNamed(name: string): BlobContestant {
  return must(
    blobContestants.find((one) => one.name === name),
    'the contestant is one of the list',
  );
}

/** Random values that differ by a stamp; one that is in flight is not used again. */
class Values {
  readonly #free: Buffer[] = [];

  constructor({ seed, valueBytes, inFlight }: BlobRun) {
    const random = createRandomSource(seed, 'values');
    for (let i = 0; i < inFlight; i++) {
      const value = Buffer.alloc(valueBytes);
      for (let at = 0; at + 4 <= valueBytes; at += 4) {
        value.writeUInt32LE(random.u32(), at);
      }
      this.#free.push(value);
    }
  }

  async use<T>(number: number, work: (value: Buffer) => Promise<T>): Promise<T> {
    const value = must(this.#free.pop(), 'as many values as requests in flight');
    value.writeDoubleLE(number, 0);
    try {
      return await work(value);
    } finally {
      this.#free.push(value);
    }
  }
}

async function fill(peer: BlobPeer, run: BlobRun): Promise<void> {
  const values = new Values(run);
  await closedLoop({
    writers: run.inFlight,
    warmupMs: 0,
    durationMs: Number.POSITIVE_INFINITY,
    sequenceMax: run.values,
    operation: (number) => values.use(number, (value) => peer.put(number, value)),
    ...new Meter(),
  });
}

async function measurePuts(peer: BlobPeer, run: BlobRun): Promise<Sample> {
  const values = new Values(run);
  const put = (number: number) => values.use(number, (value) => peer.put(number, value));
  // Threads that start with the first requests are ready when the measurement begins.
  for (let round = 0; round < 2; round++) {
    const numbers = Array.from({ length: run.inFlight }, (_, i) => firstUnmeasured + i);
    await Promise.all(numbers.map(put));
  }
  const { sample, requests } = await measure(run, put);
  for (let number = 0; number < Math.min(requests, verified); number++) {
    check(number, await peer.get(number), run);
  }
  return sample;
}

/**
 * Reads all values once beforehand, so that every contestant has them in the page cache or, for
 * cold reads, so that everything but the cache is warm.
 */
async function measureGets(peer: BlobPeer, run: BlobRun): Promise<Sample> {
  const get = async (number: number): Promise<void> => {
    check(number % run.values, await peer.get(number % run.values), run);
  };
  for (let number = 0; number < run.values; number++) await get(number);
  if (run.isCold) evictFiles(run.folder);
  return (await measure(run, get)).sample;
}

/** A request is one fragment. No caller waits for it, so no latency is reported. */
async function measureRebuild(run: BlobRun): Promise<Sample> {
  const meter = new Meter();
  await contestantNamed(run.contestant).rebuild(run, async (work) => {
    meter.span.start();
    await work();
    meter.span.stop();
  });
  const { elapsedMs } = meter.span.result();
  return meter.sample({ operations: run.values, elapsedMs });
}

async function measure(run: BlobRun, operation: (number: number) => Promise<unknown>) {
  const meter = new Meter();
  const { inFlight, warmupMs, durationMs, isCold, values } = run;
  const once = { warmupMs: 0, durationMs: Number.POSITIVE_INFINITY, sequenceMax: values };
  const loop = await closedLoop({
    writers: inFlight,
    ...(isCold ? once : { warmupMs, durationMs }),
    operation,
    ...meter,
  });
  return { sample: meter.sample(loop), requests: loop.nextSequence };
}

function check(number: number, value: Uint8Array, { valueBytes }: BlobRun): void {
  const bytes = Buffer.from(value.buffer, value.byteOffset, Math.min(stampBytes, value.length));
  if (value.length === valueBytes && bytes.readDoubleLE(0) === number) return;
  throw new ThemisError('THEMIS_ASSERTION', `A read of value ${number} returned another`);
}
