/** The log of a read-only store: it accepts no record. */
import { ThemisError } from '../../../runtime/base/index.js';
import { Log, type LogDriver, logControlWords } from '../../../storage/wal/index.js';
import type { LogReport } from './log-service.js';

/** A driver without a loop: no record becomes durable, and every request gets the log's end. */
function idleDriver({ tail, segmentBytes }: LogReport): LogDriver {
  const status = { position: tail.sequence * segmentBytes + tail.offset };
  return {
    wake: () => undefined,
    watch: () => undefined,
    request: async <T>() => status as T,
    failure: async () => null,
    close: async () => undefined,
  };
}

export class ReadOnlyLog extends Log {
  constructor(memory: Uint8Array, report: LogReport) {
    super(memory, new Int32Array(new SharedArrayBuffer(logControlWords * 4)), idleDriver(report));
  }

  override reserve(): never {
    throw readOnlyError();
  }
}

export function readOnlyError(): ThemisError {
  const message = 'This store is only read: readOnly was given, or its folder cannot be written.';
  return new ThemisError('THEMIS_READ_ONLY', message);
}
