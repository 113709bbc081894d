/**
 * A store of strings under string keys: get, put, append, delete, compare-and-set. Null is an
 * absent key; an append to one starts from the empty string. A state is the value of one key: by
 * locality (Herlihy and Wing 1990) a history is linearizable exactly when the part of each key is.
 */
import type { RecordedOperation } from './client-history.ts';

export type KeyValue = string | null;

export type KeyValueInput =
  | { readonly f: 'get'; readonly key: string }
  | { readonly f: 'put'; readonly key: string; readonly value: string }
  | { readonly f: 'append'; readonly key: string; readonly value: string }
  | { readonly f: 'delete'; readonly key: string }
  | { readonly f: 'cas'; readonly key: string; readonly from: KeyValue; readonly to: KeyValue };

/** A get returns the value, a compare-and-set whether it found `from`, the others true. */
export type KeyValueOutput = KeyValue | boolean;

export type KeyValueOperation = RecordedOperation<KeyValueInput, KeyValueOutput>;
type KeyValueCall = Pick<KeyValueOperation, 'input' | 'outcome'>;

/** The result of `step` for an answer that the store could not have given. */
export const refused: unique symbol = Symbol('refused');

/** The state after the operation. An unanswered operation is valid in every state. */
export function step(state: KeyValue, { input, outcome }: KeyValueCall): KeyValue | typeof refused {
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

/** True if the operation never changes the state: a read, or a failed compare-and-set. */
export function isObservation({ input, outcome }: KeyValueCall): boolean {
  return input.f === 'get' || (outcome.kind === 'answered' && outcome.output === false);
}

export function describe({ input, outcome }: KeyValueCall): string {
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
export function shown(value: KeyValueOutput): string {
  if (value === null) return 'absent';
  if (typeof value === 'boolean') return String(value);
  if (value.length <= 64) return JSON.stringify(value);
  return `${JSON.stringify(value.slice(0, 24))}..${JSON.stringify(value.slice(-40))}`;
}
