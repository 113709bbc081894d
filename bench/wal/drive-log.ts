/**
 * Keeps N records in flight in a log: whenever some became durable, as many are appended. This is
 * what the producer thread of group-commit.c does, and latencies are taken in the same way: one
 * time stamp for all records that are appended together.
 */
import { performance } from 'node:perf_hooks';
import { assert } from '../../src/runtime/base/index.ts';
import { Histogram, type Sample, Span } from '../harness/index.ts';
import type { LogUnderTest } from './contestant.ts';

export interface DriveOptions {
  readonly inFlight: number;
  readonly payloadBytes: number;
  readonly warmupMs: number;
  readonly durationMs: number;
}

/** One run; rejects with the log's error. */
export function driveLog(log: LogUnderTest, options: DriveOptions): Promise<Sample> {
  return new Promise((resolve, reject) => {
    const run = new LogRun(log, options, resolve);
    log.onDurable((records) => run.durable(records), reject);
    run.begin();
  });
}

class LogRun {
  readonly #log: LogUnderTest;
  readonly #options: DriveOptions;
  readonly #done: (sample: Sample) => void;
  readonly #payload: Uint8Array;
  /** Records that were appended together: the number of the last one, and when. */
  readonly #runs: { readonly last: number; readonly since: number }[] = [];
  readonly #histogram = new Histogram();
  readonly #span = new Span();
  #appended = 0;
  #durable = 0;
  #counted = 0;
  #countFrom = 0;
  #endAt = Number.POSITIVE_INFINITY;
  #lastAt = 0;
  #phase: 'warming' | 'counting' | 'draining' | 'done' = 'warming';

  constructor(log: LogUnderTest, options: DriveOptions, done: (sample: Sample) => void) {
    this.#log = log;
    this.#options = options;
    this.#done = done;
    this.#payload = new Uint8Array(options.payloadBytes);
    for (let i = 0; i < this.#payload.length; i++) this.#payload[i] = i * 31 + 7;
  }

  begin(): void {
    this.#countFrom = performance.now() + this.#options.warmupMs;
    this.#append(this.#options.inFlight);
  }

  durable(records: number): void {
    const now = performance.now();
    const fresh = records - this.#durable;
    this.#take(records, now);
    if (this.#phase === 'counting') {
      this.#counted += fresh;
      this.#lastAt = now;
    }
    if (this.#phase === 'warming' && now >= this.#countFrom) this.#startCounting(now);
    else if (this.#phase === 'counting' && now >= this.#endAt) this.#phase = 'draining';
    if (this.#phase !== 'draining') this.#append(fresh);
    else if (this.#durable === this.#appended) this.#finish();
  }

  #append(count: number): void {
    this.#appended += count;
    this.#runs.push({ last: this.#appended, since: performance.now() });
    this.#log.append(this.#payload, count);
  }

  #startCounting(now: number): void {
    this.#phase = 'counting';
    this.#countFrom = now;
    this.#lastAt = now;
    this.#endAt = now + this.#options.durationMs;
    this.#span.start();
  }

  /** Records up to this number became durable now. */
  #take(records: number, now: number): void {
    while (this.#durable < records) {
      const run = this.#runs[0];
      assert(run !== undefined, 'what is durable was appended');
      const last = Math.min(run.last, records);
      if (this.#phase === 'counting') {
        this.#histogram.record((now - run.since) * 1e6, last - this.#durable);
      }
      this.#durable = last;
      if (last === run.last) this.#runs.shift();
    }
  }

  #finish(): void {
    if (this.#phase === 'done') return;
    this.#phase = 'done';
    this.#span.stop();
    const span = this.#span.result();
    const elapsedMs = this.#lastAt - this.#countFrom;
    this.#done({
      operations: this.#counted,
      elapsedMs,
      perSecond: (this.#counted / elapsedMs) * 1000,
      ...this.#histogram.percentiles(),
      cpuUsPerOperation: (span.cpuMs * 1000) / this.#counted,
      rssMiB: span.rssBytes / 2 ** 20,
      otherCores: span.otherCores,
      hash: '-',
      eventLoop: null,
      intervals: [],
    });
  }
}
