/**
 * The open calls of a handle on a shared folder. They outlive the process that owns the store:
 *
 *   1  the connection ends; new calls wait behind the unanswered ones
 *   2  the search finds the next owner, which may be this process; an idle handle does not search
 *   3  its log shows which of the unanswered writes took effect (write-receipts.ts)
 *   4  those succeed, and all other calls are sent to it in their order
 *
 * Step 3 is final, because the next owner has the folder's lock: the former one logs nothing more.
 */

import { nameOf } from '../../../protocols/transaction/index.ts';
import {
  assert,
  Deferred,
  harmless,
  isThemisError,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Runtime, TimerHandle } from '../../../runtime/io/index.ts';
import type { Latch, WriteOperation } from '../../../store/writes/index.ts';
import { type Caller, OpenCalls } from '../../frames/index.ts';
import { methods } from '../calls/table.ts';
import { StoreConnection } from './store-connection.ts';
import { WriteReceipts } from './write-receipts.ts';

export interface FoundOwner {
  readonly caller: Caller;
  /** Differs for each open of the store. */
  readonly id: string;
  /** A version that it had committed when it answered. */
  readonly version: number;
  /** Called at intervals while the handle has calls or a transaction: an idle owner hands over. */
  readonly reportBusy: () => void;
}

export interface OwnerCallsDeps extends Pick<Runtime, 'timers' | 'keepAlive' | 'random'> {
  /** Connects to the owner. Rejects after a bounded time, or once `isWanted` returns false. */
  readonly find: (isWanted: () => boolean) => Promise<FoundOwner>;
  /** Whether the store needs an owner without calls, too: only an owner ships to the archive. */
  readonly needsOwner: boolean;
}

/**
 *   repeatable    is sent again
 *   write         is sent again unless it took effect, before the later writes of its keys
 *   transaction   runs again unless it took effect
 */
export type OwnerCallKind = 'repeatable' | 'write' | 'transaction';

/** Returns the receipt that must follow the operations. Call it when they are sent. */
type ReceiptFor = (operations: readonly WriteOperation[]) => ReturnType<WriteReceipts['of']>;

interface OwnerConnection extends Omit<FoundOwner, 'version'> {
  readonly reads: StoreConnection;
  /** A recent committed version: the receipts of later writes follow it in the log. */
  version: number;
}

class KeptCall extends Deferred<unknown> {
  readonly number: number;
  readonly kind: OwnerCallKind;
  readonly send: (connection: StoreConnection, receiptFor: ReceiptFor) => Promise<unknown>;
  readonly latch: Latch | undefined;
  sentTo: OwnerConnection | null = null;
  /** The operations that may be in the log, after the version `since`; null for none. */
  operations: readonly WriteOperation[] | null = null;
  since = 0;

  constructor(number: number, kind: OwnerCallKind, send: KeptCall['send'], latch?: Latch) {
    super();
    this.number = number;
    this.kind = kind;
    this.send = send;
    this.latch = latch;
  }
}

type OwnerState =
  | { readonly kind: 'connected'; readonly owner: OwnerConnection }
  | { readonly kind: 'searching'; readonly ended: Promise<void> }
  /** The handle is idle, or its last search has failed. The next call begins a search. */
  | { readonly kind: 'ownerless' }
  | { readonly kind: 'closed' };

/**
 * Invariants: a write is sent again only after a later owner's log has shown that it is absent.
 * While connected, every call of `#calls` was sent to that owner. Without a connection or a search,
 * `#calls` is empty.
 */
export class OwnerCalls {
  readonly #deps: OwnerCallsDeps;
  readonly #calls = new OpenCalls<KeptCall>();
  readonly #receipts: WriteReceipts;
  readonly #refreshes: TimerHandle;
  #state: OwnerState = { kind: 'ownerless' };
  #newest = 0;
  #reported = 0;

