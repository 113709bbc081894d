/**
 * The caller's stream behind a value, read chunk by chunk. It ends early when the caller's signal
 * fires, when it exceeds its size limit, and when it stalls while the store closes: one stalled
 * upload does not keep the store open.
 */

import { Blob as NodeBlob } from 'node:buffer';
import { Readable } from 'node:stream';
import { invalid, isBytes, ThemisError, utf8Bytes } from '../../runtime/base/index.ts';
import { abortedStream } from '../../storage/blob/index.ts';

type Chunks = AsyncIterable<unknown> | Iterable<unknown> | Blob;
type ChunkIterator = AsyncIterator<unknown> | Iterator<unknown>;

/** Bytes or text from a Readable, a web stream, any async iterable, or a Blob. */
export type ByteSource = AsyncIterable<Uint8Array | string> | Blob;

export interface SourceOptions {
  /** Aborts the write: THEMIS_ABORTED, or THEMIS_OUTCOME_UNKNOWN once all of it was read. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Longest value that is taken, in bytes: THEMIS_VALUE_TOO_LARGE. Default: the store's own limit.
   */
  readonly bytesMax?: number | undefined;
}

/** The Readables and iterators that calls have taken. A generator is its own iterator. */
const uses = new WeakMap<object, 'begun' | 'ended'>();

const ignore = (): void => undefined;

/** Invariants: one read is pending at a time; no chunk beyond `bytesMax` is returned. */
export class StreamSource {
  /** The value is written only while this restore has the store: see RestoreFences. */
  readonly restoreOwner: string | undefined;
  /** The caller's signal, which aborts the write. */
  readonly signal: AbortSignal | undefined;
  /** Called at the end of the stream, before the value is written. Throws to prevent that. */
  onEnd: (() => void) | null = null;
  readonly #source: Chunks;
  readonly #iterator: ChunkIterator;
  readonly #bytesMax: number;
  /** True when the stream was read before, perhaps to its end. */
  readonly #wasRead: boolean;
  #bytes = 0;
  #isEmpty = true;
  /** Ends the pending read; null while there is none. */
  #reject: ((error: ThemisError) => void) | null = null;
  /** True when `failIfStalled` was called since the read began. */
  #isSuspected = false;

