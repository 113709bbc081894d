/**
 * The one way of every write that depends on stored values: `commit`, conditional writes,
 * increments and the saves of collections. A command takes the first route that serves it:
 *
 *   1  at once      a plain store plans, decides and proposes within the call, from memory
 *   2  at the log   the plain store, the owner or the leader decides the steps, in one round trip
 *   3  transaction  for keys of several shards, and for commands that the log has declined
 *
 * On the second route the plan gets assumed values, and each assumption becomes a step. A wrong one
 * returns the stored value, and the command is planned again.
 *
 * Invariants: a command is written once at most. Its outcome refers to the steps of its last plan.
 */
import { nameOf, type TransactionOperation } from '../../protocols/transaction/index.ts';
import { bufferOf, must } from '../../runtime/base/index.ts';
import type { OrderedWrites } from './ordered-writes.ts';
import { type CommandOutcome, type Step, writesOf } from './steps.ts';

/** Called before the irrevocable step of a write. Throws THEMIS_ABORTED. */
export interface BeforeSend {
  (): void;
  /** Called when the store has refused that step; absent without a signal. */
  readonly refused?: () => void;
}

/** The value of a key, on which the command then depends. `usual` is the value to assume. */
export type PlanGet = (key: Uint8Array, usual?: Buffer) => Buffer | undefined;
/** Gives the same steps for the same values. It may be called several times. */
export type CommandPlan = (get: PlanGet) => readonly Step[];

export interface CommandTerms {
  /** A command over several shards then rejects with THEMIS_ACROSS_SHARDS. */
  readonly wantsVersion?: boolean | undefined;
  /** Absent without a signal. */
  readonly sending?: BeforeSend | undefined;
}

export interface StoreCommand extends CommandTerms {
  readonly plan: CommandPlan;
  /** The caller holds the latch of a conditional write, so the earlier reads have ended. */
  readonly isLatched?: boolean | undefined;
}

/** Commands are ordered like the commits of transactions; a latch gives them the order of calls. */
export interface Commands {
  /**
   * Null unless the command is proposed within this call; nothing is written then. The caller may
   * reuse its buffers at once.
   */
  atOnce(command: StoreCommand): Promise<CommandOutcome> | null;
  /** Only a plan with assumptions of its own can be `stale`. The buffers must not change. */
  run(command: StoreCommand): Promise<CommandOutcome>;
}

/** After null nothing is written. */
export type SendSteps = (
  steps: readonly Step[],
  terms: CommandTerms,
) => Promise<CommandOutcome | null> | null;

export interface CommandRoutes {
  readonly order: Pick<OrderedWrites, 'command' | 'whenObserved'>;
  readonly atOnce?: Commands['atOnce'];
  readonly send: SendSteps;
  /** `steps` are those of the first plan. */
  readonly transact: (command: StoreCommand, steps: readonly Step[]) => Promise<CommandOutcome>;
}

/** A record with a unique index needs three plans. After more, only a turn gets it a commit. */
const plansMax = 4;

type KnownValues = Map<string, Buffer | undefined>;

export class CommandRunner implements Commands {
  readonly #routes: CommandRoutes;

  constructor(routes: CommandRoutes) {
    this.#routes = routes;
  }

  atOnce(command: StoreCommand): Promise<CommandOutcome> | null {
    // A signal may still stop the write after its call.
    return command.sending === undefined ? (this.#routes.atOnce?.(command) ?? null) : null;
  }

  run(command: StoreCommand): Promise<CommandOutcome> {
    const proposed = this.atOnce(command);
    if (proposed !== null) return proposed;
    const first = new AssumingPlan(command.plan, null);
    const decide = () => this.#decide(command, first);
    return this.#routes.order.command(first.writes, decide);
  }

  async #decide(command: StoreCommand, first: AssumingPlan): Promise<CommandOutcome> {
    let known: KnownValues | undefined;
    for (let plan = first, plans = 1; ; plans++) {
      const observed = command.isLatched ? null : this.#routes.order.whenObserved(plan.writes);
      if (observed !== null) await observed;
      const outcome = await this.#routes.send(plan.steps, command);
      if (outcome === null) break;
      if (outcome.kind !== 'stale' || !plan.hasAssumed) return outcome;
      if (plans === plansMax) break;
      known ??= new Map();
      for (const { at, value } of outcome.found) {
        const { key } = must(plan.steps[at], 'the step was sent');
        known.set(nameOf(key), value === null ? undefined : bufferOf(value));
      }
      plan = new AssumingPlan(command.plan, known);
    }
    return this.#routes.transact(command, first.steps);
  }
}

/** The steps of a plan, and after them its assumptions. */
class AssumingPlan {
  readonly steps: readonly Step[];
  readonly writes: readonly TransactionOperation[];
  readonly hasAssumed: boolean;

  constructor(plan: CommandPlan, known: KnownValues | null) {
    const assumed: Step[] = [];
    const own = plan((key, usual) => {
      const value = known?.has(nameOf(key)) ? known.get(nameOf(key)) : usual;
      assumed.push({ type: 'assume', key, value });
      return value;
    });
    this.writes = writesOf(own);
    this.hasAssumed = assumed.length > 0;
    this.steps = this.hasAssumed ? own.concat(assumed) : own;
  }
}
