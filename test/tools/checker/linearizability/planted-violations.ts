/**
 * Turns a good history into one that no order explains, each in a way that storage fails. A plant
 * changes what a read answered, or adds reads of a new process, where the history itself proves
 * that the answer is impossible: values are written once, so a value names its write.
 */

import type { RandomStream } from '../../../../src/runtime/io/index.ts';
import {
  operationsOf,
  type RecordedOperation,
} from '../../../../src/tools/checker/linearizability/client-history.ts';
import type {
  KeyValue,
  KeyValueInput,
  KeyValueOutput,
} from '../../../../src/tools/checker/linearizability/key-value-model.ts';
import type { KeyValueEvent } from './random-history.ts';

type KeyValueOperation = RecordedOperation<KeyValueInput, KeyValueOutput>;
type Events = readonly KeyValueEvent[];

/** Null where the history offers no place for it. */
export type Plant = (events: Events, random: RandomStream) => Events | null;

interface Put extends KeyValueOperation {
  readonly input: Extract<KeyValueInput, { readonly f: 'put' }>;
}

const isPut = (operation: KeyValueOperation): operation is Put => operation.input.f === 'put';
const isAnswered = ({ outcome }: KeyValueOperation): boolean => outcome.kind === 'answered';

function pick<T>(random: RandomStream, items: readonly T[]): T | null {
  return items.length === 0 ? null : (items[random.below(items.length)] ?? null);
}

function answerOf({ outcome }: KeyValueOperation): KeyValueOutput | undefined {
  return outcome.kind === 'answered' ? outcome.output : undefined;
}

/** Reads by a process of their own, one after the other, at random places behind `after`. */
function addReads(
  events: Events,
  random: RandomStream,
  after: number,
  key: string,
  values: readonly KeyValue[],
): Events {
  const process = 1 + Math.max(...events.map((event) => event.process));
  const result = [...events];
  let at = after + 1;
  for (const value of values) {
    at += random.below(Math.min(6, result.length - at) + 1);
    const invoke = { process, time: 0, type: 'invoke', input: { f: 'get', key } } as const;
    result.splice(at, 0, invoke);
    at += 1 + random.below(Math.min(6, result.length - at - 1) + 1);
    result.splice(at, 0, { process, time: 0, type: 'ok', output: value });
    at++;
  }
  return result.map((event, time) => ({ ...event, time }));
}

function withAnswer(events: Events, read: KeyValueOperation, output: KeyValue): Events {
  return events.map((event, at) =>
    at === read.returned ? { ...event, type: 'ok', output } : event,
  );
}

/** A put, and an acknowledged one of the same key that began after it had returned. */
function overwritten(operations: readonly KeyValueOperation[]): (readonly [Put, Put])[] {
  const puts = operations.filter(isPut).filter(isAnswered);
  return puts.flatMap((old) =>
    puts
      .filter((put) => put.input.key === old.input.key && put.invoked > old.returned)
      .map((put) => [old, put] as const),
  );
}

/** A read that is there already answers what was overwritten before it began. */
const staleRead: Plant = (events, random) => {
  const operations = operationsOf(events);
  const reads = operations.filter(({ input }) => input.f === 'get').filter(isAnswered);
  const choices = overwritten(operations).flatMap(([old, put]) =>
    reads
      .filter((read) => read.input.key === put.input.key && read.invoked > put.returned)
      .map((read) => ({ old, read })),
  );
  const choice = pick(random, choices);
  return choice && withAnswer(events, choice.read, choice.old.input.value);
};

/** Nobody ever saw an acknowledged write, and a later read still finds the value before it. */
const lostWrite: Plant = (events, random) => {
  const operations = operationsOf(events);
  const seen = new Set(operations.map(answerOf));
  const choices = overwritten(operations).filter(([, put]) => !seen.has(put.input.value));
  const choice = pick(random, choices);
  if (choice === null) return null;
  const [old, put] = choice;
  return addReads(events, random, put.returned, put.input.key, [old.input.value]);
};

/** A value is seen, then another one, then the first again: it was written twice. */
const doubleWrite: Plant = (events, random) => {
  const operations = operationsOf(events);
  const puts = operations.filter(isPut);
  const choices = operations
    .filter(({ input }) => input.f === 'get')
    .flatMap((read) => {
      const first = puts.find(({ input }) => input.value === answerOf(read));
      if (first === undefined) return [];
      const { key } = read.input;
      return puts
        .filter((put) => put !== first && put.input.key === key && put.invoked > read.returned)
        .filter(isAnswered)
        .map((put) => ({ first, put }));
    });
  const choice = pick(random, choices);
  if (choice === null) return null;
  const { first, put } = choice;
  const values = [put.input.value, first.input.value];
  return addReads(events, random, put.invoked, put.input.key, values);
};

/** A read answers what was written after it had returned. */
const futureRead: Plant = (events, random) => {
  const operations = operationsOf(events);
  const puts = operations.filter(isPut);
  const choices = operations
    .filter(({ input }) => input.f === 'get')
    .filter(isAnswered)
    .flatMap((read) =>
      puts
        .filter((put) => put.input.key === read.input.key && put.invoked > read.returned)
        .map((put) => ({ read, put })),
    );
  const choice = pick(random, choices);
  return choice && withAnswer(events, choice.read, choice.put.input.value);
};

/** One append returned before another began, and a read finds them the other way round. */
const reordered: Plant = (events, random) => {
  const reads = operationsOf(events).flatMap((read) => {
    const answer = answerOf(read);
    const parts = typeof answer === 'string' ? answer.split('.').slice(0, -1) : [];
    return read.input.f === 'get' && parts.length > 1 ? [{ read, parts }] : [];
  });
  const append = new Map(
    operationsOf(events).flatMap((operation) =>
      operation.input.f === 'append' ? [[operation.input.value, operation] as const] : [],
    ),
  );
  const choices = reads.flatMap(({ read, parts }) =>
    parts.slice(1).flatMap((later, at) => {
      const [a, b] = [append.get(`${parts[at]}.`), append.get(`${later}.`)];
      const inOrder = a !== undefined && b !== undefined && a.returned < b.invoked;
      const swapped = parts.with(at, later).with(at + 1, parts[at] ?? '');
      return inOrder ? [{ read, value: swapped.map((part) => `${part}.`).join('') }] : [];
    }),
  );
  const choice = pick(random, choices);
  return choice && withAnswer(events, choice.read, choice.value);
};

/**
 * One write of a key ended with an unknown outcome, a later one was acknowledged, and then the
 * key is absent, which nobody asked for.
 */
const lostAfterUnknown: Plant = (events, random) => {
  const operations = operationsOf(events);
  const puts = operations.filter(isPut);
  const removed = new Set(
    operations.filter(({ input }) => input.f === 'delete').map(({ input }) => input.key),
  );
  const choices = puts.filter(
    (put) =>
      isAnswered(put) &&
      !removed.has(put.input.key) &&
      puts.some(
        (other) =>
          !isAnswered(other) && other.input.key === put.input.key && other.invoked < put.invoked,
      ),
  );
  const put = pick(random, choices);
  return put && addReads(events, random, put.returned, put.input.key, [null]);
};

export const plants: Readonly<Record<string, Plant>> = {
  'a stale read': staleRead,
  'a lost write': lostWrite,
  'a write that takes effect twice': doubleWrite,
  'a read of a value from the future': futureRead,
  'appends reordered over real time': reordered,
  'an acknowledged write lost after an unknown one': lostAfterUnknown,
};
