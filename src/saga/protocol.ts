/**
 * The protocol of a saga as a pure function: the next record after a step's function has returned,
 * failed, or was lost with its process. The record names the function to call next.
 *
 *   running 0 -> running 1 -> ... -> completed
 *      | failed        | failed
 *      v               v
 *   compensating 0 <- compensating 1      -> compensated
 *
 * A step that failed is compensated, too: its call may have taken effect. A function that has to
 * succeed is called again, and the saga is parked when it failed too often.
 */
import { must } from '../base/index.js';
import { limits } from '../config/index.js';
import type { Direction, SagaRecord, SagaState } from './saga-record.js';

/** The properties of a step that the protocol needs. */
export interface StepPlan {
  readonly name: string;
  readonly attemptsMax: number;
  readonly isPivot: boolean;
  readonly isCompensated: boolean;
}

export type SagaEvent =
  /** The function returned. */
  | { readonly kind: 'answered'; readonly result: unknown }
  | { readonly kind: 'failed'; readonly error: string }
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
    return { state: at(state.direction, state.step) };
  }
  const { kind: direction, step } = state;
  switch (event.kind) {
    case 'answered':
      return answered(record, state, plan, event.result);
    case 'failed':
      return failed(state, plan, event.error);
    case 'claimed': {
      if (state.lost < limits.sagaCallsLostMax)
        return { state: { ...state, lost: state.lost + 1 } };
      const { name } = must(plan[step], 'a step');
      return failed(state, plan, `${name}: the process ended ${state.lost} times during its call`);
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
  const { name } = must(plan[step], 'a step');
  const isLast = step + 1 === plan.length;
  return {
    state: isLast ? { kind: 'completed' } : at('running', step + 1),
    results: { ...results, [name]: result },
  };
}

function failed(state: CalledState, plan: readonly StepPlan[], error: string): Partial<SagaRecord> {
  const { kind: direction, step } = state;
  const failures = state.failures + 1;
  const isForwardOnly = plan.slice(0, step).some(({ isPivot }) => isPivot);
  const mustSucceed = direction === 'compensating' || isForwardOnly;
  const { attemptsMax } = must(plan[step], 'a step');
  const most = mustSucceed ? Math.max(attemptsMax, limits.sagaAttemptsMax) : attemptsMax;
  if (failures < most) return { state: { kind: direction, step, failures, lost: 0 } };
  if (mustSucceed) return { state: { kind: 'parked', direction, step, error } };
  return { state: compensatingFrom(step, plan), error };
}

/** The last step up to this one that can be compensated. */
function compensatingFrom(step: number, plan: readonly StepPlan[]): SagaState {
  const next = plan.slice(0, step + 1).findLastIndex(({ isCompensated }) => isCompensated);
  return next < 0 ? { kind: 'compensated' } : at('compensating', next);
}

function at(kind: Direction, step: number): SagaState {
  return { kind, step, failures: 0, lost: 0 };
}
