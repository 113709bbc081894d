/**
 * Spans for the calls of one database and its sublevels, through the tracer provider that the
 * application has registered. The level that the application calls makes the span, since that one
 * encodes and decodes. No span has a key or a value.
 */
import { type Span, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { AbstractLevel } from 'abstract-level';
import { codeOf } from '../../runtime/base/index.js';
import { packageVersion } from '../../runtime/io/index.js';

const reads = ['get', 'getMany', 'has', 'hasMany'];
const scans = ['iterator', 'keys', 'values'];
const calls = [
  ...[...reads, ...scans, 'getEntry', 'put', 'putStream', 'del', 'batch', 'clear'],
  ...[
    'transaction',
    'commit',
    'update',
    'increment',
    'saga',
    'backup',
    'repair',
    'scrub',
    'compactRange',
  ],
];
/** Methods that a call may delegate to, besides its namesake at another level; they get no span. */
const passedOnTo: Record<string, string> = {
  put: 'batch',
  del: 'batch',
  update: 'transaction',
  commit: 'transaction',
};

type TracedMethod = (...args: unknown[]) => unknown;

export function traceCalls(db: object, location: string): void {
  new CallTracer(location).trace(db);
}

class CallTracer {
  readonly #location: string;
  readonly #version = packageVersion();
  readonly #traced = new WeakSet<object>();
  /** The traced operation whose synchronous part is running. */
  #running: string | null = null;

  constructor(location: string) {
    this.#location = location;
  }

  trace(level: unknown): void {
    if (!(level instanceof AbstractLevel) || this.#traced.has(level)) return;
    this.#traced.add(level);
    for (const name of calls) {
      // A sublevel's transaction is one of the database, which makes the span.
      if (name === 'transaction' && 'db' in level) continue;
      wrap(level, name, (method, args) => this.#call(name, method, args));
    }
    wrap(level, '_sublevel', (method, args) => {
      const sublevel = method(...args);
      this.trace(sublevel);
      return sublevel;
    });
    // A sublevel that is older than the first open attaches itself after it.
    wrap(level, 'attachResource', (method, [resource]) => {
      this.trace(resource);
      return method(resource);
    });
    // A call that waits for the open is repeated then, and has its span already.
    for (const name of ['defer', 'deferAsync']) {
      wrap(level, name, (method, [repeat, options]) => {
        const operation = this.#running;
        return method(() => this.#within(operation, repeat as TracedMethod), options);
      });
    }
  }

  #call(name: string, method: TracedMethod, args: unknown[]): unknown {
    const isScan = scans.includes(name);
    const operation = isScan ? 'iterator' : name;
    if (this.#isPassedOn(operation) || isPartOfAnother(name, args)) return method(...args);
    const attributes = {
      'db.system.name': 'themis',
      'db.namespace': this.#location,
      'db.operation.name': operation,
    };
    const options = { kind: SpanKind.CLIENT, attributes };
    // A cached tracer would miss a provider that another copy of the API registers later.
    const tracer = trace.getTracer('themis-engine', this.#version);
    return tracer.startActiveSpan(`themis.${operation}`, options, (span) => {
      try {
        const result = this.#within(operation, () => method(...args));
        return isScan ? untilClosed(span, result as object) : untilSettled(span, result);
      } catch (error) {
        fail(span, error);
        throw error;
      }
    });
  }

  #isPassedOn(operation: string): boolean {
    const running = this.#running;
    // Calls within a transaction are those of its callback.
    if (running === null || running === 'transaction') return false;
    return operation === running || operation === passedOnTo[running];
  }

  #within(operation: string | null, work: () => unknown): unknown {
    const outer = this.#running;
    this.#running = operation;
    try {
      return work();
    } finally {
      this.#running = outer;
    }
  }
}

/** A read of a transaction, or the start of a chained batch, which calls `batch` again to write. */
function isPartOfAnother(name: string, args: unknown[]): boolean {
  if (name === 'batch') return args.length === 0;
  const options = scans.includes(name) ? args[0] : reads.includes(name) ? args[1] : undefined;
  return (options as { transaction?: unknown } | undefined)?.transaction !== undefined;
}

/** Leaves an object without that method as it is. */
function wrap(
  target: object,
  name: string,
  around: (method: TracedMethod, args: unknown[]) => unknown,
): void {
  const method = (Reflect.get(target, name) as TracedMethod | undefined)?.bind(target);
  if (method === undefined) return;
  const value: TracedMethod = (...args) => around(method, args);
  Object.defineProperty(target, name, { value, writable: true, configurable: true });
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

/** The span also ends with the first error, after which an iterator may never be closed. */
function untilClosed(span: Span, iterator: object): object {
  let open: Span | null = span;
  let isReadingAll = false;
  const failed = (error: unknown): never => {
    if (open !== null) fail(open, error);
    open = null;
    throw error;
  };
  const ended = (result: unknown): unknown => {
    open?.end();
    open = null;
    return result;
  };
  const watched = (method: TracedMethod, args: unknown[]) => {
    return (method(...args) as Promise<unknown>).catch(failed);
  };
  wrap(iterator, 'next', watched);
  wrap(iterator, 'nextv', watched);
  wrap(iterator, 'seek', (method, args) => {
    try {
      return method(...args);
    } catch (error) {
      return failed(error);
    }
  });
  // `all` closes the iterator before it rejects.
  wrap(iterator, 'all', (method, args) => {
    isReadingAll = true;
    return watched(method, args).then(ended);
  });
  wrap(iterator, '_close', (method, args) => {
    return isReadingAll ? method(...args) : watched(method, args).then(ended);
  });
  return iterator;
}

/** Messages of errors may name keys, so only the code is recorded. */
function fail(span: Span, error: unknown): void {
  span.setAttribute('error.type', codeOf(error) ?? '_OTHER');
  span.setStatus({ code: SpanStatusCode.ERROR });
  span.end();
}
