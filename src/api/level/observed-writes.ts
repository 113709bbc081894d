/** Tells a saga that the function of a step writes through the database. */
import { AsyncLocalStorage } from 'node:async_hooks';

const observer = new AsyncLocalStorage<() => void>();

/** Calls `onWrite` at the start of each write in the async context of `call`. */
export async function observeWrites<T>(onWrite: () => void, call: () => Promise<T>): Promise<T> {
  return observer.run(onWrite, call);
}

export function noteObservedWrite(): void {
  observer.getStore()?.();
}
