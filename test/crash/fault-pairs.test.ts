/** A sample of the sweep `fault-pairs`: one case for each outcome. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { loadLevelCalls } from '../../src/runtime/kernel/index.ts';
import { type Fault, runCases } from './fault-pairs.ts';

const sample: [Fault[], RegExp][] = [
  [['lower damaged', 'log damaged'], /whole/],
  [['lower damaged', 'upper damaged'], /: 1?\d\d of 700 keys in doubt/],
  [['lower unreadable', 'upper unreadable'], /keys in doubt/],
  [['manifest unreadable', 'description unreadable'], /refused/],
];

test('two faults cost only what they have damaged, and only while they last', () => {
  if (process.platform !== 'linux' || loadLevelCalls(undefined) === null) {
    return console.log('skip: pairs of faults: needs Linux and the addon');
  }
  const lines = runCases(sample.map(([faults]) => faults));
  for (const [at, [, outcome]] of sample.entries()) assert.match(lines[at] ?? '', outcome);
});

test.run();
