/** Counts repairs since the open, for health reports and metrics. */
import type { ErrorCode, ThemisError } from '../../runtime/base/index.js';
import type { Clock } from '../../runtime/io/index.js';
import type { RepairMetrics } from './repair-metrics.js';

type Counted = Pick<
  RepairMetrics,
  'scans' | 'documentsScanned' | 'attempts' | 'successes' | 'failures' | 'durationSeconds'
>;

export class RepairTally {
  readonly #clock: Clock;
  readonly #metrics: Counted;
  #lastScan: number | null = null;
  #lastRepair: number | null = null;
  /** `blob`: the value whose repair failed. */
  #last: { readonly error: ThemisError; readonly blob: number | undefined } | null = null;

  constructor(clock: Clock, metrics: Counted) {
    this.#clock = clock;
    this.#metrics = metrics;
  }

  get lastScan(): number | null {
    return this.#lastScan;
  }

  get lastRepair(): number | null {
    return this.#lastRepair;
  }

  /** Cleared when a survey finds nothing missing. */
  get lastError(): string | null {
    return this.#last?.error.message ?? null;
  }

  surveyed(documents: number): void {
    this.#lastScan = Math.floor(this.#clock.wallMs());
    this.#metrics.scans.inc();
    this.#metrics.documentsScanned.add(documents);
  }

  succeeded(tookMs: number): void {
    this.#lastRepair = Math.floor(this.#clock.wallMs());
    this.#metrics.attempts.inc();
    this.#metrics.successes.inc();
    this.#metrics.durationSeconds.observe(tookMs / 1000);
  }

  failed(error: ThemisError, blob: number): void {
    if (error.code === 'THEMIS_CLOSED') return;
    this.#metrics.attempts.inc();
    this.#metrics.failures.inc();
    this.note(error, blob);
  }

  /** Records an error, unless it only reports that repair was stopped. */
  note(error: ThemisError, blob?: number): void {
    if (error.code !== 'THEMIS_CLOSED') this.#last = { error, blob };
  }

  /** Clears the last error if it concerns this blob and, if given, has this `code`. */
  withdraw(blob: number, code?: ErrorCode): void {
    if (this.#last?.blob !== blob) return;
    if (code === undefined || code === this.#last.error.code) this.#last = null;
  }

  allIsWhole(): void {
    this.#last = null;
  }
}