  constructor(deps: OwnerCallsDeps, first: FoundOwner) {
    this.#deps = deps;
    this.#receipts = new WriteReceipts(deps.random.stream('receipts'));
    this.#refreshes = deps.timers.every(limits.sharedVersionMs, () => this.#refreshVersion());
    this.#connect(connectionTo(first));
  }

  /** Null between owners. */
  get connection(): StoreConnection | null {
    return this.#state.kind === 'connected' ? this.#state.owner.reads : null;
  }

  /**
   * A write that the log shows resolves with undefined, a transaction with its index there.
   * Releases `latch` when the call settles. Throws THEMIS_CLOSED and THEMIS_OVERLOADED.
   */
  call<T>(
    kind: OwnerCallKind,
    send: (connection: StoreConnection, receiptFor: ReceiptFor) => Promise<T>,
    latch?: Latch,
  ): Promise<T> {
    const state = this.#state;
    if (state.kind === 'closed') throw closed();
    if (this.#calls.size >= limits.openCallsMax) {
      const message = `${this.#calls.size} calls wait for their answers; await some of them first.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    const call = new KeptCall(++this.#newest, kind, send, latch);
    this.#calls.add(call);
    if (state.kind === 'connected') this.#send(call, state.owner);
    else if (state.kind === 'ownerless') this.#search();
    return call.promise as Promise<T>;
  }

  /** Resolves when the writes so far have their outcomes. */
  written(): Promise<unknown> {
    const writes = this.#all().filter(({ kind }) => kind === 'write');
    return Promise.allSettled(writes.map(({ promise }) => promise));
  }

  /** Fails the open calls. Resolves when no search runs any more. */
  async close(): Promise<void> {
    const state = this.#state;
    this.#state = { kind: 'closed' };
    this.#refreshes.cancel();
    for (const call of this.#all()) this.#abandon(call, closed());
    if (state.kind === 'connected') state.owner.caller.close();
    if (state.kind === 'searching') await state.ended;
  }

  #all(): KeptCall[] {
    return this.#calls.all(this.#newest);
  }

  #send(call: KeptCall, owner: OwnerConnection): void {
    assert(call.operations === null, 'a write in doubt is not sent again');
    call.sentTo = owner;
    const receiptFor: ReceiptFor = (operations) => {
      // A transaction may get here after its connection has ended, and its next run has begun.
      if (owner.caller.ended !== null) throw owner.caller.ended;
      call.operations = operations;
      call.since = owner.version;
      return this.#receipts.of(call.number);
    };
    const failed = (error: unknown): void => {
      if (!isLoss(error, owner.caller)) this.#reject(call, error);
    };
    try {
      call.send(owner.reads, receiptFor).then((result) => this.#resolve(call, result), failed);
    } catch (error) {
      failed(error);
    }
  }

  #resolve(call: KeptCall, result: unknown): void {
    this.#calls.take(call.number);
    call.latch?.release();
    call.resolve(result);
  }

  #reject(call: KeptCall, error: unknown): void {
    this.#calls.take(call.number);
    call.latch?.release();
    call.reject(error);
  }

  /** Fails a call whose answer will never come. */
  #abandon(call: KeptCall, cause: unknown): void {
    this.#reject(call, call.operations === null ? cause : outcomeUnknown(cause));
  }

  #connect(owner: OwnerConnection): void {
    const unsent = () => this.#all().filter(({ sentTo }) => sentTo !== owner);
    // The callback of a transaction may add calls.
    for (let calls = unsent(); calls.length > 0; calls = unsent()) {
      for (const call of calls) this.#send(call, owner);
    }
    this.#state = { kind: 'connected', owner };
    const lost = (error: ThemisError): void => {
      owner.reads.transactions.close(error);
      if (this.#state.kind !== 'connected') return;
      if (this.#calls.size > 0) this.#search();
      else this.#state = { kind: 'ownerless' };
    };
    if (owner.caller.ended === null) owner.caller.onEnd = lost;
    else lost(owner.caller.ended);
  }

  #search(): void {
    const release = this.#deps.keepAlive();
    const ended = this.#reconnect().catch((error: unknown) => {
      if (this.#state.kind !== 'closed') this.#state = { kind: 'ownerless' };
      for (const call of this.#all()) this.#abandon(call, error);
    });
    this.#state = { kind: 'searching', ended: ended.finally(release) };
  }

  async #reconnect(): Promise<void> {
    const isWanted = (): boolean => this.#state.kind !== 'closed';
    for (;;) {
      const owner = connectionTo(await this.#deps.find(isWanted));
      const isDecided = await this.#decideWrites(owner);
      if (!isWanted()) return owner.caller.close();
      if (isDecided) return this.#connect(owner);
    }
  }

  /** Settles the calls that must not be sent again. False if this owner has ended, too. */
  async #decideWrites(owner: OwnerConnection): Promise<boolean> {
    // An owner that has only lost the connection may still be at work on its calls.
    for (const call of this.#all()) {
      if (call.sentTo?.id === owner.id) this.#abandon(call, call.sentTo.caller.ended);
    }
    const doubted = this.#all().filter(({ operations }) => operations !== null);
    const since = doubted.reduce((least, call) => Math.min(least, call.since), Infinity);
    try {
      this.#settleLogged(doubted, await this.#receipts.loggedAfter(since, owner.reads));
    } catch (error) {
      if (isLoss(error, owner.caller)) return false;
      for (const call of doubted) this.#abandon(call, error);
    }
    return true;
  }

  /**
   * An owner logs the writes of a key in their order. So it has refused a write that is missing
   * before a logged one, and a repetition would overwrite the later value.
   */
  #settleLogged(doubted: readonly KeptCall[], logged: ReadonlyMap<number, number>): void {
    const laterKeys = new Set<string>();
    const outcomes = doubted.toReversed().map((call) => {
      const names = (call.operations ?? []).map(({ key }) => nameOf(key));
      const isLogged = logged.has(call.number);
      const isOvertaken = call.kind === 'write' && names.some((name) => laterKeys.has(name));
      if (isLogged) for (const name of names) laterKeys.add(name);
      return { call, isLogged, isOvertaken };
    });
    for (const { call, isLogged, isOvertaken } of outcomes.reverse()) {
      call.operations = null;
      const index = call.kind === 'transaction' ? logged.get(call.number) : undefined;
      if (isLogged) this.#resolve(call, index);
      else if (isOvertaken) this.#reject(call, call.sentTo?.caller.ended);
    }
  }

  /** Keeps the part of the log short that `#decideWrites` has to read. */
  #refreshVersion(): void {
    if (this.#state.kind === 'ownerless' && this.#deps.needsOwner) this.#search();
    if (this.#state.kind !== 'connected') return;
    const { owner } = this.#state;
    const hasTransaction = () => this.#all().some(({ kind }) => kind === 'transaction');
    if (this.#newest > this.#reported || hasTransaction()) owner.reportBusy();
    this.#reported = this.#newest;
    const ask = async (): Promise<void> => {
      owner.version = await owner.caller.call(methods.version, 0, {});
    };
    ask().catch(harmless('the older version stays correct'));
  }
}

function connectionTo(owner: FoundOwner): OwnerConnection {
  return { ...owner, reads: new StoreConnection(owner.caller) };
}

/** Whether the end of the connection has caused the error. */
function isLoss(error: unknown, { ended }: Caller): boolean {
  if (ended === null) return false;
  return isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN') ? error.cause === ended : error === ended;
}

function closed(): ThemisError {
  return new ThemisError('THEMIS_CLOSED', 'The store was closed.');
}

function outcomeUnknown(cause: unknown): ThemisError {
  const message =
    'The process that owned the store gave no answer, and the write may or may not be there. ' +
    'Read it, then write again.';
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, cause);
}
