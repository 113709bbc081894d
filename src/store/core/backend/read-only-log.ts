/** The log of a read-only store: it accepts no record. */
import { ThemisError } from '../../../runtime/base/index.js';
import { Log, type LogDriver, logControlWords } from '../../../storage/wal/index.js';

/** A driver without a loop: requests do nothing, and no record becomes durable. */
const idleDriver: LogDriver = {
  wake: () => undefined,
  watch: () => undefined,
  request: async <T>() => null as T,
  failure: async () => null,
  close: async () => undefined,
};

export class ReadOnlyLog extends Log {
  constructor(memory: Uint8Array) {
    super(memory, new Int32Array(new SharedArrayBuffer(logControlWords * 4)), idleDriver);
  }

  override reserve(): never {
    throw readOnlyError();
  }
}

export function readOnlyError(): ThemisError {
  const message = 'This store is only read: readOnly was given, or its folder cannot be written.';
  return new ThemisError('THEMIS_READ_ONLY', message);
}
