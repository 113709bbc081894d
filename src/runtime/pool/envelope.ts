/**
 * The form in which a message with bytes travels between threads.
 *
 * Deno 2.9 walks all properties of a message that it receives, and so each element of a typed
 * array: 0.2 s for a MiB, and a log's ring has 64. It does not look into a Map, so there the
 * message travels in one. Other runtimes send the message itself.
 */
import { isDeno } from '../io/index.ts';

export function enveloped(message: unknown): unknown {
  return isDeno ? new Map([[0, message]]) : message;
}

/** Returns the message that the other thread passed to `enveloped`. */
export function contentOf<T>(received: unknown): T {
  return (isDeno ? (received as Map<0, unknown>).get(0) : received) as T;
}

/**
 * Makes the entry of a pool's thread from the function that runs its tasks. The pool sends null
 * first, to await the thread's start.
 */
export function poolEntry<M>(
  run: (message: M) => Promise<unknown>,
): (received: unknown) => Promise<unknown> {
  return (received) =>
    received === null ? Promise.resolve(null) : run(contentOf(received)).then(enveloped);
}
