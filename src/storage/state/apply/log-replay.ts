/**
 * Applies records of the log's files that the state does not have: after a start, before anything
 * new is applied, one bounded step after the other. Payloads of many small records share a batch.
 */
import { KiB } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { LogReader, LogRecord } from '../../wal/index.ts';
import type { Applier } from './applier.ts';

export interface LogReplayDeps {
  readonly reader: LogReader;
  readonly applier: Applier;
  readonly stream: number;
  /** Log position to stop at. */
  readonly limit: number;
  /** Records after this one are left out. Default: none. */
  readonly upTo?: number;
}

export class LogReplay {
  readonly #deps: LogReplayDeps;
  /** The records whose payloads were copied out of the reader's window, until they are applied. */
  readonly #staged: { index: number; ballot: number; offset: number; length: number }[] = [];
  /** Grows; most starts have little to apply. */
  #memory = new Uint8Array(64 * KiB);
  #used = 0;

  constructor(deps: LogReplayDeps) {
    this.#deps = deps;
  }

  /**
   * Applies about `applyBytesMax` of payloads; false when everything up to the limit is applied.
   * Throws THEMIS_LOG_CORRUPT when a batch has become corrupt, and the applier's errors.
   */
  async step(): Promise<boolean> {
    const { reader, applier, limit } = this.#deps;
    let more = true;
    while (more && this.#used < limits.applyBytesMax) {
      more = reader.next(limit, (record) => this.#stage(record));
    }
    for (const { index, ballot, offset, length } of this.#staged) {
      while (!applier.appendCommand(index, ballot, this.#memory, offset, length)) {
        await applier.flush({ sync: false });
      }
    }
    await applier.flush({ sync: false });
    this.#staged.length = 0;
    this.#used = 0;
    return more;
  }

  close(): void {
    this.#deps.reader.close();
  }

  #stage(record: LogRecord): void {
    const { applier, stream, upTo = Number.POSITIVE_INFINITY } = this.#deps;
    const { index, ballot, payloadLength: length } = record;
    if (record.stream !== stream || index > upTo || index <= applier.appliedIndex) return;
    // Commands contain 32-bit words that are read in place.
    const offset = (this.#used + 7) & ~7;
    this.#grow(offset + length);
    this.#memory.set(record.payload, offset);
    this.#used = offset + length;
    this.#staged.push({ index, ballot, offset, length });
  }

  #grow(bytes: number): void {
    if (bytes <= this.#memory.length) return;
    const memory = new Uint8Array(Math.max(bytes, 2 * this.#memory.length));
    memory.set(this.#memory.subarray(0, this.#used));
    this.#memory = memory;
  }
}
