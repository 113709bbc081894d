/** Completes the errors of calls on their way to the caller: with a code, and with its stack. */
import { codeOf } from '../../runtime/base/index.ts';

/** Gives a code to the TypeErrors of abstract-level and of encodings; they keep their class. */
export function coded(error: unknown): unknown {
  if (!(error instanceof TypeError) || codeOf(error)?.startsWith('ERR_') === false) return error;
  return Object.assign(error, { code: 'THEMIS_CONFIG_INVALID', retryable: false });
}

export function wrongType(message: string): unknown {
  return coded(new TypeError(message));
}

/** As abstract-level raises them: plain errors with a code. */
export function levelError(code: `LEVEL_${string}`, message: string): Error {
  return Object.assign(new Error(message), { code });
}

export function notOpen(): Error {
  return levelError('LEVEL_DATABASE_NOT_OPEN', 'The database is not open; open it first.');
}

export function throwCoded(error: unknown): never {
  throwWithCaller(coded(error));
}

/** An asynchronous method reports a refusal by its promise. */
export function rejected(error: unknown): Promise<never> {
  return Promise.reject(error).catch(throwWithCaller);
}

/** The stack of each error from before it got a caller's frames. One error may fail many calls. */
const ownStacks = new WeakMap<object, string>();

/**
 * Appends the functions that await the call. An error from a thread, a socket or a queue lacks
 * them, while V8 finds them from the handler of a rejection. The application's errors pass as is.
 * So do refusals for overload: a stack trace costs more than the call that was shed. The refusal of
 * a commit is created in such a handler, so it has those functions already.
 */
export function throwWithCaller(error: unknown): never {
  const code = codeOf(error) ?? '';
  const isComplete = code === 'THEMIS_OVERLOADED' || code === 'THEMIS_COMMIT_REFUSED';
  if (isComplete || !/^(?:THEMIS|LEVEL)_/.test(code)) throw error;
  const failure = error as Error;
  const own = ownStacks.getOrInsertComputed(failure, () => String(failure.stack));
  const here = { stack: '' };
  Error.captureStackTrace(here);
  const frames = String(here.stack).match(/^ +at async .*/gm) ?? [];
  Reflect.set(failure, 'stack', [own, ...frames.filter((one) => !own.includes(one))].join('\n'));
  throw error;
}
