/**
 * The valid answers of an object, as a pure function over immutable states. A model describes one
 * partition: by locality (Herlihy and Wing 1990) a history is linearizable exactly when the part of
 * each partition is.
 */
import type { OperationOutcome } from './history.js';

/** The result of `step` for an answer that the object could not have given. */
export const refused: unique symbol = Symbol('refused');
export type RefusedStep = typeof refused;

export interface Model<State, Input, Output> {
  readonly initial: State;
  /** The state after the operation. An unanswered operation is valid in every state. */
  readonly step: (
    state: State,
    input: Input,
    outcome: OperationOutcome<Output>,
  ) => State | RefusedStep;
  readonly equal: (a: State, b: State) => boolean;
  /** 32 bits; equal states have equal hashes. */
  readonly hash: (state: State) => number;
  /** The partition of an input; operations in different partitions touch different objects. */
  readonly partition: (input: Input) => string;
  /** True if the operation never changes the state: a read, or a failed compare-and-set. */
  readonly isObservation: (input: Input, outcome: OperationOutcome<Output>) => boolean;
  readonly describe: (input: Input, outcome: OperationOutcome<Output>) => string;
  readonly describeState: (state: State) => string;
}

/** FNV-1a over the UTF-16 units of a text, for `hash`. */
export function hashText(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  }
  return hash;
}
