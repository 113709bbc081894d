/** The options that backups and restores share: rate, signal and progress. */
import { ThemisError, untilAborted } from '../../runtime/base/index.js';
import { holdProcess, type Timing } from '../../runtime/io/index.js';
import { ByteRate } from '../../storage/blob/index.js';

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
  /** Leaves out large values that have too few fragments, and calls this with each key. */
  readonly onLost?: (key: Buffer) => void;
}

/** `check`: a backup is read before it is restored. `verify`: the copy is read again. */
export interface BackupProgress extends MirrorProgress {
  readonly phase: 'check' | 'copy' | 'verify';
}

/** Limits the rate of the work, and aborts it on the caller's signal. */
export class Pace {
  readonly #options: BackupOptions;
  readonly #rate: ByteRate;
  readonly #release = () => this.#rate.release();

  /** Throws THEMIS_CONFIG_INVALID and THEMIS_ABORTED. */
  constructor({ clock, timers }: Timing, options: BackupOptions) {
    const { bytesPerSecond, signal } = options;
    if (bytesPerSecond !== undefined && !(bytesPerSecond > 0)) {
      const message = `bytesPerSecond is ${bytesPerSecond}; it must be a number above 0.`;
      throw new ThemisError('THEMIS_CONFIG_INVALID', message);
    }
    checkAborted(signal);
    this.#options = options;
    this.#rate = new ByteRate(clock, timers);
    signal?.addEventListener('abort', this.#release);
  }

  in(phase: BackupProgress['phase']) {
    const { bytesPerSecond, signal, onProgress } = this.#options;
    return {
      pace: async (bytes: number) => {
        // The rate's timer does not keep the process alive.
        if (bytesPerSecond !== undefined) {
          await this.#rate.take(bytes, bytesPerSecond).finally(holdProcess());
        }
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
    this.#options.signal?.removeEventListener('abort', this.#release);
  }
}

function checkAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted !== true) return;
  throw new ThemisError('THEMIS_ABORTED', 'The copy was aborted.', signal.reason);
}
