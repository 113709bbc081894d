/** Assertions: what they let through, and what they say when they do not. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  assert as check,
  codeOf,
  harmless,
  isThemisError,
  must,
  ThemisError,
  unreachable,
} from '../../../src/runtime/base/index.ts';
import { SimulationRun } from '../../simulation/simulation-run.ts';

function thrown(work: () => void): unknown {
  try {
    work();
  } catch (error) {
    return error;
  }
  return null;
}

test('a true condition passes; a false one says what was stated', () => {
  check(true, 'never seen');
  const error = thrown(() => check(false, 'the ring is full'));
  assert.ok(isThemisError(error, 'THEMIS_ASSERTION'));
  assert.match(error.message, 'the ring is full');
});

test('only null and undefined are missing', () => {
  for (const value of [0, '', false, Number.NaN]) assert.equal(must(value, 'there'), value);
  for (const value of [null, undefined]) {
    const error = thrown(() => must(value, 'the superblock'));
    assert.ok(isThemisError(error, 'THEMIS_ASSERTION'));
    assert.match(error.message, 'the superblock');
  }
});

test('a variant that nobody thought of is named', () => {
  const error = thrown(() => unreachable({ kind: 'new' } as never));
  assert.ok(isThemisError(error, 'THEMIS_ASSERTION'));
  assert.match(error.message, '"kind":"new"');
});

test('a failed assertion whose error is dropped is a warning, once', async () => {
  await new Promise(setImmediate);
  const warnings: string[] = [];
  const note = (warning: Error) => warnings.push(`${codeOf(warning)} ${warning.message}`);
  process.on('warning', note);
  for (let round = 0; round < 3; round++) thrown(() => check(false, 'a duty holds'));
  await new Promise(setImmediate);
  process.off('warning', note);
  assert.equal(warnings, ['THEMIS_ASSERTION Assertion failed: a duty holds']);
});

test('a harmless rejection is silent, unless it is a defect', async () => {
  const warnings: string[] = [];
  const note = (warning: Error) => warnings.push(`${codeOf(warning)} ${warning.message}`);
  process.on('warning', note);
  const silent = [new ThemisError('THEMIS_CLOSED', 'closed'), new Error('EIO'), undefined];
  const defects = [
    new TypeError('type'),
    new RangeError('range'),
    new ThemisError('THEMIS_ASSERTION', 'of another thread'),
    new AggregateError([...silent, new ReferenceError('one of many')]),
  ];
  for (const error of [...silent, ...defects, ...defects]) {
    assert.is(await Promise.reject(error).catch(harmless('a test')), undefined);
  }
  await new Promise(setImmediate);
  process.off('warning', note);
  const expected = ['type', 'range', 'of another thread', 'one of many'];
  assert.equal(
    warnings,
    expected.map((message) => `THEMIS_ASSERTION ${message}`),
  );
  assert.is(harmless('one reason'), harmless('another'), 'no handler is allocated');
});

test('a failed assertion whose error is dropped fails a simulation', () => {
  const run = new SimulationRun({ seed: 1, profile: 'nodes' });
  thrown(() => must(null, 'the directory'));
  assert.match(run.failure ?? '', 'Assertion failed: the directory');
});

test.run();
