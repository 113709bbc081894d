/**
 * Node's real timers and clocks, under the names of the globals that test runners fake (jest,
 * vitest, sinon, node:test). With fake ones a store would wait for a clock that only the test
 * advances.
 *
 * The functions are captured when this module loads. If @sinonjs/fake-timers, which jest and vitest
 * use, was installed earlier, its clock holds the real ones as `_setTimeout` and so on.
 */
import * as timers from 'node:timers';

type TimerName = Extract<
  keyof typeof globalThis,
  | 'clearInterval'
  | 'clearTimeout'
  | 'queueMicrotask'
  | 'setImmediate'
  | 'setInterval'
  | 'setTimeout'
>;

function real<Name extends TimerName>(name: Name): (typeof globalThis)[Name] {
  // Jest's jsdom environment deletes setImmediate.
  return realOf(globalThis[name] ?? Reflect.get(timers, name), name);
}

function realOf<Timer extends object>(present: Timer, name: string): Timer {
  const clock: unknown = Reflect.get(present, 'clock');
  if (typeof clock !== 'object' || clock === null) return present;
  return Reflect.get(clock, `_${name}`) ?? present;
}

export const clearInterval = real('clearInterval');
export const clearTimeout = real('clearTimeout');
export const queueMicrotask = real('queueMicrotask');
export const setImmediate = real('setImmediate');
export const setInterval = real('setInterval');
export const setTimeout = real('setTimeout');
export const { hrtime } = process;
const nextTick = realOf(process.nextTick, 'nextTick');
const settled = Promise.resolve();

/**
 * Runs the task once the microtask queue is empty: after every promise chain of this tick, however
 * long.
 */
export function atEndOfTick(task: () => void): void {
  // Called outside a microtask, nextTick would run before the microtasks.
  // Node's queueMicrotask would also create an AsyncResource.
  void settled.then(() => nextTick(task));
}
