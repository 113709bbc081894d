/**
 * Spans for the calls of one database and its sublevels, through the tracer provider that the
 * application has registered. The level that the application calls makes the span, since that one
 * encodes and decodes. No span has a key or a value.
 */
import { createRequire } from 'node:module';
import type * as OpenTelemetry from '@opentelemetry/api';
import { codeOf } from '../../runtime/base/index.ts';
import { packageVersion } from '../../runtime/io/index.ts';
import { onOutcome, type ScanIterator } from './iterator.ts';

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
  update: 'transaction',
  commit: 'transaction',
};

type TracedMethod = (...args: unknown[]) => unknown;

type Span = OpenTelemetry.Span;

/** Loaded on demand, so that a database without tracing pays nothing for it. */
let api: typeof OpenTelemetry;

export function traceCalls(db: { readonly location: string }): void {
  api ??= createRequire(import.meta.url)('@opentelemetry/api');
  new CallTracer(db).trace(db);
}

class CallTracer {
  readonly #db: { readonly location: string };
  readonly #version = packageVersion();
  /** The traced operation whose synchronous part is running. */
  #running: string | null = null;

  constructor(db: { readonly location: string }) {
    this.#db = db;
  }

  trace(level: object): void {
    for (const name of calls) {
      // A sublevel's transaction is one of the database, which makes the span.
      if (name === 'transaction' && 'db' in level) continue;
      wrap(level, name, (method, args) => this.#call(name, method, args));
    }
    wrap(level, '_sublevel', (method, args) => {
      const sublevel = method(...args) as object;
      this.trace(sublevel);
      return sublevel;
    });
    // A call that waits for the open passes itself on then, and has its span already.
    wrap(level, 'deferAsync', (method, [repeat, options]) => {
      const operation = this.#running;
      return method(() => this.#within(operation, repeat as TracedMethod), options);
    });
  }

  #call(name: string, method: TracedMethod, args: unknown[]): unknown {
    const isScan = scans.includes(name);
    const operation = isScan ? 'iterator' : name;
    if (name === 'batch' && args.length === 0) return this.#chained(method() as object);
    if (this.#isPassedOn(operation) || isOfTransaction(name, args)) return method(...args);
    const attributes = {
      'db.system.name': 'themis',
      'db.namespace': this.#db.location,
      'db.operation.name': operation,
    };
    const options = { kind: api.SpanKind.CLIENT, attributes };
    // A cached tracer would miss a provider that another copy of the API registers later.
    const tracer = api.trace.getTracer('themis-engine', this.#version);
    return tracer.startActiveSpan(`themis.${operation}`, options, (span) => {
      try {
        const result = this.#within(operation, () => method(...args));
        return isScan ? untilClosed(span, result as ScanIterator) : untilSettled(span, result);
      } catch (error) {
        fail(span, error);
        throw error;
      }
    });
  }

  #chained(batch: object): object {
    wrap(batch, 'write', (write, args) => this.#call('batch', write, [args[0]]));
    return batch;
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

/** The reads of `tx` are part of the transaction's span. */
function isOfTransaction(name: string, args: unknown[]): boolean {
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
function untilClosed(span: Span, iterator: ScanIterator): ScanIterator {
  const end = (error?: unknown): void => {
    iterator[onOutcome] = undefined;
    if (error === undefined) span.end();
    else fail(span, error);
  };
  iterator[onOutcome] = end;
  return iterator;
}

/** Messages of errors may name keys, so only the code is recorded. */
function fail(span: Span, error: unknown): void {
  span.setAttribute('error.type', codeOf(error) ?? '_OTHER');
  span.setStatus({ code: api.SpanStatusCode.ERROR });
  span.end();
}
