/** Turns whatever a job throws into bounded strings. */
import { inspect, types } from 'node:util';
import type { FailedJob } from './types.ts';

export type ExecutionFailure = Pick<FailedJob<unknown>, 'error' | 'stack' | 'causes'>;

const errorCharactersMax = 2_000;
const causesMax = 8;

export function describeFailure(thrown: unknown): ExecutionFailure {
  try {
    const error = bounded(isError(thrown) ? String(thrown) : valueText(thrown));
    if (!isError(thrown)) return { error };
    return { error, stack: stackText(thrown), causes: causesIn(thrown).map(stackText) };
  } catch {
    // A getter or a proxy has thrown.
    return { error: 'The job has thrown a value that cannot be shown.' };
  }
}

/** Breadth first, through `cause` and the `errors` of an AggregateError. */
function causesIn(thrown: Error): unknown[] {
  const found = new Set<unknown>([thrown]);
  for (const one of found) {
    if (!isError(one) || found.size > causesMax) continue;
    const { cause, errors } = one as Partial<AggregateError>;
    if (cause !== undefined) found.add(cause);
    if (Array.isArray(errors)) for (const part of errors.slice(0, causesMax)) found.add(part);
  }
  return [...found].slice(1, 1 + causesMax);
}

/** The frames have their own bound, so that a long message does not displace them. */
function stackText(value: unknown): string {
  if (!isError(value)) return bounded(valueText(value));
  const { code, stack = '' } = value as NodeJS.ErrnoException;
  const title = typeof code === 'string' ? `${value} [${code}]` : String(value);
  const framesAt = String(stack).indexOf('\n    at ');
  return bounded(title) + (framesAt < 0 ? '' : bounded(String(stack).slice(framesAt)));
}

function isError(value: unknown): value is Error {
  return types.isNativeError(value) || value instanceof Error;
}

function valueText(value: unknown): string {
  return typeof value === 'string' ? value : inspect(value);
}

/** CBOR cannot store half a surrogate pair. */
function bounded(text: string): string {
  return Buffer.from(text.slice(0, errorCharactersMax)).toString();
}
