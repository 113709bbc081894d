/** Proves the orders of the keys: they are complete, keep real time, and a plain store agrees. */
import { assert } from '../../../../src/runtime/base/index.ts';
import type { KeyValueOperation } from '../../../../src/tools/checker/linearizability/key-value-model.ts';
import { PlainStore } from './plain-store.ts';

export function assertExplains(
  orders: readonly (readonly KeyValueOperation[])[],
  operations: readonly KeyValueOperation[],
): void {
  const order = orders.flat();
  const placed = new Set(order);
  const known = new Set(operations);
  assert(placed.size === order.length, 'nothing is placed twice');
  for (const operation of order) assert(known.has(operation), 'only what was done is placed');
  for (const operation of operations) {
    const { outcome } = operation;
    assert(outcome.kind === 'open' || placed.has(operation), 'all that was answered is placed');
  }
  const latestCalls = new Map<string, number>();
  for (const { input, invoked, returned } of order) {
    const latestCall = Math.max(latestCalls.get(input.key) ?? invoked, invoked);
    latestCalls.set(input.key, latestCall);
    assert(latestCall < returned, 'nothing comes after what was called when it had returned');
  }
  const store = new PlainStore();
  for (const { input, outcome } of order) {
    const answer = store.apply(input);
    assert(outcome.kind === 'open' || answer === outcome.output, 'the answers are the same');
  }
}
