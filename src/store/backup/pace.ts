/** The options that backups and restores share: rate, signal and progress. */

import {
  type BackgroundPass,
  BackgroundScheduler,
  RateLimit,
} from '../../runtime/background/index.ts';
import { ThemisError, untilAborted } from '../../runtime/base/index.ts';
import { keepProcessAlive, type Timing } from '../../runtime/io/index.ts';

/** Counts the user's entries, not the records of sagas and leases. */
export interface MirrorProgress {
  /** Entries of the source that were read, and their bytes; large values count when copied. */
  readonly entries: number;
  readonly bytes: number;
  /** Entries that were written, and those that the source does not have any more. */
  readonly written: number;
  readonly deleted: number;
}

export interface BackupOptions {
  /** Most bytes read per second. Default: unlimited. */
  readonly bytesPerSecond?: number;
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: BackupProgress) => void;
  /**
   * Leaves out large values that have too few fragments, and calls this with each key. It also
   * leaves out lost ranges, and calls this with the lowest key of each and the range.
   */
  readonly onLost?: (key: Buffer, range?: LostKeyRange) => void;
}

/** Keys that may be missing. Without `lt`, the range has no end. */
export interface LostKeyRange {
  readonly gte: Buffer;
  readonly lt?: Buffer;
}

/** `check`: a backup is read before it is restored. `verify`: the copy is read again. */
export interface BackupProgress extends MirrorProgress {
  readonly phase: 'check' | 'copy' | 'verify';
  /** The entries at the end of this phase, if they are known or estimated. */
  readonly total?: { readonly entries: number; readonly isExact: boolean } | undefined;
}

/** A copy as a pass of background work, with the caller's rate and signal. */
export class Pace {
  readonly #options: BackupOptions;
  readonly #pass: BackgroundPass;
  readonly #release = () => this.#pass.end();

  /**
   * `background` is that of an embedded source, to whose calls the copy yields. Throws
   * THEMIS_CONFIG_INVALID and THEMIS_ABORTED.
   */
  constructor(
    { clock, timers }: Timing,
    options: BackupOptions,
    background = new BackgroundScheduler({ clock, timers, keepAlive: keepProcessAlive }),
  ) {
    const { bytesPerSecond, signal } = options;
    if (bytesPerSecond !== undefined && !(bytesPerSecond > 0)) {
      const message = `bytesPerSecond is ${bytesPerSecond}; it must be a number above 0.`;
      throw new ThemisError('THEMIS_CONFIG_INVALID', message);
    }
    checkAborted(signal);
    this.#options = options;
    const rate = bytesPerSecond === undefined ? undefined : new RateLimit(() => bytesPerSecond);
    this.#pass = background.begin('backup', { rate, isRequested: true });
    signal?.addEventListener('abort', this.#release);
  }

  in(phase: BackupProgress['phase']) {
    const { signal, onProgress } = this.#options;
    return {
      pace: async (bytes: number) => {
        await this.#pass.next(bytes);
        checkAborted(signal);
      },
      onProgress: (progress: MirrorProgress) => onProgress?.({ ...progress, phase }),
    };
  }

  /** Waits for `work`, or rejects with THEMIS_ABORTED when the signal fires first. */
  async wait<T>(work: Promise<T>): Promise<T> {
    const { signal } = this.#options;
    if (!signal) return work;
    return untilAborted(signal, work).finally(() => checkAborted(signal));
  }

  end(): void {
    this.#pass.end();
    this.#options.signal?.removeEventListener('abort', this.#release);
  }
}

function checkAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted !== true) return;
  throw new ThemisError('THEMIS_ABORTED', 'The copy was aborted.', signal.reason);
}
