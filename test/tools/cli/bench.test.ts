/** themis bench: what is handed over. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { parseBenchArguments, suiteNames } from '../../../bench/main.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { overviewText } from '../../../src/tools/cli/bench/overview-text.ts';
import { benchWords } from '../../../src/tools/cli/bench/run.ts';
import { commands } from '../../../src/tools/cli/commands.ts';
import { Settings } from '../../../src/tools/cli/common/settings.ts';
import { createStyle } from '../../../src/tools/cli/text/style.ts';
import { textWidth } from '../../../src/tools/cli/text/text-width.ts';

const command = must(
  commands.find(({ path }) => path[0] === 'bench'),
  'the command bench',
);

function wordsOf(given: Record<string, string | number | boolean>): string[] {
  const values = Object.entries(given).map(
    ([key, value]) => [key, { value, source: 'flag' as const, place: `--${key}` }] as const,
  );
  return benchWords({ command, settings: new Settings(new Map(values)), words: ['kv'] });
}

test('every flag of the command is one that the benchmarks understand', () => {
  const samples: Record<string, string | number | boolean> = {
    seconds: 2,
    rounds: '3',
    workload: 'fillsync',
    writers: '1,64',
    valueBytes: '100',
    keys: '5k',
    peers: 'none',
    gigabytes: '0.5',
    engines: 'themis-node',
    overwrites: '2',
    sequential: true,
    incompressible: true,
    keep: true,
    minutes: '60',
    rate: '2k',
    sync: 'dsync',
    compare: 'old.json',
    quick: true,
  };
  assert.equal(Object.keys(samples).sort(), command.flags.map(({ key }) => key).sort());
  const { options } = parseBenchArguments(wordsOf({ ...samples, dir: '/tmp' }));
  assert.equal(options.writers, [1, 64]);
  assert.is(options.keys, 5000);
  assert.is(options.dir, '/tmp');
  assert.is(options.quick, true);
});

test('what was not given, or switched off, is not passed on', () => {
  assert.equal(wordsOf({}), ['kv']);
  assert.equal(wordsOf({ quick: false }), ['kv']);
});

test('both know the same suites', () => {
  assert.equal([...(command.arguments[0]?.choices ?? [])].sort(), [...suiteNames].sort());
});

test('the overview ends with a sentence, and fits 80 columns', () => {
  const row = (workload: string, writers: number, contestant: string, perSecond: number) => ({
    workload,
    contestant,
    parameters: { writers, bytes: 100 },
    result: { perSecond, otherCores: null },
  });
  const text = overviewText(
    [
      row('fillsync', 1, 'themis', 1000),
      row('fillsync', 1, 'classic-level', 1050),
      row('fillsync', 64, 'themis', 50_000),
      row('fillsync', 64, 'classic-level', 5000),
      row('fillsync', 64, 'lmdb', 20_000),
      row('readrandom', 64, 'themis', 80_000),
      row('readrandom', 64, 'classic-level', 100_000),
    ],
    createStyle(false),
  );
  assert.match(text, /\nDurable writes 64 at once\n {2}themis +50,000\/s {2}█{40}\n/);
  for (const line of text.split('\n')) assert.ok(textWidth(line) <= 80, line);
  assert.is(
    text.split('\n\n').at(-1)?.replaceAll('\n', ' ').trim(),
    'On this machine Themis is faster for durable writes 64 at once (2.5 times lmdb); as fast ' +
      'for durable writes one at a time; slower for reads 64 at once (0.8 times classic-level).',
  );
});

test.run();
