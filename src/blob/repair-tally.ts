/** Counts repairs since the open, for health reports and metrics. */
import type { ThemisError } from '../base/index.js';
import type { Clock } from '../io/index.js';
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
  #lastError: string | null = null;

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
    return this.#lastError;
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

  failed(error: ThemisError): void {
    if (error.code === 'THEMIS_CLOSED') return;
    this.#metrics.attempts.inc();
    this.#metrics.failures.inc();
    this.note(error);
  }

  /** Ignores the error of a stop. */
  note(error: ThemisError): void {
    if (error.code !== 'THEMIS_CLOSED') this.#lastError = error.message;
  }

  allIsWhole(): void {
    this.#lastError = null;
  }
}
