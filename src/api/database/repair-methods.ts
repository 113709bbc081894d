/** The options of `repair` and `scrub`, and their common job. */
import type { RepairJob, RepairRequest } from '../../storage/blob/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import type { SignalOptions } from '../level/index.ts';
import { withOwnErrors } from './own-errors.ts';

export interface ProgressOptions extends SignalOptions {
  /** Called as the job progresses. */
  readonly onProgress?: (job: RepairJob) => void;
}

export interface RepairOptions<K = string> extends ProgressOptions {
  /** Only the value of this key. */
  readonly key?: K | Uint8Array;
}

export function runRepair(
  blobs: PublicStore['blobs'],
  request: RepairRequest,
  options: ProgressOptions | undefined,
): Promise<RepairJob> {
  const onProgress = options?.onProgress ?? (() => undefined);
  return withOwnErrors({ onProgress }, (guarded) => blobs.repair(request, guarded.onProgress));
}
