/**
 * Tells which code belongs to the callback of a transaction. There are three signs:
 *
 *   current    up to the callback's first `await`, and from each `await` of `tx` up to the next
 *   awaited    the callback awaits the code, through any number of async functions
 *   inherited  the code has the callback's async context
 *
 * Neither of the last two is proof: a callback may await the promise of another request, and a
 * shared queue may run the job of another request in its context. So a call is the callback's *own*
 * if it is inherited, and also current or awaited.
 */

import { AsyncLocalStorage } from 'node:async_hooks';
import {
  type Attempt,
  endedError,
  type KeySpan,
  type OutcomeReceiver,
  type Transactions,
} from '../../protocols/transaction/index.ts';
import {
  type CallerContext,
  harmless,
  type KeyRange,
  must,
  Waiters,
} from '../../runtime/base/index.ts';
import { atEndOfTick } from '../../runtime/io/index.ts';
import { AwaitingOwners, type OwnFrame } from './awaiting-owners.ts';

const tick = Promise.resolve();
const ignore = (): void => undefined;

const passingOn = {
  returned: <T>(result: T): T => result,
  threw: (error: unknown): never => {
    throw error;
  },
};

const callbackContext = new AsyncLocalStorage<CallbackScope | undefined>();
const awaiting = new AwaitingOwners<CallbackScope>();
let current: CallbackScope | null = null;

const leave = (): void => {
  current = null;
};

/** A call of `tx` that has its result. */
interface ReadyCall {
  readonly enter: () => void;
  readonly settle: (result: never) => void;
  readonly result: unknown;
}

let readyCalls: ReadyCall[] = [];

/**
 * Settling a promise queues its continuations back to back, here after a microtask that enters
 * their scope. The calls of all transactions share one microtask that leaves the last scope.
 */
function settleReadyCalls(): void {
  const calls = readyCalls;
  readyCalls = [];
  for (const { enter, settle, result } of calls) {
    void tick.then(enter);
    settle(result as never);
  }
  void tick.then(leave);
}

/** The innermost scope, of any store, whose own call is running. */
export function ownScope(): CallbackScope | null {
  const inherited = callbackContext.getStore();
  if (inherited === undefined) return null;
  const scope = current ?? (inherited.attempt.isOpen ? awaiting.nearest() : null);
  return scope === inherited ? scope : null;
}

/** The open scope of this store whose context the running code has. */
export function inheritedScope(transactions: Transactions): CallbackScope | null {
  return callbackContext.getStore()?.ofStore(transactions) ?? null;
}

/** Runs a part of a callback in the async context of another caller, and still in its scope. */
export function inContextOf<T>(caller: CallerContext, work: () => T): T {
  const scope = callbackContext.getStore();
  return caller.runInAsyncScope(scope ? () => callbackContext.run(scope, work) : work);
}

/** Runs `work` without the context of any callback, so its calls are neither own nor inherited. */
export function withoutScope<T>(work: () => T): T {
  return callbackContext.run(undefined, work);
}

/** The writes of a run, as the calls beside `tx` use them. */
export interface ExecutionWrites {
  /** Fails the transaction, also if the callback catches the error. */
  refuse(error: unknown): void;
  /** Makes the commit wait. */
  addPending(work: Promise<void>): Promise<void>;
  /** The callback has read these keys, or this range, without the run's writes. */
  noteStoredRead(read: readonly Uint8Array[] | KeyRange): void;
  /** The same for a read that may be another request's. */
  noteInheritedRead(read: readonly Uint8Array[] | KeyRange): void;
}

interface ClosableIterator {
  all(options?: object): Promise<unknown>;
  close(): Promise<void>;
}

/**
 * Invariants: a scope is current only while its callback, or a continuation of its calls, runs. It
 * has a frame from `begin` to `end`.
 */
export class CallbackScope {
  readonly transactions: Transactions;
  readonly attempt: Attempt;
  readonly writes: ExecutionWrites;
  readonly outer: CallbackScope | null;
  /** The last error that a method of `tx` gave to the callback. */
  failure: unknown = null;
  /** The keys that inherited calls have written; null for none. */
  inheritedWrites: KeySpan[] | null = null;
  /** The iterators that nobody has closed. Null until the first, which most runs never have. */
  #iterators: Set<ClosableIterator> | null = null;
  #frame: OwnFrame<CallbackScope> | null = null;
  /** The callback and the functions of its updates, while they wait. */
  #waitingFunctions = 0;
  /** The calls of `tx` that have not continued their callers yet. */
  #pendingCalls = 0;
  /** The last calls of `tx`, as far as they were writes that ended at once. */
  #lastWrites = 0;
  /** A call began beside a pending read, so code may be running that the callback does not await. */
  #hasBranched = false;
  #onNoCalls: Waiters | null = null;

