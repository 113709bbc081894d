/**
 * The progress of an import, as a record in its store: the number of stored lines and their digest.
 * `--resume` skips that many lines, but only if their digest matches.
 */
import { createHash } from 'node:crypto';
import { invalid, type ThemisError } from '../../../runtime/base/index.ts';
import { localKeysStart } from '../../../storage/state/index.ts';
import type { PublicStore } from '../../../store/contract/index.ts';

const progressKey = Buffer.concat([localKeysStart, Buffer.from('import')]);

interface ImportPosition {
  readonly lines: number;
  /** SHA-256, hexadecimal. */
  readonly digest: string;
}

export class ImportProgress {
  readonly #store: PublicStore;
  readonly #hash = createHash('sha256');
  #lines = 0;
  /** Where the earlier import ended; null once the input has reached that position. */
  #earlier: ImportPosition | null = null;

  constructor(store: PublicStore) {
    this.#store = store;
  }

  /** Whether the earlier import has stored the line that was added last. */
  get isSkipping(): boolean {
    return this.#earlier !== null;
  }

  /** The position after the most recently added line. */
  get #place(): ImportPosition {
    return { lines: this.#lines, digest: this.#hash.copy().digest('hex') };
  }

  async resume(): Promise<void> {
    const record = await this.#store.get(progressKey);
    this.#earlier = record === undefined ? null : JSON.parse(record.toString());
  }

  /** Null ends the input. Throws THEMIS_CONFIG_INVALID if the skipped lines do not match. */
  add(line: string | null): void {
    const earlier = this.#earlier;
    if (earlier !== null && (line === null || this.#lines === earlier.lines)) {
      if (this.#place.digest !== earlier.digest) throw otherInput(earlier);
      this.#earlier = null;
    }
    if (line === null) return;
    this.#hash.update(line).update('\n');
    this.#lines++;
  }

  /** Call when all added lines are stored. */
  save(): Promise<void> {
    return this.#store.put(progressKey, Buffer.from(JSON.stringify(this.#place)));
  }

  remove(): Promise<void> {
    return this.#store.delete(progressKey);
  }
}

function otherInput({ lines }: ImportPosition): ThemisError {
  const message =
    `The first ${lines} lines are not those that the interrupted import stored; nothing was ` +
    'written. Import without --resume.';
  return invalid(message);
}
