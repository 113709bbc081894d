/**
 * A store of strings under string keys: get, put, append, delete, compare-and-set. Null is an
 * absent key; an append to one starts from the empty string. Partitioned by key, so a state is
 * the value of one key.
 */
import type { OperationOutcome } from './history.js';
import { hashText, type Model, type RefusedStep, refused } from './model.js';

export type KeyValue = string | null;

export type KeyValueInput =
  | { readonly f: 'get'; readonly key: string }
  | { readonly f: 'put'; readonly key: string; readonly value: string }
  | { readonly f: 'append'; readonly key: string; readonly value: string }
  | { readonly f: 'delete'; readonly key: string }
  | { readonly f: 'cas'; readonly key: string; readonly from: KeyValue; readonly to: KeyValue };

/** A get returns the value, a compare-and-set whether it found `from`, the others true. */
export type KeyValueOutput = KeyValue | boolean;

function step(
  state: KeyValue,
  input: KeyValueInput,
  outcome: OperationOutcome<KeyValueOutput>,
): KeyValue | RefusedStep {
  switch (input.f) {
    case 'get':
      return outcome.kind === 'open' || outcome.output === state ? state : refused;
    case 'put':
      return input.value;
    case 'append':
      return (state ?? '') + input.value;
    case 'delete':
      return null;
    case 'cas': {
      const found = state === input.from;
      if (outcome.kind === 'answered' && outcome.output !== found) return refused;
      return found ? input.to : state;
    }
  }
}

function describe(input: KeyValueInput, outcome: OperationOutcome<KeyValueOutput>): string {
  const answer = outcome.kind === 'open' ? '?' : shown(outcome.output);
  const { f, key } = input;
  switch (f) {
    case 'get':
    case 'delete':
      return `${f} ${key} -> ${answer}`;
    case 'put':
    case 'append':
      return `${f} ${key} ${shown(input.value)} -> ${answer}`;
    case 'cas':
      return `cas ${key} ${shown(input.from)} ${shown(input.to)} -> ${answer}`;
  }
}

/** Long values keep their start, which may name a write, and their end, where appends are seen. */
function shown(value: KeyValueOutput): string {
  if (value === null) return 'absent';
  if (typeof value === 'boolean') return String(value);
  if (value.length <= 64) return JSON.stringify(value);
  return `${JSON.stringify(value.slice(0, 24))}..${JSON.stringify(value.slice(-40))}`;
}

export type KeyValueModel = Model<KeyValue, KeyValueInput, KeyValueOutput>;

export const keyValueModel: KeyValueModel = {
  initial: null,
  step,
  equal: (a, b) => a === b,
  hash: (state) => (state === null ? 0x9e3779b9 : hashText(state)),
  partition: ({ key }) => key,
  isObservation: ({ f }, outcome) =>
    f === 'get' || (outcome.kind === 'answered' && outcome.output === false),
  describe,
  describeState: shown,
};
