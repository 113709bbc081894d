/**
 * Sends the increments of one store. An increment takes the first way that can serve it:
 *
 *   1. A plain store adds and proposes within the call.
 *   2. The process that leads the key's log adds, in one round trip: `incrementAtLeader`.
 *   3. A transaction reads and writes the key.
 *
 * In the last two, the increment latches its key like a conditional write. Increments of a key that
 * wait for the latch form a group, which is sent as one increment by their total. So a busy key
 * costs one commit for each group, and the increments of one store never conflict.
 *
 * Invariants: no other call on the key lies between the members of a group. The amounts of a group
 * have one sign and a safe total, so every partial sum is safe if the last one is.
 */
import {
  type Attempt,
  nameOf,
  type TransactionOperation,
} from '../../protocols/transaction/index.js';
import { Deferred, invalid, isThemisError, ThemisError } from '../../runtime/base/index.js';
import type { Clock } from '../../runtime/io/index.js';
import type { PublicStore } from '../../store/contract/index.js';
import {
  expiryOf,
  type Increment,
  type IncrementOutcome,
  type IncrementRefusal,
  type JoinWrite,
  type Lifetime,
  planIncrement,
} from '../../store/writes/index.js';
import { shown } from './call-options.js';
import { runOwnTransaction } from './conditional-writes.js';
import { quotedKey } from './key-text.js';
import { abortable, type BeforeSend, noSignal, type SignalOptions } from './signals.js';

/** The caller has checked the key, the amount and the lifetime, and leaves the key unchanged. */
export interface IncrementCall extends Lifetime, SignalOptions {
  readonly key: Uint8Array;
  readonly by: number;
  /** `ttlMs` is the default of a sublevel, from which a stored counter may be exempt. */
  readonly isDefaultTtl?: boolean;
}

type CountingStore = Pick<
  PublicStore,
  'order' | 'immediate' | 'incrementAtLeader' | 'transactions' | 'expiryClock' | 'bounded'
>;

interface GroupMember {
  readonly call: IncrementCall;
  readonly sending: BeforeSend;
  readonly result: Deferred<number>;
  /** Ends the member's share of the memory of waiting writes. */
  readonly leave: () => void;
}

interface IncrementGroup {
  readonly first: IncrementCall;
  readonly members: GroupMember[];
  readonly join: JoinWrite;
  total: number;
}

const noValue = new Uint8Array(0);

export class Increments {
  readonly #store: CountingStore;
  readonly #clock: Pick<Clock, 'wallMs'>;
  /** The newest group of each key, until it is sent. */
  readonly #open = new Map<string, IncrementGroup>();

  /** `clock`: the clock by which the store expires values. */
  constructor(store: CountingStore, clock: Pick<Clock, 'wallMs'>) {
    this.#store = store;
    this.#clock = clock;
  }