  constructor(
    transactions: Transactions,
    attempt: Attempt,
    writes: ExecutionWrites,
    outer: CallbackScope | null,
  ) {
    this.transactions = transactions;
    this.attempt = attempt;
    this.writes = writes;
    this.outer = outer;
  }

  /** This scope or one around it, if it is open and of this store. */
  ofStore(transactions: Transactions): CallbackScope | null {
    if (this.transactions === transactions && this.attempt.isOpen) return this;
    return this.outer?.ofStore(transactions) ?? null;
  }

  /**
   * Resolves when all code that awaits calls of `tx` has continued; null if there is none.
   * Callbacks often leave their last puts unawaited, and must not lose their tick for that.
   */
  whenContinued(): Promise<void> | null {
    const mayContinue = this.#hasBranched || this.#isReading();
    this.#hasBranched = false;
    if (this.#pendingCalls === 0) return mayContinue ? new Promise(atEndOfTick) : null;
    this.#onNoCalls ??= new Waiters();
    const settled = this.#onNoCalls.wait();
    return mayContinue ? settled.then(() => new Promise<void>(atEndOfTick)) : settled;
  }

  #isReading(): boolean {
    return this.#pendingCalls > this.#lastWrites;
  }

  begin(): void {
    this.#frame = awaiting.take(this);
  }

  /** Calls the callback between `begin` and `end`, and resolves with the receiver's result. */
  runFor<Argument, T, R>(
    receiver: OutcomeReceiver<T, R>,
    callback: (argument: Argument) => Promise<T> | T,
    argument: Argument,
  ): Promise<Awaited<R>> {
    const frame = must(this.#frame, 'the scope has begun');
    const before = current;
    current = this;
    try {
      const outcome = callbackContext.run(this, callback, argument);
      this.#waitingFunctions++;
      return frame.await(outcome, this, receiver) as Promise<Awaited<R>>;
    } finally {
      current = before;
    }
  }

  /** Calls another function of the application that belongs to the callback. */
  async run<Argument, T>(
    work: (argument: Argument) => Promise<T> | T,
    argument: Argument,
  ): Promise<T> {
    return this.#frame === null
      ? work(argument)
      : this.runFor<Argument, T, T>(passingOn, work, argument);
  }

  /** For its frame: one of those functions has ended. */
  settled(): void {
    this.#waitingFunctions--;
  }

  /** Idempotent. Work that the callback has left running is no part of it. */
  end(): void {
    if (this.#frame === null) return;
    awaiting.release(this.#frame, this.#waitingFunctions > 0);
    this.#frame = null;
    this.#closeIterators();
  }

  /**
   * Returns a promise for the outcome of `work`, whose continuations run in this scope.
   *
   * A rejection counts as handled: a conflict rejects calls that the callback has not awaited yet,
   * and `db.transaction` learns of the conflict anyway.
   */
  resuming<T>(work: Promise<T>): Promise<T> {
    this.#beginCall('read');
    const outcome = new Promise<T>((resolve, reject) => {
      work.then(
        (value) => this.#settleSoon(resolve, value),
        (error: unknown) => {
          outcome.catch(ignore);
          this.failure = error;
          this.#settleSoon(reject, error);
        },
      );
    });
    return outcome;
  }

  /** `resuming` for a result that is known. */
  resumingWith<T>(result: T, call: 'read' | 'write'): Promise<T> {
    this.#beginCall(call);
    return new Promise((resolve) => this.#settleSoon(resolve, result));
  }

  /** Makes `all` resume in this scope, and keeps the iterator until the end. */
  track<T extends ClosableIterator>(iterator: T): T {
    const { all, close } = iterator;
    this.#iterators ??= new Set();
    this.#iterators.add(iterator);
    return Object.assign(iterator, {
      all: (options?: object) => this.resuming(all.call(iterator, options)),
      close: () => {
        this.#iterators?.delete(iterator);
        return close.call(iterator);
      },
    });
  }

  /**
   * Closes the iterators that the callback has left open. Their levels would keep them for good.
   * Later reads fail as all calls of this run do.
   */
  #closeIterators(): void {
    for (const iterator of this.#iterators ?? []) {
      iterator.close().catch(harmless('the cursor has closed with its attempt'));
      const refuse = () => this.attempt.getMany([]).then(() => Promise.reject(endedError()));
      Object.assign(iterator, { next: refuse, nextv: refuse, all: refuse });
    }
  }

  #beginCall(call: 'read' | 'write'): void {
    this.#hasBranched ||= this.#isReading();
    this.#pendingCalls++;
    this.#lastWrites = call === 'write' ? this.#lastWrites + 1 : 0;
  }

  #settleSoon<T>(settle: (result: T) => void, result: T): void {
    if (readyCalls.length === 0) void tick.then(settleReadyCalls);
    readyCalls.push({ enter: this.#enter, settle, result });
  }

  readonly #enter = (): void => {
    if (--this.#pendingCalls === 0) this.#onNoCalls?.wake();
    current = this;
  };
}
