/**
 * Sends the increments of one store as commands, in the order of their calls. An increment that is
 * not proposed at once latches its key like a conditional write. Increments of a key that wait for
 * the latch form a group, which is sent as one addition of their total. So a busy key costs one
 * commit for each group.
 *
 * Invariants: no other call on the key lies between the members of a group. The bounds of its
 * addition keep every partial sum a safe integer.
 */
import { nameOf } from '../../protocols/transaction/index.ts';
import { assert, Deferred, invalid, must, ThemisError } from '../../runtime/base/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import {
  type AddStep,
  type CommandOutcome,
  expiryOf,
  type Increment,
  type IncrementRefusal,
  type JoinWrite,
  type Lifetime,
} from '../../store/writes/index.ts';
import { shown } from './call-options.ts';
import { quotedKey } from './key-text.ts';
import { abortable, type BeforeSend, noSignal, type SignalOptions } from './signals.ts';

/** The caller has checked the key, the amount and the lifetime, and leaves the key unchanged. */
export interface IncrementCall extends Lifetime, SignalOptions {
  readonly key: Uint8Array;
  readonly by: number;
  /** `ttlMs` is the default of a sublevel, from which a stored counter may be exempt. */
  readonly isDefaultTtl?: boolean;
}

type CountingStore = Pick<PublicStore, 'order' | 'commands' | 'expiryClock' | 'bounded'>;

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
  /** The sum of the absolute amounts, which stays a safe integer. */
  reach: number;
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
      const { commands, order } = this.#store;
      // A signal may still stop the write after its call.
      if (sending === noSignal && order.isNext([call.key])) {
        const plan = () => [additionOf(call, call.by, this.#clock)];
        const proposed = commands.atOnce({ plan });
        if (proposed !== null) return proposed.then(sumOf);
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
      group.reach += Math.abs(call.by);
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
    const reach = Math.abs(call.by);
    this.#open.set(name, { first: call, members, join: order.joinable(call.key), reach });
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
      const addition = this.#additionOfAll(first.call, some);
      const outcome = await this.#store.commands.run({ plan: () => [addition], isLatched: true });
      if (outcome.kind !== 'refused') {
        let sum = sumOf(outcome) - addition.by;
        for (const member of some) {
          sum += member.call.by;
          sums.set(member, sum);
        }
      } else if (outcome.reason !== 'not-integer' && some.length > 1) {
        for (const member of some) await send([member]);
      } else {
        const reason = outcome.reason === 'not-integer' ? outcome.reason : 'overflow';
        for (const member of some) fail(member, incrementRefused(member.call, reason));
      }
    };
    // A value that is written expired is absent again for the next increment.
    const expiresMs = expiryOf({ expiresMs: members[0]?.call.expiresMs }, this.#clock) ?? Infinity;
    if (expiresMs > this.#clock.wallMs()) await send(members);
    else for (const member of members) await send([member]);
    if (sums.size === 0) throw failure;
  }

  #additionOfAll(first: IncrementCall, members: readonly GroupMember[]): AddStep {
    let [total, lowest, highest] = [0, first.by, first.by];
    for (const { call } of members) {
      total += call.by;
      lowest = Math.min(lowest, total);
      highest = Math.max(highest, total);
    }
    const min = lowest < total ? total - lowest - Number.MAX_SAFE_INTEGER : -Infinity;
    const max = highest > total ? total - highest + Number.MAX_SAFE_INTEGER : Infinity;
    return additionOf(first, total, this.#clock, min, max);
  }
}

/** Turns the TTL of a call into a point in time. `by` is its amount, or the total of its group. */
export function additionOf(
  call: IncrementCall,
  by: number,
  clock: Pick<Clock, 'wallMs'>,
  min = Number.NEGATIVE_INFINITY,
  max = Number.POSITIVE_INFINITY,
): AddStep {
  const expiresMs = expiryOf(call, clock);
  const addsExpiry = expiresMs !== undefined && !call.isDefaultTtl;
  return { type: 'add', key: call.key, expiresMs, addsExpiry, by, min, max };
}

function sumOf(outcome: CommandOutcome): number {
  assert(outcome.kind === 'written', 'an addition assumes nothing');
  return must(outcome.sums[0], 'an addition has a sum');
}

function fitsGroup(call: IncrementCall, { first, reach }: IncrementGroup): boolean {
  const hasLifetime =
    call.ttlMs === first.ttlMs &&
    call.expiresMs === first.expiresMs &&
    call.isDefaultTtl === first.isDefaultTtl;
  return hasLifetime && Number.isSafeInteger(reach + Math.abs(call.by));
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
