/** The responses of a call, in order. The connection is paused until the caller reads them. */
import { Waiters } from '../../../runtime/base/index.js';
import type { ClientCall } from './client-call.js';

/**
 * Begin the loop in the tick that made the call. It throws the call's error. Leaving the loop
 * cancels the call, and so does the signal.
 */
export async function* answersOf(
  call: ClientCall,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  const waiting: Uint8Array[] = [];
  const changes = new Waiters();
  /** Undefined while the call is open, and null once it has succeeded. */
  let failure: Error | null | undefined;
  call.listener = {
    received: (answer) => {
      waiting.push(answer);
      call.pause();
      changes.wake();
    },
    drained: () => undefined,
    ended: (error) => {
      failure = error;
      changes.wake();
    },
  };
  const cancel = (): void => call.cancel();
  signal?.addEventListener('abort', cancel);
  if (signal?.aborted) cancel();
  try {
    for (;;) {
      const answer = waiting.shift();
      if (answer !== undefined) yield answer;
      else if (failure === null) return;
      else if (failure !== undefined) throw failure;
      else {
        const changed = changes.wait();
        call.resume();
        await changed;
      }
    }
  } finally {
    signal?.removeEventListener('abort', cancel);
    cancel();
  }
}
