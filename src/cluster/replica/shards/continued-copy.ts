/** The progress of a copy that has lost its sender, and takes the rest as ranges from peers. */
import { compareKeys } from '../../../runtime/base/index.js';
import type { Clock } from '../../../runtime/io/index.js';
import { bytesOfFiles } from '../../../storage/tables/index.js';
import type { MissingTable } from '../../../store/core/index.js';
import { CopyProgress } from './copy-progress.js';

export class ContinuedCopy {
  readonly progress: CopyProgress;
  readonly #totalBytes: number;
  #missing: readonly MissingTable[];

  constructor(missing: readonly MissingTable[], totalBytes: number, clock: Clock) {
    this.progress = new CopyProgress('bytes', clock);
    this.#totalBytes = totalBytes;
    this.#missing = missing;
    this.fetched(new Uint8Array(0));
  }

  /** Ranges arrive in ascending order. A table counts when they have passed its last key. */
  fetched(to: Uint8Array): void {
    this.#missing = this.#missing.filter(({ last }) => compareKeys(last, to) >= 0);
    this.progress.note(this.#totalBytes - bytesOfFiles(this.#missing), this.#totalBytes);
  }
}
