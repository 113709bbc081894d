/** Sends the write of a module as a command, if the module can compute it from stored values. */
import { brokenFence, checkHolders, type Fence } from '../../protocols/leases/index.ts';
import { assert, inCallerContext, isThemisError } from '../../runtime/base/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { kinds } from '../../runtime/slo/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import type { CommandOutcome, CommandPlan, Step } from '../../store/writes/index.ts';
import {
  abortable,
  checkedWrite,
  inheritedScope,
  noFences,
  type SignalOptions,
  throwWithCaller,
  unlessNoSignal,
  withFence,
} from '../level/index.ts';
import { type KeyedWrite, nextWrite, type OrderedCall, type WritePlan } from './ordered-call.ts';

/** Null unless the plan of a call is proposed now. */
export function plannedAtOnce<Write extends KeyedWrite, T>(
  store: PublicStore,
  clock: Clock,
  call: OrderedCall<Write, T>,
): Promise<T> | null {
  if ((call.signal ?? call.lease) !== undefined || !mayPlan(store)) return null;
  const write = nextWrite(store.order, call);
  const plan = write === null ? undefined : call.planOf?.(write);
  return plan === undefined ? null : new PlannedWrite(store, clock, plan).atOnce();
}

/** The same call, which tries the plan of its write before its transaction. */
export function withPlan<Write extends KeyedWrite, T>(
  store: PublicStore,
  clock: Clock,
  call: OrderedCall<Write, T>,
): OrderedCall<Write, T> {
  if (!mayPlan(store)) return call;
  const run: typeof call.run = (write, progressed) => {
    const transact = () => call.run(write, progressed);
    const plan = call.planOf?.(write);
    return plan === undefined
      ? transact()
      : new PlannedWrite(store, clock, plan).run(call, transact);
  };
  return { ...call, run };
}

/** A transaction tells the run whose context it has of its writes. */
function mayPlan({ transactions }: PublicStore): boolean {
  return inheritedScope(transactions) === null;
}

/** Invariant: `#result` and `#refusal` are those of the last plan, which the store has decided. */
class PlannedWrite<T> {
  readonly #store: PublicStore;
  readonly #clock: Clock;
  readonly #write: WritePlan<T>;
  #fences: readonly Fence[] = noFences;
  #result: T | undefined;
  #refusal: unknown;

  constructor(store: PublicStore, clock: Clock, write: WritePlan<T>) {
    this.#store = store;
    this.#clock = clock;
    this.#write = write;
  }

  /** See `Commands.atOnce`. */
  atOnce(): Promise<T> | null {
    const proposed = this.#store.commands.atOnce({ plan: this.#plan });
    return proposed && this.#timed(proposed).then(() => this.#result as T, throwWithCaller);
  }

  /** `transact` makes the write if the plan cannot. */
  async run(
    { lease, signal }: SignalOptions & { readonly lease?: unknown },
    transact: () => Promise<T>,
  ): Promise<T> {
    const { commands, arbitration, expiryClock } = this.#store;
    this.#fences = withFence(noFences, lease);
    const decided = abortable(signal, async (sending) => {
      const waits = [expiryClock?.whenSet(), checkHolders(arbitration, this.#fences)];
      if (waits.some(Boolean)) await Promise.all(waits);
      return commands.run({ plan: inCallerContext(this.#plan), sending: unlessNoSignal(sending) });
    });
    const { kind } = await this.#timed(decided);
    assert(kind !== 'stale', 'the store corrects the assumptions of a plan');
    if (kind === 'written') return this.#result as T;
    if (this.#refusal === undefined) return transact();
    throw this.#refusal;
  }

  readonly #plan: CommandPlan = (get): readonly Step[] => {
    const broken = brokenFence(this.#fences, get);
    this.#refusal = broken?.error;
    if (broken !== null) return [broken];
    try {
      const planned = this.#write.compute(get);
      this.#result = planned?.result;
      if (planned !== null) return checkedWrite(planned.writes, this.#clock).operations;
    } catch (error) {
      if (!isThemisError(error)) throw error;
      this.#refusal = error;
    }
    return [{ type: 'refuse', key: this.#write.key }];
  };

  #timed(decided: Promise<CommandOutcome>): Promise<CommandOutcome> {
    const { calls } = this.#store;
    return calls.end(kinds.transaction, calls.begin(kinds.transaction), decided);
  }
}
