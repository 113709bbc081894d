/** A register with compare-and-set; its value is nil or an integer. */
import type { OperationOutcome } from '../../../../src/tools/checker/linearizability/history.js';
import {
  type Model,
  type RefusedStep,
  refused,
} from '../../../../src/tools/checker/linearizability/model.js';

export type RegisterValue = number | null;

export type RegisterInput =
  | { readonly f: 'read' }
  | { readonly f: 'write'; readonly value: RegisterValue }
  | { readonly f: 'cas'; readonly from: RegisterValue; readonly to: RegisterValue };

/** A read answers the value, a write true, a compare-and-set whether it found `from`. */
export type RegisterOutput = RegisterValue | boolean;

function step(
  state: RegisterValue,
  input: RegisterInput,
  outcome: OperationOutcome<RegisterOutput>,
): RegisterValue | RefusedStep {
  switch (input.f) {
    case 'read':
      return outcome.kind === 'open' || outcome.output === state ? state : refused;
    case 'write':
      return input.value;
    case 'cas': {
      const found = state === input.from;
      if (outcome.kind === 'answered' && outcome.output !== found) return refused;
      return found ? input.to : state;
    }
  }
}

function describe(input: RegisterInput, outcome: OperationOutcome<RegisterOutput>): string {
  const answer = outcome.kind === 'open' ? '?' : shown(outcome.output);
  switch (input.f) {
    case 'read':
      return `read -> ${answer}`;
    case 'write':
      return `write ${shown(input.value)} -> ${answer}`;
    case 'cas':
      return `cas ${shown(input.from)} ${shown(input.to)} -> ${answer}`;
  }
}

function shown(value: RegisterOutput): string {
  return value === null ? 'nil' : String(value);
}

export const registerModel: Model<RegisterValue, RegisterInput, RegisterOutput> = {
  initial: null,
  step,
  equal: (a, b) => a === b,
  hash: (state) => (state === null ? 0x9e3779b9 : Math.imul(state + 1, 0x85ebca6b)),
  partition: () => '',
  isObservation: ({ f }, outcome) =>
    f === 'read' || (outcome.kind === 'answered' && outcome.output === false),
  describe,
  describeState: shown,
};