  /** Resolves with the new value. Throws THEMIS_OVERLOADED. */
  add(call: IncrementCall): Promise<number> {
    return abortable(call.signal, (sending) => {
      const { immediate, order } = this.#store;
      // A signal may still stop the write after its call.
      if (immediate !== undefined && sending === noSignal && order.isNext([call.key])) {
        const proposed = immediate.increment(timedIncrement(call, call.by, this.#clock));
        if (proposed !== null) return proposed;
      }
      const result = this.#enqueue(call, sending);
      return this.#store.bounded?.(result, 'write') ?? result;
    });
  }

  #enqueue(call: IncrementCall, sending: BeforeSend): Promise<number> {
    const name = nameOf(call.key);
    const result = new Deferred<number>();
    const group = this.#open.get(name);
    const leave = group !== undefined && fitsGroup(call, group) ? group.join() : null;
    if (group !== undefined && leave !== null) {
      group.members.push({ call, sending, result, leave });
      group.total += call.by;
    } else this.#beginGroup(name, { call, sending, result, leave: () => undefined });
    return result.promise;
  }

  #beginGroup(name: string, member: GroupMember): void {
    const { order, expiryClock } = this.#store;
    const { call } = member;
    const members = [member];
    const close = (): void => {
      if (this.#open.get(name)?.members === members) this.#open.delete(name);
    };
    const notBefore = (call.ttlMs !== undefined && expiryClock?.whenSet()) || null;
    const hooks = { notBefore, beforeSend: <T>(operations: T) => operations };
    const operations = [{ type: 'put', key: call.key, value: noValue }] as const;
    const sums = new Map<GroupMember, number>();
    const written = order.writeIf({ operations, hooks }, () => {
      close();
      return this.#sendGroup(members, sums);
    });
    this.#open.set(name, { first: call, members, join: order.joinable(call.key), total: call.by });
    // The callers resume after the release of the latch, so their next calls need not wait.
    const end = (error?: unknown): void => {
      close();
      for (const one of members) {
        const sum = sums.get(one);
        one.leave();
        if (sum === undefined) one.result.reject(error);
        else one.result.resolve(sum);
      }
    };
    written.then(end, end);
  }

  /** Rejects unless a member has written: only then may the group replace a running stream. */
  async #sendGroup(all: readonly GroupMember[], sums: Map<GroupMember, number>): Promise<void> {
    let failure: unknown;
    const fail = ({ result }: GroupMember, error: unknown): void => {
      failure = error;
      result.reject(error);
    };
    const members = all.filter((member) => {
      try {
        member.sending();
        return true;
      } catch (error) {
        fail(member, error);
        return false;
      }
    });
    const send = async (some: readonly GroupMember[]): Promise<void> => {
      const [first] = some;
      if (first === undefined) return;
      const total = some.reduce((sum, { call }) => sum + call.by, 0);
      const outcome = await this.#send(timedIncrement(first.call, total, this.#clock));
      if (typeof outcome === 'number') {
        let sum = outcome - total;
        for (const member of some) {
          sum += member.call.by;
          sums.set(member, sum);
        }
      } else if (outcome === 'overflow' && some.length > 1) {
        for (const member of some) await send([member]);
      } else for (const member of some) fail(member, incrementRefused(member.call, outcome));
    };
    // A value that is written expired is absent again for the next increment.
    const expiresMs = members[0]?.call.expiresMs ?? Number.POSITIVE_INFINITY;
    if (expiresMs > this.#clock.wallMs()) await send(members);
    else for (const member of members) await send([member]);
    if (sums.size === 0) throw failure;
  }

  async #send(increment: Increment): Promise<IncrementOutcome> {
    const outcome = await this.#store.incrementAtLeader?.(increment);
    if (outcome !== undefined && outcome !== null) return outcome;
    let operations: TransactionOperation[] = [];
    const run = async (attempt: Attempt): Promise<IncrementOutcome> => {
      const { key } = increment;
      const stored = await attempt.get(key).catch(asNoCounter);
      const planned = planIncrement(increment, stored, attempt.expiryOf(key));
      operations = typeof planned === 'string' ? [] : [planned.put];
      return typeof planned === 'string' ? planned : planned.sum;
    };
    const commit = (attempt: Attempt) => attempt.commit(operations);
    return runOwnTransaction(this.#store.transactions, { run, commit });
  }
}

/** Turns the TTL of a call into a point in time. `by` is its amount, or the total of its group. */
export function timedIncrement(
  call: IncrementCall,
  by: number,
  clock: Pick<Clock, 'wallMs'>,
): Increment {
  const expiresMs = expiryOf(call, clock);
  return {
    key: call.key,
    by,
    expiresMs,
    addsExpiry: expiresMs !== undefined && !call.isDefaultTtl,
  };
}

function fitsGroup(call: IncrementCall, { first, total }: IncrementGroup): boolean {
  const hasLifetime =
    call.ttlMs === first.ttlMs &&
    call.expiresMs === first.expiresMs &&
    call.isDefaultTtl === first.isDefaultTtl;
  return hasLifetime && call.by * total >= 0 && Number.isSafeInteger(total + call.by);
}

/** Replaces a value that is too long for `get` by another value that is no counter. */
export function asNoCounter(error: unknown): Uint8Array {
  if (isThemisError(error, 'THEMIS_VALUE_TOO_LARGE')) return noValue;
  throw error;
}

/** Throws THEMIS_CONFIG_INVALID. */
export function checkAmount(by: unknown): asserts by is number {
  if (Number.isSafeInteger(by)) return;
  const advice = typeof by === 'object' && by !== null ? ', and the options after it' : '';
  throw invalid(`The amount of an increment is ${shown(by)}; give a safe integer${advice}.`);
}

export function incrementRefused(
  { key, by }: Pick<Increment, 'key' | 'by'>,
  refusal: IncrementRefusal,
): ThemisError {
  if (refusal === 'not-integer') {
    const message =
      `The value of the key ${quotedKey(key)} is no integer in decimal digits; nothing was ` +
      'written. Increment another key, or replace the value.';
    return new ThemisError('THEMIS_VALUE_NOT_INTEGER', message);
  }
  const message =
    `The value of the key ${quotedKey(key)}, or its sum with ${by}, is beyond ` +
    `±${Number.MAX_SAFE_INTEGER}; nothing was written. Reset the counter, or use update.`;
  return new ThemisError('THEMIS_INTEGER_OVERFLOW', message);
}
