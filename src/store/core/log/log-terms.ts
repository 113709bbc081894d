/** Definitions that the main loop shares with the log thread, without the code of recovery. */
import { limits } from '../../../runtime/config/index.ts';
import type { MetricsRegion } from '../../../runtime/telemetry/index.ts';
import { type Damage, type LogMeter, segmentSequence } from '../../../storage/wal/index.ts';

/** The stream of the engine's own commands. */
export const commandStream = 0;

/** Bytes of staging memory that any batch fits in. */
export const stagingBytes = limits.commandBytesMax + limits.batchBytesMax + 64 * 1024;

export interface BatchLocation {
  /** Sequence number of the segment, and offset of the batch in it. */
  readonly sequence: number;
  readonly offset: number;
}

/**
 * Decides whether a damage of the log touches records that the state lacks.
 * `replayFrom`: the batch with the first record that the state lacks.
 */
export function isNeeded(
  damage: Damage,
  appliedIndex: number,
  replayFrom: BatchLocation | null,
): boolean {
  const { file, offset, lost, blind } = damage;
  const sequence = segmentSequence(file.slice(file.lastIndexOf('/') + 1));
  if (sequence === replayFrom?.sequence && offset === replayFrom.offset) return true;
  const own = lost.filter((range) => range.stream === commandStream);
  if (own.length === 0) return blind;
  return own.some(({ lastIndex }) => lastIndex === null || lastIndex > appliedIndex);
}

/** The metrics that the log thread updates, in its own region. */
export function logMeter(region: MetricsRegion): LogMeter {
  const seconds = region.histogram('themis_log_sync_seconds');
  const bytes = region.histogram('themis_log_batch_bytes');
  const records = region.histogram('themis_log_batch_records');
  return {
    batch: (batchRecords, batchBytes, writeMs) => {
      seconds.observe(writeMs / 1000);
      bytes.observe(batchBytes);
      records.observe(batchRecords);
    },
  };
}
