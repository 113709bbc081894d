/** Explains in words why a history is not linearizable. */
import { assert } from '../../../runtime/base/index.js';
import {
  describe,
  type KeyValue,
  type KeyValueOperation,
  refused,
  shown,
  step,
} from './key-value-model.js';

/** How many of the placed operations are shown. */
const shownMax = 12;

export function explainStuck(
  key: string,
  operations: readonly KeyValueOperation[],
  placed: readonly KeyValueOperation[],
): string {
  const answered = operations.filter(({ outcome }) => outcome.kind === 'answered');
  const done = new Set(placed);
  const left = answered.filter((operation) => !done.has(operation));
  const firstReturn = left.reduce((least, { returned }) => Math.min(least, returned), Infinity);
  /** The answered operations that real-time order allows next, after the placed ones. */
  const stuck = left.filter(({ invoked }) => invoked < firstReturn);
  const hidden = placed.length - Math.min(placed.length, shownMax);
  return [
    `partition ${JSON.stringify(key)} is not linearizable: of ${answered.length} answered ` +
      `operations at most ${answered.length - left.length} can be put in an order`,
    ...(hidden > 0 ? [`  (${hidden} before)`] : []),
    ...placed.slice(hidden).map(lineOf),
    `then the state is ${shown(stateAfter(placed))}, and next would have to be`,
    ...stuck.map(lineOf),
  ].join('\n');
}

function lineOf(operation: KeyValueOperation): string {
  const { process, outcome, invoked, returned } = operation;
  const end = outcome.kind === 'open' ? 'never' : returned;
  return `  process ${process}: ${describe(operation)}  [${invoked}, ${end}]`;
}

function stateAfter(order: readonly KeyValueOperation[]): KeyValue {
  return order.reduce<KeyValue>((state, operation) => {
    const next = step(state, operation);
    assert(next !== refused, 'the model accepts the order');
    return next;
  }, null);
}
