/**
 * Decides whether a log keeps its whole history. Only a reader needs one.
 *
 *   reader                                   the history is kept
 *   a watch of the program                   for good: its position may be saved anywhere
 *   an archive, a shared handle, a backup    for good; the open marks the store (open-store.ts)
 *   a snapshot of the program                until the store closes: a watch may begin at it
 *
 * The superblock has the mark. It is durable before a watch shows its first position.
 */
import { harmless, ThemisError } from '../../../runtime/base/index.ts';
import type { ValidatedOptions } from '../../../runtime/config/index.ts';
import type { Log } from '../../../storage/wal/index.ts';
import type { HistoryKeeper } from '../../watch/index.ts';

type HistoryLog = Pick<Log, 'retainHistory' | 'raiseInSuperblock'>;
type HistoryOptions = Pick<ValidatedOptions, 'snapshotLogBytes' | 'readOnly'>;

/** No stream has this number, so the history that a node's groups retain comes on top. */
const readersStream = -1;

export class WatchHistory implements HistoryKeeper {
  readonly #log: HistoryLog;
  readonly #options: HistoryOptions;
  #isRetained: boolean;
  #isWatched: boolean;
  #marking: Promise<void> | null = null;
  #leastBytes = 0;

  /** `isWatched`: the log has started with the mark, and so with its history. */
  constructor(log: HistoryLog, options: HistoryOptions, isWatched: boolean) {
    this.#log = log;
    this.#options = options;
    this.#isRetained = isWatched;
    this.#isWatched = isWatched;
  }

  /** The log takes requests in order, so this one precedes the truncation of any later record. */
  retain(): void {
    if (this.#isRetained || this.#options.readOnly) return;
    this.#isRetained = true;
    this.#keep(this.#options.snapshotLogBytes);
  }

  get isKept(): boolean {
    return this.#isRetained;
  }

  /** At a close: ends the history that only snapshots have needed. */
  release(): void {
    if (!this.#isRetained || this.isWatched) return;
    this.#isRetained = false;
    this.#keep(this.#leastBytes);
  }

  /** Sets the history that the log keeps without a reader. */
  keepAtLeast(wantedBytes: number): void {
    const bytes = Math.min(wantedBytes, this.#options.snapshotLogBytes);
    if (bytes !== this.#leastBytes && !this.#isRetained) this.#keep(bytes);
    this.#leastBytes = bytes;
  }

  /** Whether the mark is durable, or being written. */
  get isWatched(): boolean {
    return this.#isWatched || this.#marking !== null;
  }

  markWatched(): Promise<void> | null {
    if (this.#isWatched) return null;
    if (this.#options.readOnly) throw neverWatched();
    this.retain();
    this.#marking ??= this.#mark();
    this.#marking.catch(harmless('a watch that is read rejects with the error'));
    return this.#marking;
  }

  #keep(bytes: number): void {
    const retained = this.#log.retainHistory(readersStream, bytes);
    retained.catch(harmless('a log that has ended truncates nothing'));
  }

  async #mark(): Promise<void> {
    try {
      await this.#log.raiseInSuperblock('watched', 1);
      this.#isWatched = true;
    } finally {
      // After a lack of space or descriptors, the next watch tries again.
      this.#marking = null;
    }
  }
}

function neverWatched(): ThemisError {
  const message =
    'This store has never had a watch, so it keeps no history, and a read-only open cannot ' +
    'change that. Open it once without readOnly, and await db.watch().started().';
  return new ThemisError('THEMIS_READ_ONLY', message);
}
