/**
 * abstract-level's iterators over a cursor of the store.
 *
 * An iterator begins *lean*: `all` and `for await` take entries from memory and close the cursor
 * without abstract-level, whose promises cost more than a short scan. One rule ends that stage:
 * anything that cannot be done within the call upgrades the iterator to abstract-level's methods.
 * They continue on the same cursor and the same prefetched entries.
 */

import { AbstractIterator, AbstractKeyIterator, AbstractValueIterator } from 'abstract-level';
import { builtInOf } from './built-in-encodings.js';
import { throwCoded, throwWithCaller } from './coded-errors.js';
import {
  type CountingIterator,
  CursorReader,
  type CursorScan,
  type ScanName,
} from './cursor-reader.js';
import { keyDecoderIn, valueDecoderIn } from './entry-form.js';
import type { AnyLevel } from './levels.js';

export type { ScanName };

/** Key of the function that completes the errors of an iterator's reads. */
export const onFailure = Symbol('onFailure');

export interface IteratorScan extends CursorScan {
  /** False if a subclass or tracing may replace methods of the iterator. */
  readonly isDirect: boolean;
}

interface GeneralIterator extends CountingIterator {
  next(...args: unknown[]): Promise<unknown>;
  nextv(size: number, options?: object): Promise<unknown[]>;
  all(options?: object): Promise<unknown[]>;
  seek(target: unknown, options?: object): void;
  close(): Promise<void>;
  [Symbol.asyncIterator](): AsyncIterableIterator<unknown>;
}

type LoopStep = IteratorResult<unknown, void>;
type LoopGenerator = AsyncGenerator<unknown, void>;

/** The methods that all three classes of abstract-level inherit. */
const general: GeneralIterator = Reflect.get(AbstractIterator as object, 'prototype');
const resolved = Promise.resolve();

type ScanStage =
  /** abstract-level takes the iterator for open and idle, which it is only in the first of these. */
  | { readonly kind: 'lean' | 'closed' }
  /** `all` has its items and has closed the cursor. It resolves after the pause. */
  | { readonly kind: 'answering'; readonly pause: Promise<void> }
  /** After an upgrade from `answering`, abstract-level's `all` waits for the pause too. */
  | { readonly kind: 'general'; readonly pause?: Promise<void>; all?: Promise<unknown> };

const stages = {
  lean: { kind: 'lean' },
  closed: { kind: 'closed' },
  general: { kind: 'general' },
} as const satisfies Record<string, ScanStage>;

/** A custom decoder must run only once for an entry, and a signal may fire during a pause. */
function beginsLean({ isDirect, options, cursor }: IteratorScan): boolean {
  const { signal, snapshot, transaction, expiries, limit } = options;
  if (!isDirect || cursor.immediate === undefined || limit === 0 || expiries === true) return false;
  if ((signal ?? snapshot ?? transaction) !== undefined) return false;
  return (builtInOf(keyDecoderIn(options)) && builtInOf(valueDecoderIn(options))) !== undefined;
}

/** The state of an iterator. The three classes share it, so that V8 sees one shape. */
class StagedScan {
  readonly reader: CursorReader;
  readonly iterator: GeneralIterator;
  #stage: ScanStage;

  constructor(iterator: GeneralIterator, scan: IteratorScan) {
    this.iterator = iterator;
    this.reader = new CursorReader(iterator, scan);
    this.#stage = beginsLean(scan) ? stages.lean : stages.general;
  }

  get isLean(): boolean {
    return this.#stage === stages.lean;
  }

  get isClosed(): boolean {
    return this.#stage === stages.closed;
  }

  /** Precedes each call of abstract-level, and brings its state up to date. */
  upgrade(): void {
    const stage = this.#stage;
    if (stage.kind === 'general') return;
    if (stage.kind === 'answering') {
      const waiting: ScanStage = { kind: 'general', pause: stage.pause };
      this.#stage = waiting;
      waiting.all = general.all.call(this.iterator);
      return;
    }
    this.#stage = stages.general;
    if (stage.kind === 'closed') void general.close.call(this.iterator);
  }

  /** Null if the iterator must be upgraded. */
  leanAll(): Promise<unknown[]> | null {
    const { reader } = this;
    const reads = this.isLean ? reader.immediate : undefined;
    const items = reads && reader.takeAll(reads);
    if (!reads || !items) return null;
    const pause = reads.pause() ?? resolved;
    // A cursor that stayed open during the pause would need a snapshot at the next commit.
    reader.closeNow();
    if (pause !== resolved) delayClose(this.iterator.db, pause);
    this.#detach({ kind: 'answering', pause });
    return pause.then(() => this.#answer(items)) as Promise<unknown[]>;
  }

  /** The items for abstract-level's `all`. */
  generalAll(): Promise<unknown[]> {
    const stage = this.#stage;
    return 'pause' in stage ? stage.pause.then(() => []) : this.reader.all();
  }

  /** False if the iterator must be upgraded. */
  leanClose(): boolean {
    if (!this.isLean || this.reader.immediate === undefined) return false;
    this.reader.closeNow();
    this.#detach(stages.closed);
    return true;
  }

  #answer(items: unknown[]): unknown[] | Promise<unknown[]> {
    const stage = this.#stage;
    this.reader.taken += items.length;
    if (stage.kind === 'general' && stage.all !== undefined) return stage.all.then(() => items);
    this.#stage = stages.closed;
    return items;
  }

