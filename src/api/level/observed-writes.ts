/** Tells a saga that the function of a step writes through the database. */
import { RationedContext } from './rationed-context.js';

const observer = new RationedContext<() => void>();

/** Calls `onWrite` at the start of each write in the async context of `call`, until that settles. */
export async function observeWrites<T>(onWrite: () => void, call: () => Promise<T>): Promise<T> {
  observer.enter();
  try {
    return await observer.run(onWrite, call, undefined);
  } finally {
    observer.leave();
  }
}

export function noteObservedWrite(): void {
  observer.value?.();
}