  /** Throws THEMIS_CONFIG_INVALID for an invalid source or invalid options. */
  constructor(source: Chunks, { signal, bytesMax }: SourceOptions = {}, restoreOwner?: string) {
    checkOptions(signal, bytesMax);
    this.restoreOwner = restoreOwner;
    // Its iterator listens for errors only while it reads. One that comes before or later, when
    // a client goes away, would end the process.
    if (source instanceof Readable) source.on('error', ignore);
    this.#source = source;
    this.#iterator = iteratorOf(source);
    if (uses.get(this.#consumed) === 'begun') throw takenStream();
    if (source instanceof Readable) stopFlow(source);
    this.signal = signal;
    this.#bytesMax = bytesMax ?? Number.POSITIVE_INFINITY;
    this.#wasRead = Readable.isDisturbed(source as Readable) || uses.has(this.#consumed);
    uses.set(this.#consumed, 'begun');
  }

  /** The object that gives each chunk only once. */
  get #consumed(): object {
    return this.#source instanceof Readable ? this.#source : this.#iterator;
  }

  /**
   * The next chunk, or null at the end. Throws the stream's own error, and THEMIS_CONFIG_INVALID
   * for a chunk that is neither bytes nor text, or for a stream that was already consumed: a value
   * must not be replaced by nothing because a parser had the request first.
   */
  async next(): Promise<Uint8Array | null> {
    const result = await this.#read();
    if (result.done === true) {
      uses.set(this.#consumed, 'ended');
      // busboy ends a file at its limit without an error.
      if (Reflect.get(this.#source, 'truncated') === true) throw cutByParser();
      if (this.#isEmpty && this.#wasRead) {
        throw invalid('The stream was read to its end before; give one that nobody has read.');
      }
      this.onEnd?.();
      return null;
    }
    this.#isEmpty = false;
    const chunk = bytesOf(result.value);
    this.#bytes += chunk.length;
    if (this.#bytes > this.#bytesMax) {
      const message = `The stream has more than the ${this.#bytesMax} bytes of bytesMax.`;
      throw new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
    }
    return chunk;
  }

  /**
   * Ends a stream early. The rest of an upload is read and dropped instead: a request that is
   * destroyed takes its connection with it, and a part of a form that is destroyed stops the
   * parser, so that the client would get no answer.
   */
  cancel(): void {
    const source = this.#source;
    const isStream = source instanceof Readable;
    if (isStream && !isUpload(source)) {
      source.destroy();
      return;
    }
    // Each removal of such a listener stops the flow a tick later, so it precedes the resume.
    if (isStream && source.listeners('readable').includes(ignore)) source.off('readable', ignore);
    // Does not wait: a stalled stream returns late, or never.
    const returned = new Promise((resolve) => resolve(this.#iterator.return?.()));
    const drop = (): unknown => isStream && source.resume();
    returned.then(drop, drop);
  }

  /** Called at intervals: fails a read that took a whole interval. */
  failIfStalled(): void {
    if (this.#isSuspected) {
      const message =
        'The database closed while the stream of a value was stalled; write it again.';
      this.#reject?.(new ThemisError('THEMIS_CLOSED', message));
    }
    this.#isSuspected = this.#reject !== null;
  }

  async #read(): Promise<IteratorResult<unknown>> {
    this.#isSuspected = false;
    const { signal } = this;
    if (signal?.aborted) throw abortedStream(signal);
    const abort = (): void => this.#reject?.(abortedStream(signal));
    signal?.addEventListener('abort', abort);
    try {
      return await new Promise((resolve, reject) => {
        this.#reject = reject;
        Promise.resolve(this.#iterator.next()).then(resolve, reject);
      });
    } finally {
      this.#reject = null;
      signal?.removeEventListener('abort', abort);
    }
  }
}

function checkOptions(signal: unknown, bytesMax: unknown): void {
  if (signal !== undefined && !(signal instanceof AbortSignal)) {
    throw invalid('The signal of a stream is that of an AbortController.');
  }
  if (bytesMax !== undefined && !(Number.isSafeInteger(bytesMax) && Number(bytesMax) >= 0)) {
    throw invalid(`bytesMax is ${String(bytesMax)}; it must be a number of bytes from 0.`);
  }
}

function cutByParser(): ThemisError {
  const message = "The form's parser has cut the file at its limit; raise its limits.fileSize.";
  return new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
}

function takenStream(): ThemisError {
  return invalid('Another reader has taken the stream; give each reader a stream of its own.');
}

/**
 * Keeps the bytes of a flowing stream until the first read; its listeners then get each chunk that
 * is read. Throws THEMIS_CONFIG_INVALID if bytes have already flowed away.
 */
function stopFlow(source: Readable): void {
  // A pipe pauses its source while the destination is full.
  const isPiped = Reflect.get(source, '_readableState')?.pipes?.length > 0;
  if (source.readableEnded || !(source.readableFlowing || isPiped)) return;
  if (source.readableDidRead) {
    throw invalid(
      'The stream has already given bytes to a listener of data or a pipe; ' +
        'add those right before putStream, with no await in between.',
    );
  }
  // Unlike `pause`, this outlasts a `resume` of the other reader.
  source.on('readable', ignore);
}

function iteratorOf(source: unknown): ChunkIterator {
  if (typeof source === 'string' || isBytes(source)) {
    throw invalid('A stream is needed, not its bytes; write those with put.');
  }
  // Only `cancel` may destroy the stream.
  if (source instanceof Readable) return source.iterator({ destroyOnReturn: false });
  if (source instanceof NodeBlob) return chunksOf(source.stream().getReader());
  if (source instanceof ReadableStream) {
    if (source.locked) throw takenStream();
    return chunksOf(source.getReader());
  }
  if (isIterable<AsyncIterable<unknown>>(source, Symbol.asyncIterator)) {
    return source[Symbol.asyncIterator]();
  }
  if (isIterable<Iterable<unknown>>(source, Symbol.iterator)) return source[Symbol.iterator]();
  throw invalid(`A stream is needed, not ${source === null ? 'null' : typeof source}.`);
}

/** The stream's own iterator cancels only after the pending read, which may never end. */
function chunksOf(reader: ReadableStreamDefaultReader): AsyncIterator<unknown> {
  const ended = (): IteratorResult<unknown> => {
    reader.releaseLock();
    return { done: true, value: undefined };
  };
  return {
    next: () => reader.read().then((result) => (result.done ? ended() : result)),
    return: () => reader.cancel().then(ended),
  };
}

/** A request of node:http, or a file of a form that busboy parses. */
function isUpload(source: Readable): boolean {
  return 'httpVersion' in source || 'truncated' in source;
}

function isIterable<T>(source: unknown, method: symbol): source is T {
  return typeof source === 'object' && source !== null && method in source;
}

function bytesOf(chunk: unknown): Uint8Array {
  if (isBytes(chunk)) return chunk;
  if (typeof chunk === 'string') return utf8Bytes(chunk);
  throw invalid(`A stream gave a chunk of type ${typeof chunk}; give bytes or strings.`);
}
