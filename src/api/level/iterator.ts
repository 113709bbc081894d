/**
 * Level's iterator: one read at a time, a close that waits for it, and `for await`. A CursorReader
 * supplies its items, without a promise while they are in memory.
 */

import { createRequire } from 'node:module';
import { harmless } from '../../runtime/base/index.ts';
import type { LevelEncodings } from './built-in-encodings.ts';
import { codecOf } from './codec.ts';
import { levelError, notOpen, rejected, throwWithCaller, wrongType } from './coded-errors.ts';
import { CursorReader, iteratorAborted, noPause } from './cursor-reader.ts';
import { type AnyLevel, closeAfter, optionsOf } from './levels.ts';
import type { Scan } from './scan.ts';
import { storeCallsOf } from './store-calls.ts';

/** Key of a function that an iterator calls with each error of a read, and without at its end. */
export const onOutcome = Symbol('onOutcome');
const nextNow = Symbol('nextNow');

const resolved = Promise.resolve();

/**
 * Invariants: the level holds the iterator until its cursor is closed, so that the close of the
 * level ends it; the cursor closes after the last read.
 */
export class ScanIterator {
  readonly db: AnyLevel;
  [onOutcome]: ((error?: unknown) => void) | undefined;
  readonly #scan: Scan;
  /** Null while the level opens, and after the close. */
  #reader: CursorReader | null = null;
  /** Of a `seek` while the level opens. */
  #target: Uint8Array | null = null;
  #count = 0;
  #isBusy = false;
  /** Set by a `close` that waits for a read. */
  #onIdle: (() => void) | null = null;
  #closed: Promise<void> | null = null;

