/**
 * Spans for the calls of one database, through the tracer provider that the application has
 * registered. Sublevels call their database, so they are included. No span has a key or a value.
 */
import { type Span, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { codeOf } from '../base/index.js';
import { packageVersion } from '../io/index.js';

const calls = [
  ...['get', 'getMany', 'getEntry', 'has', 'hasMany', 'put', 'putStream', 'del', 'batch', 'clear'],
  ...['transaction', 'update', 'saga', 'backup', 'repair', 'scrub', 'compactRange'],
];
/** The span of an iterator ends when it is closed. `keys` and `values` call `iterator`. */
const scan = 'iterator';

type TracedMethod = (this: unknown, ...args: unknown[]) => unknown;

export function traceCalls(db: { readonly status: string }, location: string): void {
  const tracer = trace.getTracer('themis-engine', packageVersion());
  for (const name of [...calls, scan]) {
    const method = Reflect.get(db, name) as TracedMethod;
    const attributes = {
      'db.system.name': 'themis',
      'db.namespace': location,
      'db.operation.name': name,
    };
    const options = { kind: SpanKind.CLIENT, attributes };
    const value: TracedMethod = (...args) => {
      // A chained batch calls `batch` again to write, and so does a call that waited for the open.
      const isRepeated = (name === 'batch' && args.length === 0) || db.status === 'opening';
      if (isRepeated) return method.apply(db, args);
      return tracer.startActiveSpan(`themis.${name}`, options, (span) => {
        try {
          const result = method.apply(db, args);
          return name === scan ? untilClosed(span, result as object) : untilSettled(span, result);
        } catch (error) {
          fail(span, error);
          throw error;
        }
      });
    };
    Object.defineProperty(db, name, { value, writable: true, configurable: true });
  }
}

async function untilSettled(span: Span, call: unknown): Promise<unknown> {
  try {
    const result = await call;
    span.end();
    return result;
  } catch (error) {
    fail(span, error);
    throw error;
  }
}

function untilClosed(span: Span, iterator: object): object {
  const close = Reflect.get(iterator, '_close') as TracedMethod;
  return Object.assign(iterator, { _close: () => untilSettled(span, close.call(iterator)) });
}

/** Messages of errors may name keys, so only the code is recorded. */
function fail(span: Span, error: unknown): void {
  span.setAttribute('error.type', codeOf(error) ?? '_OTHER');
  span.setStatus({ code: SpanStatusCode.ERROR });
  span.end();
}
