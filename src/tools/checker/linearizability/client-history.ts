/**
 * The calls and results of clients, in the order of real time. The recorder stores a list of
 * events; an operation is its invocation joined with its completion, if it has one.
 */
import { assert, must } from '../../../runtime/base/index.ts';

interface EventOrigin {
  readonly process: number;
  /** Nanoseconds since an arbitrary start that all processes of a history share. */
  readonly time: number;
}

/** `fail`: certainly no effect. `info`: unknown outcome; its process makes no further calls. */
export type ClientEvent<Input, Output> = EventOrigin &
  (
    | { readonly type: 'invoke'; readonly input: Input }
    | { readonly type: 'ok'; readonly output: Output }
    | { readonly type: 'fail' | 'info' }
  );

export type ClientHistory<Input, Output> = readonly ClientEvent<Input, Output>[];

/** `open`: it was never answered, and may take effect at any time after its invocation. */
export type OperationOutcome<Output> =
  { readonly kind: 'answered'; readonly output: Output } | { readonly kind: 'open' };

export interface RecordedOperation<Input, Output> {
  readonly process: number;
  readonly input: Input;
  readonly outcome: OperationOutcome<Output>;
  /** Position of its invocation among all events. */
  readonly invoked: number;
  /** Position of its completion; infinity for an open one. */
  readonly returned: number;
}

/** Operations by invocation; those that certainly had no effect are left out. */
export function operationsOf<Input, Output>(
  history: ClientHistory<Input, Output>,
): RecordedOperation<Input, Output>[] {
  const operations = new Map<number, RecordedOperation<Input, Output>>();
  const running = new Map<number, number>();
  const retired = new Set<number>();
  history.forEach((event, at) => {
    const { process } = event;
    if (event.type === 'invoke') {
      assert(!running.has(process), `process ${process} does one thing at a time`);
      assert(!retired.has(process), `process ${process} ended with an unknown outcome`);
      running.set(process, at);
      const outcome = { kind: 'open' } as const;
      const returned = Number.POSITIVE_INFINITY;
      operations.set(at, { process, input: event.input, outcome, invoked: at, returned });
      return;
    }
    const invoked = must(running.get(process), `event ${at} completes nothing`);
    running.delete(process);
    if (event.type === 'info') retired.add(process);
    if (event.type === 'fail') operations.delete(invoked);
    if (event.type !== 'ok') return;
    const outcome = { kind: 'answered', output: event.output } as const;
    operations.set(invoked, {
      ...must(operations.get(invoked), 'an operation'),
      outcome,
      returned: at,
    });
  });
  return [...operations.values()];
}

interface OperationEnd {
  readonly operation: number;
  readonly time: number;
  readonly isReturn: boolean;
}

/**
 * Merges the operations of recordings that share a clock. At equal times invocations sort first, so
 * ties count as concurrent and never cause a false violation.
 */
export function mergedOperationsOf<Input, Output>(
  histories: readonly ClientHistory<Input, Output>[],
): RecordedOperation<Input, Output>[] {
  const operations: RecordedOperation<Input, Output>[] = [];
  const ends: OperationEnd[] = [];
  for (const history of histories) {
    const timeAt = (position: number): number => must(history[position], 'an event').time;
    for (const own of operationsOf(history)) {
      const operation = operations.push(own) - 1;
      ends.push({ operation, time: timeAt(own.invoked), isReturn: false });
      if (own.outcome.kind === 'open') continue;
      ends.push({ operation, time: timeAt(own.returned), isReturn: true });
    }
  }
  ends.sort((a, b) => a.time - b.time || Number(a.isReturn) - Number(b.isReturn));
  ends.forEach(({ operation, isReturn }, at) => {
    const own = must(operations[operation], 'an operation');
    operations[operation] = isReturn ? { ...own, returned: at } : { ...own, invoked: at };
  });
  return operations.sort((a, b) => a.invoked - b.invoked);
}
