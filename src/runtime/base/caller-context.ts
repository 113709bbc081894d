/**
 * A function of the application runs in the async context of the call that passed it, because
 * programs keep their user, tenant or trace there. A chain of promises preserves that context. A
 * queue, a group, a timer or a listener that several calls share has the context of another call.
 * So code that hands such a function to shared work binds it first.
 */
import { AsyncResource } from 'node:async_hooks';

export type CallerContext = Pick<AsyncResource, 'runInAsyncScope'>;

/** One object and no promise. `AsyncResource.bind` and `AsyncLocalStorage.snapshot` cost more. */
export function callerContext(): CallerContext {
  return new AsyncResource('ThemisCall');
}

/** Binds a function to the current context. Any other value is left to its validation. */
export function inCallerContext<Work extends ((...args: never[]) => unknown) | undefined>(
  work: Work,
): Work {
  if (typeof work !== 'function') return work;
  const caller = callerContext();
  return ((...args: never[]) => caller.runInAsyncScope(() => work(...args))) as Work;
}
