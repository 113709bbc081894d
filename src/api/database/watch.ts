/**
 * A watch: the commits of a store after a position, in log order, each once and complete. Each
 * shard has its own order, and a cross-shard transaction arrives as one commit per shard.
 *
 * Invariants of `Watch`: calls of `next` settle in call order; `position` never passes a commit
 * that `next` has not returned; the database holds the watch only while a `next` is pending.
 */
import { assert, harmless, isThemisError, must, ThemisError } from '../../runtime/base/index.ts';
import type { CommitStream, RawChange } from '../../store/watch/index.ts';
import { type AnyLevel, abortable, onAbort } from '../level/index.ts';

export type Change<K = string, V = string> =
  | {
      readonly type: 'put';
      readonly key: K;
      readonly value: V;
      /** In a collection: the number of the migration that rewrote the record. Absent otherwise. */
      readonly migration?: number;
    }
  | {
      readonly type: 'del';
      readonly key: K;
      readonly value?: undefined;
      readonly migration?: undefined;
    };

/** Decodes a copy of a put's stored value. */
export type PutDecoder<V> = (stored: Buffer) => { readonly value: V; readonly migration?: number };

/** Watched changes of one write, batch or transaction. */
export interface Commit<K = string, V = string> {
  /** The version of its writes. As `since`, it resumes a watch of one shard after this commit. */
  readonly version: number;
  /** As `since`, it resumes a watch of this store after this commit. */
  readonly position: string;
  readonly changes: readonly Change<K, V>[];
}

export interface WatchSource<K, V> {
  /** A promise while the database opens; null when it is closed. */
  readonly stream: CommitStream | Promise<CommitStream | null>;
  readonly decodeKey: (key: Buffer) => K;
  /** Null with `values: false`. */
  readonly decodePut: PutDecoder<V> | null;
  /** Runs before the delivery of each commit. A rejection ends the watch. */
  readonly check?: (() => Promise<void>) | undefined;
  /** Ends the watch, and makes `next` reject. */
  readonly signal?: AbortSignal | undefined;
  /** Closes the watch with itself, while the watch is attached. */
  readonly level: Pick<AnyLevel, 'attachResource' | 'detachResource'>;
}

export class Watch<K = string, V = string> implements AsyncIterableIterator<Commit<K, V>> {
  readonly #source: WatchSource<K, V>;
  #stream: CommitStream | null = null;
  #isClosed = false;
  /** Pending calls of `next`; they settle in order. */
  #waiting = 0;
  #last: Promise<unknown> = Promise.resolve();
  /** The position before each commit that the stream has delivered and `next` has not. */
  readonly #undelivered: (string | undefined)[] = [];
  readonly #stopListening: () => void;

  constructor(source: WatchSource<K, V>) {
    this.#source = source;
    this.#stopListening = source.signal
      ? onAbort(source.signal, () => this.#end())
      : () => undefined;
    const opened = (stream: CommitStream | null): void => {
      this.#stream = stream;
      if (this.#isClosed) stream?.close();
    };
    if (source.stream instanceof Promise) source.stream.then(opened, harmless('`next` throws it'));
    else opened(source.stream);
  }

  /**
   * As `since`, it resumes the watch after the last commit that `next` gave, or at its start. It
   * also advances over writes of other keys. It may be undefined until `started` has resolved.
   */
  get position(): string | undefined {
    return this.#undelivered[0] ?? this.#stream?.position;
  }

  /**
   * Resolves with the position once the start is fixed: from then on the watch gets the writes of
   * other clients, too. Rejects with THEMIS_CLOSED if the watch ends before.
   */
  async started(): Promise<string> {
    await abortable(this.#source.signal, async () => (await this.#source.stream)?.whenStarted());
    const { position } = this;
    if (position !== undefined) return position;
    throw new ThemisError('THEMIS_CLOSED', 'The watch was closed before it began; open another.');
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** The next commit that has a change of the range; waits for one. Done when the watch is closed. */
  async next(): Promise<IteratorResult<Commit<K, V>, undefined>> {
    const isFirst = this.#waiting++ === 0;
    if (isFirst) this.#source.level.attachResource(this);
    const next = isFirst ? this.#read() : this.#last.then(() => this.#read());
    this.#last = next.catch(harmless('the caller gets the error'));
    try {
      const value = await abortable(this.#source.signal, () => next);
      if (value === undefined) return { done: true, value };
      assert(this.#undelivered.length > 0, 'a commit was read before it is returned');
      this.#undelivered.shift();
      return { done: false, value };
    } finally {
      if (--this.#waiting === 0) this.#source.level.detachResource(this);
    }
  }

  /** For loops that end early. */
  async return(): Promise<IteratorResult<Commit<K, V>, undefined>> {
    await this.close();
    return { done: true, value: undefined };
  }

  /** Ends the watch; a pending `next` resolves as done. */
  async close(): Promise<void> {
    this.#end();
    await this.#last;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #end(): void {
    this.#isClosed = true;
    this.#stopListening();
    this.#stream?.close();
  }

  async #read(): Promise<Commit<K, V> | undefined> {
    if (this.#isClosed) return undefined;
    try {
      const stream = this.#stream ?? (await this.#source.stream);
      if (stream === null) return undefined;
      const before = stream.position ?? (await stream.whenStarted().then(() => stream.position));
      const commit = await stream.next();
      if (commit === null) return undefined;
      this.#undelivered.push(before);
      if (this.#source.check !== undefined) {
        await this.#source.check();
        if (this.#isClosed) return undefined;
      }
      const { version, position, changes } = commit;
      return { version, position, changes: changes.map((one) => this.#decoded(one, position)) };
    } catch (error) {
      this.#end();
      throw error;
    }
  }

  /** Copies the bytes, which other watches share. */
  #decoded(change: RawChange, position: string): Change<K, V> {
    try {
      const { decodeKey, decodePut } = this.#source;
      const key = decodeKey(Buffer.from(change.key));
      if (change.type === 'del') return { type: 'del', key };
      if (decodePut === null) return { type: 'put', key, value: undefined as V };
      const stored = Buffer.from(must(change.value, 'the stream has read the value'));
      return { type: 'put', key, ...decodePut(stored) };
    } catch (cause) {
      // Neither other encodings nor a skip would help a program that lacks a migration.
      if (isThemisError(cause, 'THEMIS_COLLECTION_CHANGED')) throw cause;
      const skip = `skip the commit with since: '${position}'.`;
      const message = isThemisError(cause, 'THEMIS_RECORD_INVALID')
        ? `${cause.message} Let the migration accept that version, or ${skip}`
        : 'A change does not fit the encodings of the watch. Resume at watch.position with other ' +
          `encodings, or ${skip}`;
      throw new ThemisError('LEVEL_DECODE_ERROR', message, cause);
    }
  }
}
