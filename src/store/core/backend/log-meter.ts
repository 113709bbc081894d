/** The metrics that the log thread updates, in its own lane. */
import type { MetricsLane } from '../../../runtime/telemetry/index.js';
import type { LogMeter } from '../../../storage/wal/index.js';

export function logMeter(lane: MetricsLane): LogMeter {
  const seconds = lane.histogram('themis_log_sync_seconds');
  const bytes = lane.histogram('themis_log_batch_bytes');
  const records = lane.histogram('themis_log_batch_records');
  return {
    batch: (batchRecords, batchBytes, writeMs) => {
      seconds.observe(writeMs / 1000);
      bytes.observe(batchBytes);
      records.observe(batchRecords);
    },
  };
}
