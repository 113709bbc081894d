/**
 * The protocol of a saga as a pure function: the next record after a step's function has returned,
 * failed, or was lost with its process. The record names the function to call next.
 *
 *   running 0 -> running 1 -> ... -> completed
 *      | failed        | failed
 *      v               v
 *   compensating 0 <- compensating 1      -> compensated
 *
 * A step that failed is compensated, too: its call may have taken effect. Compensations and the
 * steps after the pivot must succeed: they are retried, and too many failures park the saga. The
 * same applies to a pivot without compensation that may have taken effect.
 */
import { must, probe } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type Direction,
  noRunner,
  type SagaRecord,
  type SagaState,
  type ThrownError,
} from './saga-record.ts';

/** The properties of a step that the protocol needs. */
export interface StepPlan {
  readonly name: string;
  readonly attemptsMax: number;
  readonly isPivot: boolean;
  readonly isCompensated: boolean;
}

interface FailedCall {
  readonly kind: 'failed';
  readonly error: string;
  readonly thrown?: ThrownError;
  /** The call may have taken effect: it timed out, or its process exited. */
  readonly isInDoubt?: boolean;
}

export type SagaEvent =
  /** The function returned. */
  | { readonly kind: 'answered'; readonly result: unknown }
  /** The function returned, but its result is not JSON or is too large. */
  | { readonly kind: 'unstorable'; readonly error: string }
  | FailedCall
  /** The database is closing cleanly, so the interrupted call does not count as a failure. */
  | { readonly kind: 'released' }
  /** Another process takes over: the last call may have taken effect or not. */
  | { readonly kind: 'claimed' }
  | { readonly kind: 'parked'; readonly error: string }
  /** An operator has resumed the parked saga. */
  | { readonly kind: 'resumed' };

/** The states in which a function is to be called. */
export type CalledState = Extract<SagaState, { readonly kind: Direction }>;

export function isCalled(state: SagaState): state is CalledState {
  return state.kind === 'running' || state.kind === 'compensating';
}

export function advance(
  record: SagaRecord,
  plan: readonly StepPlan[],
  event: SagaEvent,
): SagaRecord {
  return { ...record, ...changeOf(record, plan, event), turn: record.turn + 1 };
}

function changeOf(
  record: SagaRecord,
  plan: readonly StepPlan[],
  event: SagaEvent,
): Partial<SagaRecord> {
  const { state } = record;
  if (!isCalled(state)) {
    if (state.kind !== 'parked' || event.kind !== 'resumed') return {};
    return { state: at(state.direction, state.step), runner: noRunner };
  }
  const { kind: direction, step } = state;
  switch (event.kind) {
    case 'answered':
      return answered(record, state, plan, event.result);
    case 'failed':
      return failed(record, state, plan, event);
    case 'unstorable': {
      const { error } = event;
      if (!hasPivot(plan, step + 1)) return failed(record, state, plan, { kind: 'failed', error });
      return { state: { kind: 'parked', direction, step, error }, isPastPivot: true };
    }
    case 'released':
      return { state: { ...state, lost: 0 }, runner: noRunner, ...doubtOf(state, plan) };
    case 'claimed': {
      if (record.runner === noRunner) return {};
      probe('saga resumed');
      if (state.lost < limits.sagaCallsLostMax) {
        return { state: { ...state, lost: state.lost + 1 }, ...doubtOf(state, plan) };
      }
      const { name } = must(plan[step], 'a step');
      const error = `${name}: the process ended ${state.lost + 1} times during its call`;
      return failed(record, state, plan, { kind: 'failed', error, isInDoubt: true });
    }
    case 'parked':
      return { state: { kind: 'parked', direction, step, error: event.error } };
    case 'resumed':
      return {};
  }
}

function answered(
  { results }: SagaRecord,
  { kind, step }: CalledState,
  plan: readonly StepPlan[],
  result: unknown,
): Partial<SagaRecord> {
  if (kind === 'compensating') return { state: compensatingFrom(step - 1, plan) };
  const { name, isPivot } = must(plan[step], 'a step');
  const isLast = step + 1 === plan.length;
  return {
    state: isLast ? { kind: 'completed' } : at('running', step + 1),
    results: { ...results, [name]: result },
    // Stored, because a later version of the application may register another pivot.
    ...(isPivot && { isPastPivot: true }),
  };
}

function failed(
  { isPastPivot = false, effects }: SagaRecord,
  state: CalledState,
  plan: readonly StepPlan[],
  { error, thrown, isInDoubt = false }: FailedCall,
): Partial<SagaRecord> {
  const { kind: direction, step } = state;
  const failures = state.failures + 1;
  const { name, attemptsMax } = must(plan[step], 'a step');
  const doubt = isInDoubt || Object.hasOwn(effects, name) ? doubtOf(state, plan) : {};
  const isForwardOnly = isPastPivot || hasPivot(plan, step) || doubt.isPastPivot === true;
  const mustSucceed = direction === 'compensating' || isForwardOnly;
  const most = mustSucceed ? Math.max(attemptsMax, limits.sagaAttemptsMax) : attemptsMax;
  if (failures < most) return { state: { kind: direction, step, failures, lost: 0 }, ...doubt };
  if (mustSucceed) return { state: { kind: 'parked', direction, step, error, thrown }, ...doubt };
  return { state: compensatingFrom(step, plan), error, thrown };
}

/**
 * For a call that may have taken effect: if it is a pivot without compensation, the saga must never
 * compensate.
 */
function doubtOf({ kind, step }: CalledState, plan: readonly StepPlan[]): Partial<SagaRecord> {
  const isFinal = plan[step]?.isPivot === true && !plan[step].isCompensated;
  return kind === 'running' && isFinal ? { isPastPivot: true } : {};
}

function hasPivot(plan: readonly StepPlan[], steps: number): boolean {
  return plan.slice(0, steps).some(({ isPivot }) => isPivot);
}

/** Starts compensating at the last step up to `step` that has a compensation. */
function compensatingFrom(step: number, plan: readonly StepPlan[]): SagaState {
  const next = plan.slice(0, step + 1).findLastIndex(({ isCompensated }) => isCompensated);
  return next < 0 ? { kind: 'compensated' } : at('compensating', next);
}

function at(kind: Direction, step: number): SagaState {
  return { kind, step, failures: 0, lost: 0 };
}
