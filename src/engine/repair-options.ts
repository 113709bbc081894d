/** Options of `repair` and `scrub`. */
import type { RepairJob } from '../blob/index.js';
import type { SignalOptions } from '../level/index.js';

export interface ProgressOptions extends SignalOptions {
  /** Called as the job progresses. */
  readonly onProgress?: (job: RepairJob) => void;
}

export interface RepairOptions<K = string> extends ProgressOptions {
  /** Only the value of this key. */
  readonly key?: K | Uint8Array;
}
