/**
 * Is a history linearizable? Each partition is searched on its own, and the orders that were found
 * are joined into one. A search that reaches a limit is unknown, never a pass.
 */
import { assert } from '../../../runtime/base/index.js';
import type { Clock } from '../../../runtime/io/index.js';
import { explainStuck, stuckAfter } from './explain.js';
import type { RecordedOperation } from './history.js';
import type { Model } from './model.js';
import { type SearchBudget, type SearchResult, search } from './search.js';

export interface CheckLimit {
  /** Operations tried in one partition; alone, the verdict is the same on every machine. */
  readonly steps: number;
  /** For the whole check. */
  readonly time?: { readonly clock: Clock; readonly ms: number };
}

export type LinearizabilityVerdict<Input, Output> =
  | {
      readonly kind: 'linearizable';
      /** All that was answered, and what else must have happened. */
      readonly order: readonly RecordedOperation<Input, Output>[];
      readonly steps: number;
    }
  | {
      readonly kind: 'not-linearizable';
      readonly partition: string;
      readonly longest: readonly RecordedOperation<Input, Output>[];
      /** One of them had to come next, and none could. */
      readonly stuck: readonly RecordedOperation<Input, Output>[];
      readonly text: string;
      readonly steps: number;
    }
  | {
      readonly kind: 'unknown';
      readonly limit: 'steps' | 'time';
      readonly partition: string;
      readonly text: string;
      readonly steps: number;
    };

/** A step keeps a few hundred bytes. */
const usualLimit: CheckLimit = { steps: 2_000_000 };
const stepsBetweenLooks = 256;

export function checkLinearizability<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly RecordedOperation<Input, Output>[],
  limit: CheckLimit = usualLimit,
): LinearizabilityVerdict<Input, Output> {
  const meter = new StepMeter(limit);
  const orders: (readonly RecordedOperation<Input, Output>[])[] = [];
  let unknown: LinearizabilityVerdict<Input, Output> | null = null;
  for (const [partition, own] of partitionsOf(model, operations)) {
    const result = search(model, own, meter.newBudget());
    if (result.kind === 'found') {
      orders.push(result.order);
    } else if (result.kind === 'impossible') {
      return notLinearizable(model, partition, own, result.longest, meter.steps);
    } else {
      unknown ??= givenUp(partition, own.length, result, meter.steps);
    }
  }
  return unknown ?? { kind: 'linearizable', order: joined(orders), steps: meter.steps };
}

class StepMeter {
  readonly #limit: CheckLimit;
  readonly #endMs: number;
  steps = 0;

  constructor(limit: CheckLimit) {
    this.#limit = limit;
    const { time } = limit;
    this.#endMs =
      time === undefined ? Number.POSITIVE_INFINITY : time.clock.monotonicMs() + time.ms;
  }

  newBudget(): SearchBudget {
    let left = this.#limit.steps;
    return () => {
      if (left-- <= 0) return 'steps';
      if (this.steps++ % stepsBetweenLooks !== 0) return null;
      const { time } = this.#limit;
      return time !== undefined && time.clock.monotonicMs() >= this.#endMs ? 'time' : null;
    };
  }
}

function partitionsOf<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly RecordedOperation<Input, Output>[],
): Map<string, RecordedOperation<Input, Output>[]> {
  const partitions = new Map<string, RecordedOperation<Input, Output>[]>();
  for (const operation of [...operations].sort((a, b) => a.invoked - b.invoked)) {
    const { input, outcome, invoked, returned } = operation;
    assert(invoked < returned, 'an operation returns after its invocation');
    // An observation that nobody heard of says nothing.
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
  result: Extract<SearchResult<Input, Output>, { kind: 'given-up' }>,
  steps: number,
): LinearizabilityVerdict<Input, Output> {
  const { limit, longest } = result;
  const text =
    `unknown whether partition ${JSON.stringify(partition)} is linearizable: out of ${limit} ` +
    `after ${steps} steps, ${longest.length} of ${count} operations placed`;
  return { kind: 'unknown', limit, partition, text, steps };
}

/**
 * One order of all partitions. In its own order an operation may happen as soon as it and all
 * before it were invoked, and that moment lies within its call: sorted by these moments, each
 * partition keeps its order, and real time is kept between them.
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
  // Equal moments are of one partition, whose order a stable sort keeps.
  return placed.sort((a, b) => a.moment - b.moment).map(({ operation }) => operation);
}
