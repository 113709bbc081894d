/**
 * Is a history linearizable? Each partition is searched on its own, and the orders that were found
 * are joined into one. A search that reaches a limit is unknown, never a pass.
 */
import { assert, groupBy } from '../../../runtime/base/index.js';
import { explainStuck, stuckAfter } from './explain.js';
import type { RecordedOperation } from './history.js';
import type { Model } from './model.js';
import { search } from './search.js';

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
const usualSteps = 2_000_000;

/** `stepsMax` is per partition. It counts no time, so the verdict is the same on every machine. */
export function checkLinearizability<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly RecordedOperation<Input, Output>[],
  stepsMax = usualSteps,
): LinearizabilityVerdict<Input, Output> {
  let steps = 0;
  const orders: (readonly RecordedOperation<Input, Output>[])[] = [];
  let unknown: LinearizabilityVerdict<Input, Output> | null = null;
  for (const [partition, own] of partitionsOf(model, operations)) {
    const { kind, longest, steps: taken } = search(model, own, stepsMax);
    steps += taken;
    if (kind === 'found') {
      orders.push(longest);
    } else if (kind === 'impossible') {
      const stuck = stuckAfter(own, longest);
      const text = explainStuck(model, partition, own, longest, stuck);
      return { kind: 'not-linearizable', partition, longest, stuck, text, steps };
    } else {
      const text =
        `unknown whether partition ${JSON.stringify(partition)} is linearizable: out of steps ` +
        `after ${steps} steps, ${longest.length} of ${own.length} operations placed`;
      unknown ??= { kind: 'unknown', partition, text, steps };
    }
  }
  return unknown ?? { kind: 'linearizable', order: joined(orders), steps };
}

function partitionsOf<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly RecordedOperation<Input, Output>[],
): Map<string, RecordedOperation<Input, Output>[]> {
  const constraining = operations.filter(({ input, outcome, invoked, returned }) => {
    assert(invoked < returned, 'an operation returns after its invocation');
    // A read whose result never arrived constrains nothing.
    return outcome.kind !== 'open' || !model.isObservation(input, outcome);
  });
  constraining.sort((a, b) => a.invoked - b.invoked);
  return groupBy(constraining, ({ input }) => model.partition(input));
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
