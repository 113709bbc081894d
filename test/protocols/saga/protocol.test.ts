/** The way of a saga, event by event, as its record tells it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { advance, type SagaEvent, type StepPlan } from '../../../src/protocols/saga/protocol.ts';
import { newRecord, type SagaRecord } from '../../../src/protocols/saga/saga-record.ts';

const step: StepPlan = { name: 'a', attemptsMax: 1, isPivot: false, isCompensated: true };
const plain: readonly StepPlan[] = [step, { ...step, name: 'b' }, { ...step, name: 'c' }];

const ok: SagaEvent = { kind: 'answered', result: 1 };
const bad: SagaEvent = { kind: 'failed', error: 'why' };
const claimed: SagaEvent = { kind: 'claimed' };
const resumed: SagaEvent = { kind: 'resumed' };
const released: SagaEvent = { kind: 'released' };
const late: SagaEvent = { kind: 'failed', error: 'timeout', isInDoubt: true };
const unstorable: SagaEvent = { kind: 'unstorable', error: 'no JSON' };
const times = (count: number, event: SagaEvent) => new Array<SagaEvent>(count).fill(event);

/** `running 1`, `compensating 0`, `parked 2`, `completed`. */
function textOf({ state }: SagaRecord): string {
  return 'step' in state ? `${state.kind} ${state.step}` : state.kind;
}

function after(plan: readonly StepPlan[], events: readonly SagaEvent[]): SagaRecord {
  const steps = plan.map(({ name }) => name);
  const first = newRecord({ id: 's', name: 'n', input: null, steps, runner: 'r', begunMs: 0 });
  return events.reduce((record, event) => {
    const next = advance(record, plan, event);
    return event === claimed ? { ...next, runner: 'r' } : next;
  }, first);
}

const retried = plain.map((one) => ({ ...one, attemptsMax: 3 }));
const kept = [step, { ...step, name: 'b', isCompensated: false }, { ...step, name: 'c' }];
const pivot = [step, { ...step, name: 'b', isPivot: true }, { ...step, name: 'c' }];
const final = pivot.map((one) => ({ ...one, isCompensated: !one.isPivot }));
const lost = times(5, claimed);
const toUndo = [ok, bad];

// biome-ignore format: a table
const ways: readonly (readonly [string, readonly StepPlan[], readonly SagaEvent[], string])[] = [
  ['one step after the other', plain, [ok, ok], 'running 2'],
  ['to the end', plain, [ok, ok, ok], 'completed'],
  ['the step that failed is compensated first', plain, [ok, bad], 'compensating 1'],
  ['then the ones before it', plain, [ok, bad, ok], 'compensating 0'],
  ['until all are', plain, [ok, bad, ok, ok], 'compensated'],
  ['a step may fail as often as it says', retried, [ok, bad, bad], 'running 1'],
  ['and not more often', retried, [ok, bad, bad, bad], 'compensating 1'],
  ['each step has its own failures', retried, [bad, bad, ok, bad, bad], 'running 1'],
  ['a step without compensation is left as it is', kept, [ok, ok, bad, ok], 'compensating 0'],
  ['nothing to compensate', [{ ...step, isCompensated: false }], [bad], 'compensated'],
  ['the pivot itself may fail', pivot, [ok, bad], 'compensating 1'],
  ['behind it the saga does not turn back', pivot, [ok, ok, ...times(9, bad)], 'running 2'],
  ['but stops when a step fails too often', pivot, [ok, ok, ...times(10, bad)], 'parked 2'],
  ['a compensation is tried ten times', plain, [...toUndo, ...times(9, bad)], 'compensating 1'],
  ['and then parked', plain, [...toUndo, ...times(10, bad)], 'parked 1'],
  ['a parked saga waits', plain, [...toUndo, ...times(10, bad), ok], 'parked 1'],
  ['until it is resumed', plain, [...toUndo, ...times(10, bad), resumed], 'compensating 1'],
  ['a new process calls the same function', plain, [ok, claimed], 'running 1'],
  ['but not for ever', plain, [ok, ...times(6, claimed)], 'compensating 1'],
  ['a release is no lost call', plain, [ok, ...lost, released, claimed, ...lost], 'running 1'],
  ['a result that cannot be stored fails its step', pivot, [unstorable], 'compensating 0'],
  ['but parks the pivot', pivot, [ok, unstorable], 'parked 1'],
  ['which must succeed from then on', pivot, [ok, unstorable, resumed, bad], 'running 1'],
  ['and parks a later step', pivot, [ok, ok, unstorable], 'parked 2'],
  ['a pivot in doubt is compensated if it can be', pivot, [ok, late], 'compensating 1'],
  ['and otherwise called again', final, [ok, late], 'running 1'],
  ['also after crashes', final, [ok, ...times(6, claimed)], 'running 1'],
  ['until it is parked', final, [ok, ...times(10, late)], 'parked 1'],
  ['whatever its later calls say', final, [ok, late, bad], 'running 1'],
  ['also after one crash', final, [ok, claimed, bad], 'running 1'],
  ['or a close', final, [ok, released, claimed, bad], 'running 1'],
  ['an end is an end', plain, [ok, ok, ok, claimed, resumed, bad], 'completed'],
];

for (const [title, plan, events, expected] of ways) {
  test(title, () => assert.is(textOf(after(plan, events)), expected));
}

test('results are kept by name, and so is the first reason to turn back', () => {
  const other: SagaEvent = { kind: 'failed', error: 'other' };
  const { results, error, turn } = after(plain, [ok, bad, other]);
  assert.equal([results, error, turn], [{ a: 1 }, 'why', 4]);
});

test.run();
