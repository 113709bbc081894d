/**
 * Other processes that use the store of a CLI command. A command exits when its work is done, which
 * would cut off their calls: it first serves its callers until they finish, and makes new callers
 * wait for its exit.
 */
import { ThemisError, Waiters } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { keepProcessAlive, nodeTimers, pause, within } from '../../../runtime/io/index.ts';

const timers = nodeTimers();
const callers = new Set<object>();
const onNoCaller = new Waiters();
let isCommand = false;
let isEnding = false;

/** Declares that this process exits when its work is done. */
export function declareCommand(): void {
  isCommand = true;
}

/** Counts a connection as a caller. While this command is young or ending, the caller must wait. */
export function greetCaller(connection: object): { isCommand: boolean; ageMs: number } {
  const ageMs = isEnding ? 0 : Math.floor(process.uptime() * 1000);
  if (isCommand && ageMs >= limits.ownerCommandMs) callers.add(connection);
  return { isCommand, ageMs };
}

/** Counts a connection as a caller after `ms`. Rejects if this command is ending by then. */
export async function restCaller(connection: object, ms: number): Promise<null> {
  await pause(timers, ms);
  if (isEnding) throw new ThemisError('THEMIS_CLOSED', 'The command has done its work.');
  callers.add(connection);
  return null;
}

export function removeCaller(connection: object): void {
  if (callers.delete(connection) && callers.size === 0) onNoCaller.wake();
}

/** Before a command closes its store: waits for its callers, for `ownerCommandMs` at most. */
export async function outlastCallers(): Promise<void> {
  isEnding = isCommand;
  if (callers.size === 0) return;
  const release = keepProcessAlive();
  await within(timers, limits.ownerCommandMs, onNoCaller.wait());
  release();
}
