/** The definition of a saga: its steps, and the context that their functions receive. */
import type { Transcoder } from 'abstract-level';
import { invalid } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { StepPlan } from './protocol.ts';

/** A JSON value, as abstract-level types it. */
export type Json = Transcoder.KnownEncodingOutput<'json'>;

/** These options mean the same as in `db.transaction`. */
export interface StepTransactionOptions {
  readonly timeoutMs?: number;
  readonly attemptsMax?: number;
  readonly signal?: AbortSignal | undefined;
  readonly lease?: { readonly name: string; readonly token: number };
}

/** `Results`: the return values of the steps, by their names. */
export interface SagaContext<Input, Results, Tx> {
  readonly id: string;
  readonly input: Input;
  /** Results of the steps that have returned. */
  readonly results: Readonly<Partial<Results>>;
  /** The same each time this function is called for this saga: an idempotency key for services. */
  readonly key: string;
  /** Fires when the function takes too long, the saga is taken over, or the database closes. */
  readonly signal: AbortSignal;
  /**
   * Runs a transaction that takes effect once, however often this function is called. Returns its
   * result; a repeated call gets the stored result, after a JSON round trip. Each function may run
   * one transaction. That of `compensate` runs if `run` took effect: it committed its transaction,
   * or returned without beginning one.
   */
  transaction<T>(
    work: (tx: Tx) => Promise<T> | T,
    options?: StepTransactionOptions,
  ): Promise<T | undefined>;
}

export interface CompensationContext<Input, Results, Tx> extends SagaContext<Input, Results, Tx> {
  /** The `key` of the function that is compensated. */
  readonly runKey: string;
}

export interface SagaStep<Input, Results, Tx> {
  readonly name: string;
  /** Its result must be JSON. It may be called again after a crash, with the same `key`. */
  run(context: SagaContext<Input, Results, Tx>): unknown;
  /**
   * Undoes the effects that `run` had, or may have had: it is also called for the step that failed.
   * It is retried; after ten failures the saga is parked.
   */
  compensate?(context: CompensationContext<Input, Results, Tx>): unknown;
  /** How often `run` may fail before the saga compensates. Default 1. */
  readonly attemptsMax?: number;
  /** How long each call may take, in milliseconds. Default 30,000. */
  readonly timeoutMs?: number;
  /** Once this step has succeeded, the saga never compensates: later steps must succeed. */
  readonly isPivot?: boolean;
}

export interface SagaDefinition<Input, Results, Tx> {
  readonly steps: readonly SagaStep<Input, Results, Tx>[];
}

/** A step without the user's JSON types. */
type AnyStep<Tx> = SagaStep<unknown, Record<string, unknown>, Tx>;

/** A step as the coordinator calls it, with the defaults filled in. */
export interface CheckedStep<Tx> extends StepPlan {
  readonly run: AnyStep<Tx>['run'];
  readonly compensate: AnyStep<Tx>['compensate'];
  readonly timeoutMs: number;
}

/** The longest delay that a timer supports. */
const timeoutMsMax = 2 ** 31 - 1;

/** Throws THEMIS_CONFIG_INVALID. */
export function checkedSteps<Tx>(
  saga: string,
  definition: SagaDefinition<unknown, Record<string, unknown>, Tx>,
): readonly CheckedStep<Tx>[] {
  checkName('The name of a saga', saga);
  const steps: unknown = definition?.steps;
  if (!Array.isArray(steps) || steps.length === 0 || steps.length > limits.sagaStepsMax) {
    throw invalid(`Saga ${saga} needs steps: a list of 1 to ${limits.sagaStepsMax}.`);
  }
  const names = new Set<string>();
  return Array.from(definition.steps, (step) => {
    checkName(`The name of a step of saga ${saga}`, step?.name);
    if (names.has(step.name)) throw invalid(`Saga ${saga} has two steps ${step.name}.`);
    names.add(step.name);
    return checkedStep(`step ${step.name} of saga ${saga}`, step);
  });
}

/** Copies a step field by field, because a class instance inherits its methods. */
function checkedStep<Tx>(where: string, step: AnyStep<Tx>): CheckedStep<Tx> {
  const { run, compensate, attemptsMax = 1, timeoutMs = limits.sagaCallMs, isPivot = false } = step;
  const isCompensated = compensate !== undefined;
  if (typeof run !== 'function' || (isCompensated && typeof compensate !== 'function')) {
    throw invalid(`In ${where}, run must be a function, and so must compensate if it is there.`);
  }
  for (const [name, value] of Object.entries({ attemptsMax, timeoutMs })) {
    if (Number.isSafeInteger(value) && value > 0 && value <= timeoutMsMax) continue;
    throw invalid(
      `In ${where}, ${name} is ${String(value)}; give a whole number from 1 to ${timeoutMsMax}.`,
    );
  }
  if (typeof isPivot !== 'boolean') throw invalid(`In ${where}, isPivot must be true or false.`);
  const plan = { name: step.name, attemptsMax, isPivot, isCompensated };
  return { ...plan, timeoutMs, run: run.bind(step), compensate: compensate?.bind(step) };
}

/**
 * Throws THEMIS_CONFIG_INVALID if two functions could get the same idempotency key. Only a new saga
 * is checked, so that stored sagas with such steps can end.
 */
export function checkDistinctKeys(saga: string, steps: readonly StepPlan[]): void {
  const step = steps.find(({ name }) => name.includes('/') || name === 'compensate');
  if (step === undefined) return;
  throw invalid(
    `The idempotency keys of step ${step.name} of saga ${saga} can collide with others; give the ` +
      "step a name that has no '/' and is not 'compensate'.",
  );
}

/** Throws THEMIS_CONFIG_INVALID. */
export function checkName(what: string, name: unknown): asserts name is string {
  if (typeof name !== 'string' || name.length === 0 || name.length > limits.sagaNameMax) {
    throw invalid(`${what} must be a string with a length of 1 to ${limits.sagaNameMax}.`);
  }
  // UTF-8 encodes every unpaired surrogate as U+FFFD, so different names would collide.
  if (/\p{Surrogate}/u.test(name)) throw invalid(`${what} contains half of a surrogate pair.`);
}
