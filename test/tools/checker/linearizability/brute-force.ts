/**
 * The definition itself, for tiny histories: every order of the answered operations and of any
 * of the open ones is tried, one real-time rule and a plain store decide.
 */
import type { RecordedOperation } from '../../../../src/tools/checker/linearizability/client-history.ts';
import type {
  KeyValueInput,
  KeyValueOutput,
} from '../../../../src/tools/checker/linearizability/key-value-model.ts';
import { PlainStore } from './plain-store.ts';

type KeyValueOperation = RecordedOperation<KeyValueInput, KeyValueOutput>;

export function isLinearizableByDefinition(operations: readonly KeyValueOperation[]): boolean {
  return someOrder(new PlainStore(), operations);
}

function someOrder(store: PlainStore, left: readonly KeyValueOperation[]): boolean {
  if (left.every(({ outcome }) => outcome.kind === 'open')) return true;
  return left.some((operation) => {
    const others = left.filter((other) => other !== operation);
    if (others.some((other) => other.returned < operation.invoked)) return false;
    const next = store.clone();
    const answer = next.apply(operation.input);
    const { outcome } = operation;
    return (outcome.kind === 'open' || answer === outcome.output) && someOrder(next, others);
  });
}
