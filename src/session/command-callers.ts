/**
 * Other processes that use the store of a command. A command ends with its work, which would end
 * their calls: it serves them to their end first, and lets new ones wait for its own.
 */
import { ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import { holdProcess, nodeTimers, pause } from '../io/index.js';

const timers = nodeTimers();
const callers = new Set<object>();
let isCommand = false;
let isEnding = false;
let lastEnded: () => void = () => undefined;

/** Says that this process ends with its work. */
export function declareCommand(): void {
  isCommand = true;
}

/** A connection leaves a command alone that is young, or ends; otherwise it uses the store now. */
export function greetCaller(connection: object): { isCommand: boolean; ageMs: number } {
  const ageMs = isEnding ? 0 : Math.floor(process.uptime() * 1000);
  if (isCommand && ageMs >= limits.ownerCommandMs) callers.add(connection);
  return { isCommand, ageMs };
}

/** Resolves when a connection may use the store. Rejects while this command ends. */
export async function restCaller(connection: object, ms: number): Promise<null> {
  await pause(timers, ms);
  if (isEnding) throw new ThemisError('THEMIS_CLOSED', 'The command has done its work.');
  callers.add(connection);
  return null;
}

export function forgetCaller(connection: object): void {
  if (callers.delete(connection) && callers.size === 0) lastEnded();
}

/** Before a command closes its store: waits for its callers, for `ownerCommandMs` at most. */
export async function outlastCallers(): Promise<void> {
  isEnding = isCommand;
  if (callers.size === 0) return;
  const release = holdProcess();
  await new Promise<void>((resolve) => {
    const timer = timers.after(limits.ownerCommandMs, resolve);
    lastEnded = () => {
      timer.cancel();
      resolve();
    };
  });
  release();
}
