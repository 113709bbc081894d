/** Proves an order: it is complete, keeps real time, and a plain store answers the same. */
import { assert } from '../../../../src/runtime/base/index.js';
import type { RecordedOperation } from '../../../../src/tools/checker/linearizability/history.js';
import type {
  KeyValueInput,
  KeyValueOutput,
} from '../../../../src/tools/checker/linearizability/key-value-model.js';
import { PlainStore } from './plain-store.js';

type KeyValueOperation = RecordedOperation<KeyValueInput, KeyValueOutput>;

export function assertExplains(
  order: readonly KeyValueOperation[],
  operations: readonly KeyValueOperation[],
): void {
  const placed = new Set(order);
  const known = new Set(operations);
  assert(placed.size === order.length, 'nothing is placed twice');
  for (const operation of order) assert(known.has(operation), 'only what was done is placed');
  for (const operation of operations) {
    const { outcome } = operation;
    assert(outcome.kind === 'open' || placed.has(operation), 'all that was answered is placed');
  }
  let latestCall = Number.NEGATIVE_INFINITY;
  for (const { invoked, returned } of order) {
    latestCall = Math.max(latestCall, invoked);
    assert(latestCall < returned, 'nothing comes after what was called when it had returned');
  }
  const store = new PlainStore();
  for (const { input, outcome } of order) {
    const answer = store.apply(input);
    assert(outcome.kind === 'open' || answer === outcome.output, 'the answers are the same');
  }
}