  constructor(level: AnyLevel, scan: Scan) {
    this.db = level;
    this.#scan = scan;
    const { status } = level;
    if (status === 'open') this.#open();
    else if (status === 'opening')
      level.defer(this.#openInTurn.bind(this), { signal: scan.signal });
    else throw notOpen();
    level.attachResource(this);
  }

  /** The items that were returned. */
  get count(): number {
    return this.#count;
  }

  get limit(): number {
    return this.#scan.limit;
  }

  next(): Promise<unknown> {
    return this.#read(async (reader) => this.#counted(await reader.next()));
  }

  nextv(size: number): Promise<unknown[]> {
    // Level's test suite prescribes the message.
    if (!Number.isInteger(size))
      return rejected(wrongType("The first argument 'size' must be an integer"));
    return this.#read(async (reader) => this.#countedAll(await reader.page(Math.max(size, 1))));
  }

  /** Closes the iterator, also after an error of the read. */
  all(): Promise<unknown[]> {
    try {
      this.#begin();
    } catch (error) {
      return Promise.reject(error).catch(this.#failed.bind(this));
    }
    try {
      const reader = this.#reader;
      const pause = reader?.fillWithAll();
      if (reader && pause) return this.#allNow(reader, pause);
    } catch (error) {
      return this.#allLater(Promise.reject(error));
    }
    return this.#allLater(this.#reader?.all() ?? this.#opened().then((reader) => reader.all()));
  }

  seek(target: unknown, options?: LevelEncodings): void {
    // As in Level, a closed iterator ignores it.
    if (this.#closed !== null) return;
    try {
      if (this.#isBusy) throw busy();
      const { keyEncoding } = optionsOf(options);
      const { codec, targetOf } = this.#scan;
      const stored = (keyEncoding ? codecOf(this.db, { keyEncoding }) : codec).bound(target);
      if (this.#reader === null) this.#target = targetOf(stored);
      else this.#reader.seek(targetOf(stored));
    } catch (error) {
      this.#failed(error);
    }
  }

  close(): Promise<void> {
    if (this.#closed !== null) return this.#closed.catch(harmless('the first call gets it'));
    if (this.#isBusy) {
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#onIdle = resolve;
      this.#closed = promise.then(() => this.#release());
    } else this.#closed = this.#release();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<unknown> {
    return new Loop(this);
  }

  /** Like `next`, but returns `later` in place of a promise. */
  [nextNow](): unknown {
    if (this.#reader === null || this.#isBusy || this.#closed !== null) return later;
    try {
      this.#begin();
      try {
        return this.#reader.fillForNext() ? this.#counted(this.#reader.take()) : later;
      } finally {
        this.#end();
      }
    } catch (error) {
      this.#failed(error);
    }
  }

  #open(): CursorReader {
    this.#reader = new CursorReader(this.db, this.#scan, storeCallsOf(this.db));
    if (this.#target !== null) this.#reader.seek(this.#target);
    return this.#reader;
  }

  /** The cursor opens in its place among the calls that wait for the level. */
  #openInTurn(): void {
    try {
      if (this.db.status === 'open' && (this.#reader ?? this.#closed) === null) this.#open();
    } catch (error) {
      harmless('a read tries again, and gets the error')(error);
    }
  }

  async #opened(): Promise<CursorReader> {
    const { db } = this;
    if (this.#reader !== null) return this.#reader;
    if (db.status === 'open') return this.#open();
    if (db.status !== 'opening') throw closed();
    return db.deferAsync(() => this.#opened(), { signal: this.#scan.signal });
  }

  async #read<T>(read: (reader: CursorReader) => Promise<T>): Promise<T> {
    try {
      this.#begin();
      try {
        return await read(this.#reader ?? (await this.#opened()));
      } finally {
        this.#end();
      }
    } catch (error) {
      this.#failed(error);
    }
  }

  /** A cursor that stayed open during the pause would need a snapshot at the next commit. */
  #allNow(reader: CursorReader, pause: Promise<void>): Promise<unknown[]> {
    const items = reader.takeAll();
    void reader.close();
    this.db.detachResource(this);
    if (pause !== noPause) delayClose(this.db, pause);
    return pause.then(() => {
      this.#closed ??= resolved;
      this.#end();
      this[onOutcome]?.();
      return this.#countedAll(items);
    });
  }

  async #allLater(items: Promise<unknown[]>): Promise<unknown[]> {
    try {
      return this.#countedAll(await items);
    } catch (error) {
      this.#failed(error);
    } finally {
      this.#end();
      await this.close();
    }
  }

  #begin(): void {
    const { signal, snapshot } = this.#scan;
    if (this.#closed !== null) throw closed();
    // The close of the database does not reach an iterator that has read everything at once.
    if (this.#isBusy) throw this.db.status === 'closing' ? closed() : busy();
    if (signal?.aborted === true) throw iteratorAborted(signal);
    snapshot?.ref();
    this.#isBusy = true;
  }

  #end(): void {
    this.#isBusy = false;
    this.#onIdle?.();
    this.#scan.snapshot?.unref();
  }

  #counted(item: unknown): unknown {
    if (item !== undefined) this.#count++;
    return item;
  }

  #countedAll(items: unknown[]): unknown[] {
    this.#count += items.length;
    return items;
  }

  #failed(error: unknown): never {
    this[onOutcome]?.(error);
    throwWithCaller(error);
  }

  #release(): Promise<void> {
    const closing = this.#reader?.close() ?? null;
    if (closing !== null) return closing.then(() => this.#detach(), this.#failed.bind(this));
    this.#detach();
    return resolved;
  }

  /** The level's Set may keep the iterator for long (short-lived.ts), so it drops its cursor. */
  #detach(): void {
    this.#reader = null;
    this.db.detachResource(this);
    this[onOutcome]?.();
  }
}

// Makes it an instance of AbstractIterator, and of the subclass that Level's test suite demands of
// a database that is opening. It inherits no behaviour.
const { DeferredIterator } = createRequire(import.meta.url)('abstract-level/lib/deferred-iterator');
Object.setPrototypeOf(ScanIterator.prototype, DeferredIterator.prototype);

function closed(): Error {
  return levelError('LEVEL_ITERATOR_NOT_OPEN', 'The iterator is closed; create another.');
}

function busy(): Error {
  return levelError('LEVEL_ITERATOR_BUSY', 'The iterator is reading; await each read.');
}

/** The latest pause that the close of each level waits for. */
const awaitedPauses = new WeakMap<AnyLevel, Promise<void>>();

/**
 * Attaches one resource for all scans of a pause. The iterators must not stay attached themselves:
 * the discarded tables of a Set keep their entries until a full collection, so V8 would move every
 * iterator to the old generation.
 */
function delayClose(level: AnyLevel, pause: Promise<void>): void {
  if (awaitedPauses.get(level) === pause) return;
  awaitedPauses.set(level, pause);
  closeAfter(level, pause);
}

const later = Symbol('later');

type LoopStep = IteratorResult<unknown, unknown>;

/**
 * `for await`, with the behaviour of an async generator but not its promises. It closes the
 * iterator at its end, also if that comes before its first step.
 */
class Loop implements AsyncIterableIterator<unknown> {
  readonly #iterator: ScanIterator;
  /** The last step, until it has settled; later steps must not overtake it. */
  #pending: Promise<LoopStep> | null = null;
  #isOver = false;

  constructor(iterator: ScanIterator) {
    this.#iterator = iterator;
  }

  next(): Promise<LoopStep> {
    if (this.#pending !== null || this.#isOver) return this.#queue(this.#read, undefined);
    let value: unknown;
    try {
      value = this.#iterator[nextNow]();
    } catch (error) {
      return this.throw(error);
    }
    if (value === later) return this.#queue(this.#read, undefined);
    return value === undefined ? this.#return(undefined) : Promise.resolve({ value, done: false });
  }

  return(value?: unknown): Promise<LoopStep> {
    return this.#pending === null ? this.#return(value) : this.#queue(this.#return, value);
  }

  throw(error: unknown): Promise<LoopStep> {
    return this.return().then(() => Promise.reject(error));
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #read(): Promise<LoopStep> {
    try {
      const value = this.#isOver ? undefined : await this.#iterator.next();
      if (value !== undefined) return { value, done: false };
    } catch (error) {
      await this.#return(undefined);
      throw error;
    }
    return this.#return(undefined);
  }

  #return(value: unknown): Promise<LoopStep> {
    this.#isOver = true;
    return this.#iterator.close().then(() => ({ value, done: true }));
  }

  #queue(step: (value: unknown) => Promise<LoopStep>, value: unknown): Promise<LoopStep> {
    const run = () => step.call(this, value);
    const pending = (this.#pending?.then(run, run) ?? run()).finally(() => {
      if (this.#pending === pending) this.#pending = null;
    });
    this.#pending = pending;
    return pending;
  }
}
