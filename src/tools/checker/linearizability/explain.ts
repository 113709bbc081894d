/** Explains in words why a history is not linearizable. */
import { must } from '../../../runtime/base/index.js';
import type { RecordedOperation } from './history.js';
import { type Model, type RefusedStep, refused } from './model.js';

/** How many of the placed operations are shown. */
const shownMax = 12;

/** The answered operations that real-time order allows next, after the placed ones. */
export function stuckAfter<Input, Output>(
  operations: readonly RecordedOperation<Input, Output>[],
  placed: readonly RecordedOperation<Input, Output>[],
): RecordedOperation<Input, Output>[] {
  const done = new Set(placed);
  const left = operations.filter(
    (operation) => operation.outcome.kind === 'answered' && !done.has(operation),
  );
  const firstReturn = left.reduce((least, { returned }) => Math.min(least, returned), Infinity);
  return left.filter(({ invoked }) => invoked < firstReturn);
}

export function explainStuck<State, Input, Output>(
  model: Model<State, Input, Output>,
  partition: string,
  operations: readonly RecordedOperation<Input, Output>[],
  placed: readonly RecordedOperation<Input, Output>[],
  stuck: readonly RecordedOperation<Input, Output>[],
): string {
  const line = ({ process, input, outcome, invoked, returned }: RecordedOperation<Input, Output>) =>
    `  process ${process}: ${model.describe(input, outcome)}  [${invoked}, ${
      outcome.kind === 'open' ? 'never' : returned
    }]`;
  const answered = operations.filter(({ outcome }) => outcome.kind === 'answered').length;
  const placedAnswered = placed.filter(({ outcome }) => outcome.kind === 'answered').length;
  const hidden = placed.length - Math.min(placed.length, shownMax);
  return [
    `partition ${JSON.stringify(partition)} is not linearizable: of ${answered} answered ` +
      `operations at most ${placedAnswered} can be put in an order`,
    ...(hidden > 0 ? [`  (${hidden} before)`] : []),
    ...placed.slice(hidden).map(line),
    `then the state is ${model.describeState(stateAfter(model, placed))}, and next would have to be`,
    ...stuck.map(line),
  ].join('\n');
}

function stateAfter<State, Input, Output>(
  model: Model<State, Input, Output>,
  order: readonly RecordedOperation<Input, Output>[],
): State {
  return order.reduce<State>((state, { input, outcome }) => {
    const next: State | RefusedStep = model.step(state, input, outcome);
    return must(next === refused ? null : { next }, 'the model accepts the order').next;
  }, model.initial);
}