  #detach(stage: ScanStage): void {
    this.#stage = stage;
    this.iterator.db.detachResource(this.iterator as never);
  }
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
  const resource = { close: () => pause, [Symbol.asyncDispose]: () => pause };
  level.attachResource(resource);
  void pause.then(() => level.detachResource(resource));
}

const staged = Symbol('staged');

type ScanClass<Argument> = new (db: AnyLevel, argument: Argument) => GeneralIterator;

/** No private fields: each class would have its own, and their shared code would be slow. */
function overCursor(Base: unknown): ScanClass<IteratorScan> {
  return class ThemisIterator extends (Base as ScanClass<object>) {
    declare readonly [staged]: StagedScan;
    declare [onFailure]: (error: unknown) => never | Promise<never>;

    constructor(db: AnyLevel, scan: IteratorScan) {
      super(db, scan.options);
      this[staged] = new StagedScan(this, scan);
      this[onFailure] = throwWithCaller;
    }

    override get count(): number {
      return super.count + this[staged].reader.taken;
    }

    override next(...args: unknown[]): Promise<unknown> {
      this[staged].upgrade();
      return super.next(...args).catch(this[onFailure]);
    }

    override nextv(size: number, options?: object): Promise<unknown[]> {
      this[staged].upgrade();
      return super
        .nextv(size, options)
        .catch(Number.isInteger(size) ? this[onFailure] : throwCoded);
    }

    override all(options?: object): Promise<unknown[]> {
      const items = this[staged].leanAll();
      if (items !== null) return items;
      this[staged].upgrade();
      return super.all(options).catch(this[onFailure]);
    }

    override seek(target: unknown, options?: object): void {
      this[staged].upgrade();
      super.seek(target, options);
    }

    override close(): Promise<void> {
      if (this[staged].isClosed) return resolved;
      this[staged].upgrade();
      return super.close();
    }

    override [Symbol.asyncIterator](): AsyncIterableIterator<unknown> {
      return new ReadyItems(this[staged]);
    }

    _next(): Promise<unknown> {
      return this[staged].reader.next();
    }

    _nextv(size: number): Promise<unknown[]> {
      return this[staged].reader.nextv(size);
    }

    _all(): Promise<unknown[]> {
      return this[staged].generalAll();
    }

    _seek(target: Uint8Array): void {
      this[staged].reader.seek(target);
    }

    _close(): Promise<void> {
      return this[staged].reader.close();
    }
  };
}

const classes = {
  iterator: overCursor(AbstractIterator),
  keys: overCursor(AbstractKeyIterator),
  values: overCursor(AbstractValueIterator),
};

export function cursorIterator(level: object, scan: IteratorScan): object {
  return new classes[scan.name](level as AnyLevel, scan);
}

/**
 * The generator that `prototype` makes for an iterator. abstract-level closes the iterator in a
 * `finally`, which never runs if the generator is ended before its first `next`.
 */
export function closingLoop(
  iterator: Pick<GeneralIterator, 'close'>,
  prototype: AsyncIterable<unknown>,
): LoopGenerator {
  const generator = prototype[Symbol.asyncIterator].call(iterator) as LoopGenerator;
  const { return: leave, throw: fail } = generator;
  const close = () => iterator.close();
  return Object.assign(generator, {
    return: (value: undefined) => leave.call(generator, value).finally(close),
    throw: (error: unknown) => fail.call(generator, error).finally(close),
  });
}

/** Speeds up `for await`: an item that is in memory is returned without a step of the generator. */
class ReadyItems implements AsyncIterableIterator<unknown> {
  readonly #scan: StagedScan;
  /** abstract-level's, from its first step on. */
  #generator: LoopGenerator | null = null;
  /** Steps of the generator that have not settled; later items must not overtake them. */
  #steps = 0;
  #loop: 'new' | 'running' | 'ended' = 'new';

  constructor(scan: StagedScan) {
    this.#scan = scan;
  }

  next(): Promise<LoopStep> {
    const scan = this.#scan;
    if (this.#loop === 'ended') return Promise.resolve({ value: undefined, done: true });
    const isRunning = this.#loop === 'running' && this.#steps === 0;
    const value = scan.isLean
      ? scan.reader.takeOrRead()
      : isRunning
        ? scan.reader.take()
        : undefined;
    if (value === undefined) {
      const isOver = scan.isLean && scan.reader.isAtEnd && this.#endsLean();
      return isOver ? this.next() : this.#step((generator) => generator.next());
    }
    this.#loop = 'running';
    return Promise.resolve({ value, done: false });
  }

  return(value?: undefined): Promise<LoopStep> {
    if (value === undefined && this.#loop === 'running' && this.#endsLean()) return this.next();
    return this.#leave((generator) => generator.return(value));
  }

  throw(error: unknown): Promise<LoopStep> {
    return this.#leave((generator) => generator.throw(error));
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #endsLean(): boolean {
    if (this.#scan.leanClose()) this.#loop = 'ended';
    return this.#loop === 'ended';
  }

  #leave(end: (generator: LoopGenerator) => Promise<LoopStep>): Promise<LoopStep> {
    this.#loop = 'ended';
    return this.#step(end);
  }

  async #step(step: (generator: LoopGenerator) => Promise<LoopStep>): Promise<LoopStep> {
    this.#generator ??= closingLoop(this.#scan.iterator, general);
    this.#steps++;
    try {
      const result = await step(this.#generator);
      if (this.#loop !== 'ended') this.#loop = result.done === true ? 'ended' : 'running';
      return result;
    } finally {
      this.#steps--;
    }
  }
}
