/**
 * `db.commit`: checks, increments and writes that take effect together, as one command.
 *
 * A hook or a listener must see each sum as a value. So if the commit writes a level with one, a
 * transaction decides the same plan, and passes its writes through the hooks.
 */
import { checkHolders, type Fence } from '../../protocols/leases/index.ts';
import { compareKeys, inCallerContext, must } from '../../runtime/base/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { kinds } from '../../runtime/slo/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import {
  type CommandOutcome,
  type DecidedCommands,
  decideCommands,
} from '../../store/writes/index.ts';
import {
  type AnyLevel,
  abortable,
  callOptions,
  isHooked,
  isOfItsKey,
  keptKey,
  keptValue,
  noFences,
  ownOptions,
  unlessNoSignal,
  withFence,
} from '../level/index.ts';
import { type CommitPart, commitParts, type GivenOperation, moduleField } from './commit-parts.ts';
import { CommitPlan } from './commit-plan.ts';
import type { CommitOptions, CommitResult } from './commit-types.ts';
import { counterForm } from './increment-options.ts';
import { attemptOf, type Transaction, type TransactionBatch } from './transaction.ts';

type AnyTransaction = Transaction<unknown, unknown>;
/** An operation as its hooks get it, without its conditions. */
type KeptOperation = () => GivenOperation;

const asBuffers = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;

/** One call. The constructor validates and copies its arguments. */
export class CommitCall {
  readonly options: CommitOptions;
  readonly #db: AnyLevel;
  readonly #clock: Clock;
  readonly #fences: readonly Fence[];
  readonly #parts: CommitPart[] | Promise<CommitPart[]>;
  /** Null without hooks and listeners at the levels of keys. */
  readonly #hooked: KeptOperation[] | null = null;

  constructor(db: AnyLevel, clock: Clock, operations: readonly object[], options?: CommitOptions) {
    this.options = ownOptions(callOptions.commit.check(options));
    this.#db = db;
    this.#clock = clock;
    this.#fences = withFence(noFences, this.options.lease);
    this.#parts = commitParts(db, operations, clock);
    const given: readonly GivenOperation[] = operations;
    if (given.some(({ sublevel }) => isHooked((sublevel ?? db) as AnyLevel))) {
      this.#hooked = given.map((one) => hookedOperation(db, one));
    }
    // The call may be refused before it awaits them.
    if (this.#parts instanceof Promise) void Promise.allSettled([this.#parts]);
  }

  /** The keys that are known at the call. */
  get written(): readonly { readonly key: Uint8Array }[] {
    return this.#parts instanceof Promise ? [] : this.#parts;
  }

  run(
    store: PublicStore,
    transact: (
      callback: (tx: AnyTransaction) => Promise<CommandOutcome>,
    ) => Promise<CommandOutcome>,
  ): Promise<CommitResult> {
    const { signal } = this.options;
    const decide = (parts: CommitPart[]): Promise<CommitResult> => {
      const hooked = this.#hooked;
      // A transaction reads the fences itself.
      const plan = new CommitPlan(parts, hooked === null ? this.#fences : noFences, this.#clock);
      const decided =
        hooked === null ? this.#send(store, plan) : transact((tx) => this.#hook(tx, plan, hooked));
      return decided.then(plan.result);
    };
    const parts = this.#parts;
    return parts instanceof Promise ? abortable(signal, () => parts).then(decide) : decide(parts);
  }

  #send(store: PublicStore, { plan, parts }: CommitPlan): Promise<CommandOutcome> {
    const { commands, arbitration, expiryClock, calls } = store;
    const beganMs = calls.begin(kinds.transaction);
    const decided = abortable(this.options.signal, (sending) => {
      const run = () =>
        commands.run({ plan: inCallerContext(plan), sending: unlessNoSignal(sending) });
      const set = parts.some(({ ttlMs }) => ttlMs !== undefined) && expiryClock?.whenSet();
      const asked = checkHolders(arbitration, this.#fences);
      const sent = set || asked ? Promise.all([set, asked]).then(run) : run();
      return store.bounded?.(sent, 'write') ?? sent;
    });
    return calls.end(kinds.transaction, beganMs, decided, this.written);
  }

  async #hook(tx: AnyTransaction, plan: CommitPlan, hooked: readonly KeptOperation[]) {
    const decided = await decideCommands(tx[attemptOf], [plan.plan]);
    const outcome = must(decided.outcomes[0], 'a command has an outcome');
    if (outcome.kind !== 'written') return outcome;
    const { sums } = plan.result(outcome);
    const writes = plan.parts.map((part, at) => {
      if (part.type === 'check') return null;
      if (part.type === 'module') {
        const stored = plan.stepsAt(at) as TransactionBatch<unknown, unknown>;
        return tx.in(this.#db).batch(stored, asBuffers);
      }
      const given = must(hooked[at], 'each part has its operation')();
      const own = part.type === 'increment' ? counterPut(part, given, sums[at], decided) : given;
      const marked = { ...own, [isOfItsKey]: part.type === 'increment' || part.version !== null };
      return tx.in(part.level).batch([marked] as TransactionBatch<unknown, unknown>);
    });
    await Promise.all(writes);
    return outcome;
  }
}

function hookedOperation(db: AnyLevel, given: GivenOperation): KeptOperation {
  if (moduleField(given) !== undefined) return () => given;
  const { sublevel, ifAbsent, ifVersion, by, min, max, ...others } = given;
  const key = keptKey(db, given.key, given);
  if (given.type !== 'put') return () => ({ ...others, key: key() });
  const value = keptValue(db, given.value, given);
  return () => ({ ...others, key: key(), value: value() });
}

/** The put of a sum, with the expiry that the command has given to its counter. */
function counterPut(
  { level, key }: Extract<CommitPart, { by: number }>,
  { ttlMs: _, expiresMs: __, ...given }: GivenOperation,
  sum: number | undefined,
  { operations }: DecidedCommands,
): GivenOperation {
  const put = operations.findLast((one) => compareKeys(one.key, key) === 0);
  const expiresMs = put?.type === 'put' ? put.expiresMs : undefined;
  const value = counterForm(level, given.valueEncoding)(must(sum, 'an increment has a sum'));
  const lifetime = expiresMs === undefined ? { ttlMs: Infinity } : { expiresMs };
  return { ...given, type: 'put', value, ...lifetime };
}
