/** Converts the error of a step's function to its stored form, and back. */
import { messageOf } from '../../runtime/base/index.ts';
import type { ThrownError } from './saga-record.ts';

/** Two failures, escaped as JSON, must fit into a record's space for bookkeeping. */
const errorCharactersMax = 1_000;
const nameCharactersMax = 100;

/** `error` is any thrown value: SDKs also reject with plain objects, and gRPC codes are numbers. */
export function storedFailure(
  where: string,
  error: unknown,
): { readonly error: string; readonly thrown: ThrownError } {
  const { name, code, message } = fieldsOf(error);
  const text = typeof message === 'string' ? message : textOf(error);
  const prefix = `${where}: `;
  return {
    error: (prefix + text).slice(0, errorCharactersMax),
    thrown: {
      messageAt: prefix.length,
      name: typeof name === 'string' ? name.slice(0, nameCharactersMax) : 'Error',
      ...(typeof code === 'string' && { code: code.slice(0, nameCharactersMax) }),
      ...(typeof code === 'number' && Number.isFinite(code) && { code }),
    },
  };
}

/** Replaces the application's original error, with that error's name and code. */
export class RestoredError extends Error {
  constructor(error: string, { messageAt = 0, ...thrown }: ThrownError) {
    super(error.slice(messageAt));
    Object.assign(this, thrown);
  }
}

/** Returns no fields if a getter throws. */
function fieldsOf(error: unknown): Record<string, unknown> {
  try {
    const { name, code, message } = Object(error);
    return { name, code, message };
  } catch {
    return {};
  }
}

/** An object without a prototype cannot be converted to a string. */
function textOf(error: unknown): string {
  return typeof error === 'object' && error !== null
    ? 'an object without a message'
    : messageOf(error);
}
