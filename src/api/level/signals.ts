/** The option `signal`: it ends the wait for any call, and stops a write that was not sent yet. */
import { Readable } from 'node:stream';
import { isRefused } from '../../protocols/transaction/index.ts';
import { harmless, invalid, ThemisError } from '../../runtime/base/index.ts';
import { excuse } from '../../runtime/slo/index.ts';
import type { BeforeSend } from '../../store/writes/index.ts';

export interface SignalOptions {
  /**
   * Rejects the call with THEMIS_ABORTED; a write that was already sent, and may take effect, with
   * THEMIS_OUTCOME_UNKNOWN.
   */
  readonly signal?: AbortSignal | undefined;
}

declare module 'abstract-level' {
  interface AbstractGetOptions<K, V> extends SignalOptions {}
  interface AbstractGetManyOptions<K, V> extends SignalOptions {}
  interface AbstractHasOptions<K> extends SignalOptions {}
  interface AbstractHasManyOptions<K> extends SignalOptions {}
  interface AbstractPutOptions<K, V> extends SignalOptions {}
  interface AbstractDelOptions<K> extends SignalOptions {}
  interface AbstractBatchOptions<K, V> extends SignalOptions {}
  interface AbstractClearOptions<K> extends SignalOptions {}
  interface AbstractChainedBatchWriteOptions extends SignalOptions {}
}

export type { BeforeSend };

export const noSignal: BeforeSend = () => undefined;

export function unlessNoSignal(sending: BeforeSend): BeforeSend | undefined {
  return sending === noSignal ? undefined : sending;
}

/** Sends a commit. After a refusal nothing is written, so the signal aborts the next attempt. */
export function sendCommit(sending: BeforeSend, commit: () => Promise<void>): Promise<void> {
  sending();
  const { refused } = sending;
  if (refused === undefined) return commit();
  return commit().catch((error: unknown) => {
    if (isRefused(error)) refused();
    throw error;
  });
}

/** Calls share one listener for each signal: Node.js warns of a leak above ten listeners. */
const waitingCalls = new WeakMap<AbortSignal, Set<() => void>>();

/** Throws THEMIS_ABORTED if the signal has fired, and THEMIS_CONFIG_INVALID if it is no signal. */
export function checkSignal(signal: unknown): void {
  if (signal === undefined || signal === null) return;
  if (!(signal instanceof AbortSignal)) throw notASignal();
  if (signal.aborted) throw aborted(signal);
}

/** abstract-level's iterators take any object with `aborted`. Throws THEMIS_CONFIG_INVALID. */
export function checkIteratorSignal(signal: AbortSignal | null | undefined): void {
  if ((signal ?? null) !== null && typeof signal?.aborted !== 'boolean') throw notASignal();
}

function notASignal(): ThemisError {
  return invalid('The option signal is no AbortSignal; give that of an AbortController.');
}

/** Starts the work unless the signal has fired, and stops waiting for it when it fires. */
export function abortable<T>(
  signal: AbortSignal | undefined,
  work: (sending: BeforeSend) => Promise<T>,
): Promise<T> {
  if (signal === undefined || signal === null) return work(noSignal);
  return new Promise((resolve, reject) => {
    checkSignal(signal);
    let isSent = false;
    const sending = (): void => {
      checkSignal(signal);
      isSent = true;
    };
    const refused = (): void => {
      isSent = false;
    };
    sending.refused = refused;
    const stop = onAbort(signal, () => reject(isSent ? abandoned(signal) : aborted(signal)));
    new Promise<T>((start) => start(work(sending))).then(resolve, reject).finally(stop);
  });
}

/** A stream of the chunks; it is destroyed with THEMIS_ABORTED when the signal fires. */
export function abortableStream(
  chunks: AsyncGenerator<Buffer, void, undefined>,
  signal: AbortSignal | undefined,
): Readable {
  if (signal === undefined || signal === null) return Readable.from(chunks, { objectMode: false });
  const stream = Readable.from(chunksUntilAborted(chunks, signal), { objectMode: false });
  const closed = new Promise((resolve) => stream.once('close', resolve));
  abortable(signal, () => closed).catch((error: Error) => stream.destroy(error));
  return stream;
}

/** Ends at an abort without waiting for the store: a stream is destroyed only after its source. */
async function* chunksUntilAborted(
  chunks: AsyncGenerator<Buffer, void, undefined>,
  signal: AbortSignal,
) {
  try {
    for (;;) {
      const { done, value } = await abortable(signal, () => chunks.next());
      if (done === true) return;
      yield value;
    }
  } finally {
    const ended = chunks.return().catch(harmless('the stream has its own outcome'));
    if (!signal.aborted) await ended;
  }
}

/** Calls the listener when the signal fires, until the returned function is called. */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  const listeners = waitingCalls.get(signal) ?? new Set();
  if (listeners.size === 0) {
    waitingCalls.set(signal, listeners);
    signal.addEventListener('abort', fired);
  }
  listeners.add(listener);
  return () => {
    if (listeners.delete(listener) && listeners.size === 0) {
      signal.removeEventListener('abort', fired);
    }
  };
}

function fired(this: AbortSignal): void {
  for (const listener of waitingCalls.get(this) ?? []) listener();
}

function aborted(signal: AbortSignal): ThemisError {
  const message = 'The call was aborted by its signal; `cause` has the reason.';
  return new ThemisError('THEMIS_ABORTED', message, signal.reason);
}

function abandoned(signal: AbortSignal): ThemisError {
  const message =
    'The signal fired after the write was sent; it may or may not take effect. Read it before ' +
    'you write it again.';
  const error = new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, signal.reason);
  excuse(error);
  return error;
}
