/** The interface of workloads, and the measuring that they share. */
import { ThemisError } from '../../src/runtime/base/index.ts';
import {
  Digest,
  type EventLoopResult,
  Histogram,
  type Interval,
  type RandomSource,
  type Sample,
  Span,
  type Timing,
} from '../harness/index.ts';
import { stampedKey, type ValueSource } from './data.ts';
import type { DurabilityMode, Peer } from './peer.ts';

/** The store's initial contents: nothing, or `keys` records in the shape of db_bench or YCSB. */
export type Dataset = 'empty' | 'db_bench' | 'ycsb';

export interface Workload {
  readonly name: string;
  readonly dataset: Dataset;
  /** False when it leaves the dataset as it was, so that the next round can use it again. */
  readonly changes: boolean;
  /** It changes values alone, so that it and others can use the dataset again. */
  readonly keepsKeys?: boolean;
  readonly needsTransactions?: boolean;
  readonly durability: DurabilityMode;
  /** How many requests are in flight unless said otherwise. */
  readonly writers: readonly number[];
  /** Has one request at a time by its nature, whatever the options say. */
  readonly single?: boolean;
  /** Measured once, not in rounds. */
  readonly once?: boolean;
  /** Needs a long window: tails of short ones leave out the garbage collector. */
  readonly tail?: boolean;
  run(context: WorkloadContext): Promise<Sample>;
}

export interface WorkloadContext extends Timing {
  readonly peer: Peer;
  readonly keys: number;
  readonly valueBytes: number;
  readonly writers: number;
  /** Ends a run early, for tests. */
  readonly operationsMax: number;
  readonly intervalMs: number;
  readonly random: RandomSource;
  readonly values: ValueSource;
  /** Other processes whose processor time counts towards the requests. */
  readonly servers?: readonly number[];
  readonly progress: (line: string) => void;
}

/** The first requests go into the digest: as many for every contestant, however fast it is. */
const digestedRequests = 256;

/** Histogram, span and digest of one run. */
export class Meter {
  readonly histogram = new Histogram();
  readonly span: Span;
  readonly #digest = new Digest();

  /** `servers`: processes that do a part of the work. */
  constructor(servers?: readonly number[]) {
    this.span = new Span(servers);
  }

  /** Checks that a read gave the value of its key. */
  check(key: number, value: Uint8Array | undefined): void {
    if (stampedKey(value) === key) return;
    const what = value === undefined ? 'nothing' : `the value of key ${stampedKey(value)}`;
    throw new ThemisError('THEMIS_ASSERTION', `A read of key ${key} returned ${what}`);
  }

  /** The same, and digests the first ones. */
  read(sequence: number, key: number, value: Uint8Array | undefined): void {
    this.check(key, value);
    this.saw(sequence, key, value?.length ?? 0);
  }

  /** Digests any other result. */
  saw(sequence: number, key: number, result: number): void {
    if (sequence < digestedRequests) this.#digest.add(key, result);
  }

  sample(
    loop: { readonly operations: number; readonly elapsedMs: number },
    more: { readonly eventLoop?: EventLoopResult; readonly intervals?: readonly Interval[] } = {},
  ): Sample {
    const span = this.span.result();
    return {
      operations: loop.operations,
      elapsedMs: loop.elapsedMs,
      perSecond: (loop.operations / loop.elapsedMs) * 1000,
      ...this.histogram.percentiles(),
      cpuUsPerOperation: (span.cpuMs * 1000) / loop.operations,
      rssMiB: span.rssBytes / 2 ** 20,
      otherCores: span.otherCores,
      hash: this.#digest.items < digestedRequests ? '-' : this.#digest.hex(),
      eventLoop: more.eventLoop ?? null,
      intervals: more.intervals ?? [],
    };
  }

  /** After writes: reads the first requests' keys back. Their values must be there. */
  async verify(
    peer: Pick<Peer, 'get'>,
    written: number,
    keyNumber: (i: number) => number,
    key: KeyMaker,
  ) {
    for (let i = 0; i < Math.min(written, digestedRequests); i++) {
      const number = keyNumber(i);
      this.read(i, number, await peer.get(key(number)));
    }
  }
}

export type KeyMaker = (number: number) => Uint8Array;
