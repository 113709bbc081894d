/**
 * Is a history linearizable? Each partition is searched on its own, and the orders that were found
 * are joined into one. A search that reaches a limit is unknown, never a pass.
 */
import { assert } from '../../../runtime/base/index.js';
import { explainStuck, stuckAfter } from './explain.js';
import type { RecordedOperation } from './history.js';
import type { Model } from './model.js';
import { search } from './search.js';

export interface CheckLimit {
  /** Search steps per partition. It counts no time, so the verdict is the same on every machine. */
  readonly steps: number;
}

export type LinearizabilityVerdict<Input, Output> =
  | {
      readonly kind: 'linearizable';
      /** All answered operations, and the unanswered ones that must have taken effect. */
      readonly order: readonly RecordedOperation<Input, Output>[];
      readonly steps: number;
    }
  | {
      readonly kind: 'not-linearizable';
      readonly partition: string;
      readonly longest: readonly RecordedOperation<Input, Output>[];
      /** The candidates for the next operation; the model accepted none of them. */
      readonly stuck: readonly RecordedOperation<Input, Output>[];
      readonly text: string;
      readonly steps: number;
    }
  | {
      readonly kind: 'unknown';
      readonly partition: string;
      readonly text: string;
      readonly steps: number;
    };

/** Each step retains a few hundred bytes. */
const usualLimit: CheckLimit = { steps: 2_000_000 };

export function checkLinearizability<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly RecordedOperation<Input, Output>[],
  limit: CheckLimit = usualLimit,
): LinearizabilityVerdict<Input, Output> {
  let steps = 0;
  const orders: (readonly RecordedOperation<Input, Output>[])[] = [];
  let unknown: LinearizabilityVerdict<Input, Output> | null = null;
  for (const [partition, own] of partitionsOf(model, operations)) {
    const result = search(model, own, limit.steps);
    steps += result.steps;
    if (result.kind === 'found') {
      orders.push(result.longest);
    } else if (result.kind === 'impossible') {
      return notLinearizable(model, partition, own, result.longest, steps);
    } else {
      unknown ??= givenUp(partition, own.length, result.longest.length, steps);
    }
  }
  return unknown ?? { kind: 'linearizable', order: joined(orders), steps };
}

function partitionsOf<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly RecordedOperation<Input, Output>[],
): Map<string, RecordedOperation<Input, Output>[]> {
  const partitions = new Map<string, RecordedOperation<Input, Output>[]>();
  for (const operation of [...operations].sort((a, b) => a.invoked - b.invoked)) {
    const { input, outcome, invoked, returned } = operation;
    assert(invoked < returned, 'an operation returns after its invocation');
    // A read whose result never arrived constrains nothing.
    if (outcome.kind === 'open' && model.isObservation(input, outcome)) continue;
    const key = model.partition(input);
    const own = partitions.get(key);
    if (own === undefined) partitions.set(key, [operation]);
    else own.push(operation);
  }
  return partitions;
}

function notLinearizable<State, Input, Output>(
  model: Model<State, Input, Output>,
  partition: string,
  operations: readonly RecordedOperation<Input, Output>[],
  longest: readonly RecordedOperation<Input, Output>[],
  steps: number,
): LinearizabilityVerdict<Input, Output> {
  const stuck = stuckAfter(operations, longest);
  const text = explainStuck(model, partition, operations, longest, stuck);
  return { kind: 'not-linearizable', partition, longest, stuck, text, steps };
}

function givenUp<Input, Output>(
  partition: string,
  count: number,
  placed: number,
  steps: number,
): LinearizabilityVerdict<Input, Output> {
  const text =
    `unknown whether partition ${JSON.stringify(partition)} is linearizable: out of steps ` +
    `after ${steps} steps, ${placed} of ${count} operations placed`;
  return { kind: 'unknown', partition, text, steps };
}

/**
 * Merges the partitions' orders. Each operation is placed at the latest invocation among itself and
 * its predecessors, a point that lies within its call. Sorting by these points preserves each
 * partition's order, and real-time order between partitions.
 */
function joined<Input, Output>(
  orders: readonly (readonly RecordedOperation<Input, Output>[])[],
): RecordedOperation<Input, Output>[] {
  const placed = orders.flatMap((order) => {
    let moment = Number.NEGATIVE_INFINITY;
    return order.map((operation) => {
      moment = Math.max(moment, operation.invoked);
      return { operation, moment };
    });
  });
  // Equal points belong to one partition, and the stable sort keeps its order.
  return placed.sort((a, b) => a.moment - b.moment).map(({ operation }) => operation);
}
