/**
 * Adds the large values to the commits of a watch. The log has only their manifests, and a manifest
 * identifies the bytes of one put, whatever its key has got since.
 */
import { isThemisError, SerialQueue, ThemisError } from '../../runtime/base/index.ts';
import { type Timers, throughOutages } from '../../runtime/io/index.ts';
import { lengthOf } from '../../storage/blob/index.ts';
import type { BlobReference } from '../../storage/state/index.ts';
import type { CommitStream, RawCommit } from './change-stream.ts';
import type { RawChange } from './shared-changes.ts';

/** A log that keeps its history only for readers. */
export interface HistoryKeeper {
  /** Keeps the history from now on, until the store closes. */
  retain(): void;
  /**
   * Keeps the history for good. Null if that is durable already; no position may be shown before.
   * Throws THEMIS_READ_ONLY.
   */
  markWatched(): Promise<void> | null;
}

/** The calls of a store that a watch needs, beside those of its logs. */
export interface WatchedStore {
  /** Absent where the history is always kept, or where another process keeps it. */
  readonly history?: HistoryKeeper;
  /** Called for each watch that asks for values. */
  keepReplacedValues?(): void;
  whole(reference: BlobReference): Promise<Buffer>;
  stat(key: Uint8Array): Promise<{ readonly large: { readonly blob: number } | null } | undefined>;
}

/**
 * Reads the large values for all watches of a store. It reads one value at a time, which bounds
 * the memory, and watches that wait for the same value share its read.
 */
export class WatchedValues {
  readonly #store: WatchedStore;
  readonly #queue = new SerialQueue();
  /** Queued and running reads, by blob. */
  readonly #reads = new Map<number, Promise<Buffer>>();

  constructor(store: WatchedStore) {
    this.#store = store;
  }

  /** Null if the value was replaced or deleted, and the history no longer has it. */
  async read(key: Uint8Array, reference: BlobReference): Promise<Buffer | null> {
    try {
      return await this.#sharedRead(reference);
    } catch (error) {
      // A node refuses a confined client any value whose key it cannot find.
      const isMissing =
        isThemisError(error, 'THEMIS_BLOB_LOST') ||
        isThemisError(error, 'THEMIS_PERMISSION_DENIED');
      if (isMissing && (await this.#store.stat(key))?.large?.blob !== reference.blob) return null;
      throw error;
    }
  }

  #sharedRead(reference: BlobReference): Promise<Buffer> {
    const { blob } = reference;
    return this.#reads.getOrInsertComputed(blob, () => {
      const whole = () => this.#store.whole(reference);
      return this.#queue.take(whole).finally(() => this.#reads.delete(blob));
    });
  }
}

export interface FilledStreamDeps {
  readonly stream: CommitStream;
  readonly values: WatchedValues;
  /** Most bytes of large values in one commit. */
  readonly bytesMax: number;
  readonly timers: Timers;
  readonly isOpen: () => boolean;
}

const keysOnlyAdvice = 'watch with values: false (keys_only in gRPC)';

/**
 * A stream in which every put has its value. It holds the large values of one commit at most.
 *
 * Invariant: `position` stays before a commit until `next` has returned it.
 */
export class FilledStream implements CommitStream {
  readonly #deps: FilledStreamDeps;
  /** The position before the commit whose values are being read, or could not be read. */
  #heldPosition: string | undefined;
  #isClosed = false;
  /** Ends a `next` that waits for values. */
  #interrupt: (() => void) | null = null;
  readonly #isWanted = (): boolean => !this.#isClosed && this.#deps.isOpen();

  constructor(deps: FilledStreamDeps) {
    this.#deps = deps;
  }

  get position(): string | undefined {
    return this.#heldPosition ?? this.#deps.stream.position;
  }

  whenStarted(): Promise<void> {
    return this.#deps.stream.whenStarted();
  }

  /** Also throws THEMIS_VALUE_TOO_LARGE and THEMIS_BLOB_LOST. */
  async next(): Promise<RawCommit | null> {
    const { stream } = this.#deps;
    const before = stream.position ?? (await stream.whenStarted().then(() => stream.position));
    const commit = await stream.next();
    if (commit === null || !commit.changes.some(isLarge)) return commit;
    this.#heldPosition = before;
    const changes = await new Promise<RawChange[] | null>((resolve, reject) => {
      this.#interrupt = () => resolve(null);
      this.#withValues(commit).then(resolve, (error: unknown) => {
        if (this.#isWanted()) reject(error);
        else resolve(null);
      });
    });
    this.#interrupt = null;
    if (changes === null) return null;
    this.#heldPosition = undefined;
    return { ...commit, changes };
  }

  close(): void {
    this.#isClosed = true;
    this.#deps.stream.close();
    this.#interrupt?.();
  }

  /** Null if the stream is closed meanwhile. */
  async #withValues({ changes, position }: RawCommit): Promise<RawChange[] | null> {
    const { values, bytesMax, timers } = this.#deps;
    const bytes = changes
      .filter(isLarge)
      .reduce((sum, { large }) => sum + lengthOf(large.manifest), 0);
    if (bytes > bytesMax) throw valuesTooLarge(bytes, bytesMax);
    const filled: RawChange[] = [];
    for (const change of changes) {
      if (!this.#isWanted()) return null;
      if (!isLarge(change)) {
        filled.push(change);
        continue;
      }
      const { key, large } = change;
      const read = throughOutages(timers, this.#isWanted, () => values.read(key, large));
      const value = await read.catch((error: unknown) => {
        throw isThemisError(error, 'THEMIS_BLOB_LOST') ? valueLost(error, position) : error;
      });
      if (value === null) throw valueGone();
      filled.push({ type: 'put', key, value });
    }
    return filled;
  }
}

/** Memory of a change in an answer, beside its key and value. */
const fieldsBytes = 64;

/** The memory of an answer with these changes. Their values include the large ones. */
export function deliveredBytes(changes: readonly RawChange[], hasValues: boolean): number {
  return changes.reduce((sum, change) => {
    const keyBytes = fieldsBytes + change.key.length;
    if (!hasValues || change.type === 'del') return sum + keyBytes;
    const valueBytes = isLarge(change) ? lengthOf(change.large.manifest) : change.value?.length;
    return sum + keyBytes + (valueBytes ?? 0);
  }, 0);
}

function isLarge(change: RawChange): change is RawChange & { readonly large: BlobReference } {
  return change.type === 'put' && change.large !== undefined;
}

function valuesTooLarge(bytes: number, bytesMax: number): ThemisError {
  const message =
    `The large values of a commit have ${bytes} bytes, and this watch delivers ${bytesMax} at ` +
    `most. From its position, ${keysOnlyAdvice}, and read such values with getStream.`;
  return new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
}

function valueGone(): ThemisError {
  const message =
    'The large value of a put was replaced or deleted since, and the history has dropped it. ' +
    `Read the entries at a snapshot, and watch since that snapshot; or ${keysOnlyAdvice}. ` +
    'A larger snapshotLogBytes keeps more values.';
  return new ThemisError('THEMIS_REVISION_COMPACTED', message);
}

function valueLost(cause: ThemisError, position: string): ThemisError {
  const message =
    `The large value of a put cannot be read. ${cause.message} After a repair, resume at the ` +
    `position of the watch; or skip the commit with since: '${position}'.`;
  return new ThemisError('THEMIS_BLOB_LOST', message, cause);
}
