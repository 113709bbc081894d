/**
 * Is a history linearizable? Each key is searched on its own. A search that reaches a limit is
 * unknown, never a pass.
 */
import { assert } from '../../../runtime/base/index.ts';
import {
  describe,
  isObservation,
  type KeyValue,
  type KeyValueOperation,
  refused,
  shown,
  step,
} from './key-value-model.ts';
import { search } from './search.ts';

export type LinearizabilityVerdict =
  | {
      readonly kind: 'linearizable';
      /** For each key: all answered operations, and the unanswered ones that took effect. */
      readonly orders: readonly (readonly KeyValueOperation[])[];
      readonly steps: number;
    }
  | {
      readonly kind: 'not-linearizable' | 'unknown';
      readonly text: string;
      readonly steps: number;
    };

/** Each step retains a few hundred bytes. */
const usualSteps = 2_000_000;

/** `stepsMax` is per key. It counts no time, so the verdict is the same on every machine. */
export function checkLinearizability(
  operations: readonly KeyValueOperation[],
  stepsMax = usualSteps,
): LinearizabilityVerdict {
  let steps = 0;
  const orders: (readonly KeyValueOperation[])[] = [];
  let unknown: LinearizabilityVerdict | null = null;
  for (const [key, own] of operationsByKey(operations)) {
    const { kind, longest, steps: taken } = search(own, stepsMax);
    steps += taken;
    if (kind === 'found') {
      orders.push(longest);
    } else if (kind === 'impossible') {
      return { kind: 'not-linearizable', text: explainStuck(key, own, longest), steps };
    } else {
      const text =
        `unknown whether partition ${JSON.stringify(key)} is linearizable: out of steps ` +
        `after ${steps} steps, ${longest.length} of ${own.length} operations placed`;
      unknown ??= { kind: 'unknown', text, steps };
    }
  }
  return unknown ?? { kind: 'linearizable', orders, steps };
}

function operationsByKey(operations: readonly KeyValueOperation[]) {
  const constraining = operations.filter((operation) => {
    assert(operation.invoked < operation.returned, 'an operation returns after its invocation');
    // A read whose result never arrived constrains nothing.
    return operation.outcome.kind !== 'open' || !isObservation(operation);
  });
  constraining.sort((a, b) => a.invoked - b.invoked);
  return Map.groupBy(constraining, ({ input }) => input.key);
}

/** How many of the placed operations are shown. */
const shownMax = 12;

/** Explains in words why a history is not linearizable. */
function explainStuck(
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
