/** The metrics of an archive; a store without one has none of them. */

import { MetricsArena } from '../../../runtime/telemetry/index.ts';
import type { ArchiveStatus } from '../../contract/index.ts';

export class ArchiveMetrics {
  readonly #arena = new MetricsArena();
  readonly shippedBytes = this.#arena.counter(
    'themis_archive_shipped_bytes_total',
    'Bytes of commands, large values and bases that are durable in the archive.',
  );
  readonly failures = this.#arena.counter(
    'themis_archive_failures_total',
    'Attempts to write or read the archive that failed.',
  );
  readonly gaps = this.#arena.counter(
    'themis_archive_gaps_total',
    'Intervals without a restore point, including those that a new base has ended.',
  );
  readonly #limit = this.#arena.gauge(
    'themis_archive_write_limit_bytes_per_second',
    'Rate to which this process slows writes, so that the archive keeps up; 0 without a limit.',
  );
  readonly #lag = this.#arena.gauge(
    'themis_archive_lag_seconds',
    'Time since the newest time up to which all writes can be restored.',
  );
  readonly #baseAge = this.#arena.gauge(
    'themis_archive_base_age_seconds',
    'Age of the newest base; 0 without one.',
  );
  readonly #writer = this.#arena.gauge(
    'themis_archive_writer',
    '1 while this process ships to the archive.',
  );
  readonly #fenced = this.#arena.gauge(
    'themis_archive_fenced',
    '1 once the archive was restored into another store, or taken over.',
  );

  sampled(
    { lagMs, baseMs, state }: ArchiveStatus,
    wallMs: number,
    bytesPerMs: number,
  ): MetricsArena {
    this.#limit.set(bytesPerMs === Infinity ? 0 : Math.round(bytesPerMs * 1_000));
    this.#lag.set(lagMs / 1_000);
    this.#baseAge.set(Math.max(0, wallMs - (baseMs ?? wallMs)) / 1_000);
    this.#writer.set(Number(state === 'shipping'));
    this.#fenced.set(Number(state === 'fenced'));
    return this.#arena;
  }
}
