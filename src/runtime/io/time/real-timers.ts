/**
 * Node's real timers and clocks, under the names of the globals that test runners fake (jest,
 * vitest, sinon, node:test). With fake ones a store would wait for a clock that only the test
 * advances.
 *
 * The functions are captured when this module loads. If @sinonjs/fake-timers, which jest and vitest
 * use, was installed earlier, its clock holds the real ones as `_setTimeout` and so on. node:test
 * keeps them private, so `rebuilt` takes their place.
 */
import { Socket } from 'node:net';
import * as timers from 'node:timers';
import { scheduler } from 'node:timers/promises';

type TimerName = Extract<
  keyof typeof globalThis,
  | 'clearInterval'
  | 'clearTimeout'
  | 'queueMicrotask'
  | 'setImmediate'
  | 'setInterval'
  | 'setTimeout'
>;

/** The timers that node:test can mock, made from parts of Node.js that it cannot. */
const rebuilt: Partial<Record<TimerName, unknown>> = {
  clearInterval: (timer?: NodeJS.Timeout) => timer?.close(),
  clearTimeout: (timer?: NodeJS.Timeout) => timer?.close(),
  setImmediate: (task: () => void) => void scheduler.yield().then(task),
  setInterval: (task: () => void, ms: number) => startTimer(task, ms, true),
  setTimeout: (task: () => void, ms: number) => startTimer(task, ms, false),
};

type TimerArguments = [task: () => void, ms: number, args: [], repeats: boolean, hasRef: boolean];
let Timeout: (new (...args: TimerArguments) => NodeJS.Timeout) | undefined;

function startTimer(task: () => void, ms: number, repeats: boolean): NodeJS.Timeout {
  Timeout ??= timeoutClass();
  return new Timeout(task, ms, [], repeats, true).refresh();
}

/** Node.js does not export the class of its timers. A socket with a timeout holds an instance. */
function timeoutClass(): NonNullable<typeof Timeout> {
  const socket = new Socket().setTimeout(1);
  const members = Object.getOwnPropertySymbols(socket).map((key) => Reflect.get(socket, key));
  return members.find((member) => member?.refresh !== undefined).close().constructor;
}

function real<Name extends TimerName>(name: Name): (typeof globalThis)[Name] {
  // Jest's jsdom environment deletes setImmediate.
  const found = realOf(globalThis[name] ?? Reflect.get(timers, name), name);
  // The mocks of node:test are bound methods.
  return (found.name.startsWith('bound ') && (rebuilt[name] as typeof found)) || found;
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
