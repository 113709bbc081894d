/** Counts the calls that Themis adds to those of abstract-level. */

import { Deferred } from '../../runtime/base/index.ts';
import { kinds } from '../../runtime/slo/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';

export function timedRead<T>({ calls }: PublicStore, read: () => Promise<T>) {
  return calls.end(kinds.read, calls.begin(kinds.read), read());
}

/** Counts a streamed read and its failure. It is not timed, because its reader sets the pace. */
export async function* streamedRead(
  { calls }: PublicStore,
  chunks: AsyncGenerator<Buffer, void, undefined>,
): AsyncGenerator<Buffer, void, undefined> {
  const { promise: failure, reject: fail } = new Deferred<never>();
  calls.count(kinds.read, failure).catch(() => undefined); // The reader gets the error.
  try {
    yield* chunks;
  } catch (error) {
    fail(error);
    throw error;
  }
}
