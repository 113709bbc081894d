/** The figures of the README and of the pages of benchmarks are those of the stored run. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { emptyResult, rowsOf, sampleOfRate } from '../../bench/harness/index.ts';
import { cellsOf, tables } from '../../bench/manual/figures.ts';
import { filesOf, readResults, tablePages } from '../../bench/manual/pages.ts';
import { plotOf, rateCellsOf, rateLines } from '../../bench/manual/rates.ts';
import { lineOf } from '../../bench/manual/results.ts';
import { readSaved } from '../../bench/manual/saved.ts';
import { roundsOf, runManualSuite } from '../../bench/manual/sections.ts';
import { planOf } from '../../bench/options.ts';
import { must } from '../../src/runtime/base/index.ts';
import { hasCode } from '../fixtures/failures.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { pages, root } from './pages.ts';

const results = readResults(root);

test('pages and chart are written from the stored results', () => {
  for (const [file, text] of filesOf(root, results)) {
    assert.ok(readFileSync(join(root, file), 'utf8') === text, `${file} differs: npm run docs`);
  }
});

test('every figure is stored and shown, and each table is from one machine', () => {
  for (const { name, columns, figures } of tables) {
    assert.match(tablePages.map((page) => pages.get(page)).join(), `<!-- bench:${name} -->`);
    const [subject = ''] = Object.keys(columns);
    for (const figure of figures) {
      assert.ok(subject in lineOf(results, figure), figure.title);
    }
    assert.is(new Set(figures.map(({ section }) => results[section]?.machine)).size, 1, name);
  }
});

function writes(rates: Record<string, number>) {
  const samples = new Map(
    Object.entries(rates).map(([name, rate]) => [name, [sampleOfRate(rate)]]),
  );
  const rows = [1, 64].flatMap((writers) => {
    return rowsOf({ workload: 'writes/put', parameters: { writers }, samples, durability: '' });
  });
  return cellsOf('writes', rows);
}

test('a peer counts with its best variant, and a loss is shown as one', () => {
  const cells = writes({
    ...{ themis: 1_000, 'themis-inline': 8_000, lmdb: 500, 'lmdb-blocking': 4_000 },
    ...{ 'better-sqlite3': 9, 'better-sqlite3-tuned': 9, 'rocksdb-js': 9, 'classic-level': 9 },
  });
  const files = filesOf(root, { ...results, writes: { ...must(results.calls, 'stored'), cells } });
  const page = files.get('docs/BENCHMARKS.md') ?? '';
  assert.match(
    page,
    '| puts, 64 writers | 1,000/s | **4,000/s** | 9/s | 9/s | 9/s | 9/s | 0.25× |',
  );
  assert.match(page, '`inlineCommit` | **8,000/s** | 4,000/s | 9/s | 9/s | 9/s | 9/s | 2.0× |');
  assert.match(
    page,
    '| p99 of one writer | 1 ms | **0.25 ms** | 111 ms | 111 ms | 111 ms | 111 ms | 0.25× |',
  );
  assert.match(files.get('README.md') ?? '', '64 writers | 1,000/s | 4,000/s (lmdb) | 0.25× |');
});

test('saved reports give a section the rows of its size, and a quick run gives none', () => {
  const folder = temporaryFolder();
  const save = (engine: string, records: number, notes: string[] = []): string => {
    const samples = new Map([[engine, [sampleOfRate(1)]]]);
    const rows = rowsOf({ workload: 'load', parameters: { records }, samples, durability: '' });
    const file = join(folder, `${engine}-${records}-${notes.length}.json`);
    writeFileSync(file, JSON.stringify({ format: 1, suite: 'size', rows, notes, versions: {} }));
    return file;
  };
  const files = [save('themis', 1e7), save('themis', 1e6), save('classic-level', 1e7)];
  assert.equal(
    readSaved('size10', files).rows.map(({ contestant }) => contestant),
    ['themis', 'classic-level'],
  );
  const quick = save('themis', 1e7, ['quick run: not for quoting']);
  assert.throws(() => readSaved('size10', [quick]), hasCode('THEMIS_USAGE'));
  assert.throws(() => readSaved('soak', files), hasCode('THEMIS_USAGE'));
});

test('a section without one of its peers is not stored', () => {
  assert.throws(() => writes({ themis: 1_000, lmdb: 500 }), hasCode('THEMIS_TASK_FAILED'));
});

test('a percentile that falls on refused or unfinished puts has no latency', () => {
  const samples = new Map(['themis client', 'etcd'].map((name) => [name, [sampleOfRate(500)]]));
  const rows = rowsOf({ workload: 'rates', parameters: { rate: 1000 }, samples, durability: '' });
  const amounts = { refusedShare: 0.02, unfinishedShare: 0.03 };
  const cells = rateCellsOf(rows.map((row) => ({ ...row, amounts })));
  assert.is(rateLines(cells)[2], '| Themis | 1,000/s | 500/s | 2 ms | none | none | 2 % | 3 % |');
  assert.not.match(plotOf(cells), 'NaN');
  assert.throws(() => rateCellsOf(rows.slice(0, 1)), hasCode('THEMIS_TASK_FAILED'));
});

test('a section that fails leaves the others their results', async () => {
  const plan = planOf({ suite: 'manual', workload: ['reads', 'calls'] });
  const { notes, verdicts } = await runManualSuite(plan, async ({ suite }) => {
    if (suite === 'defaults') throw new RangeError('no space');
    return { ...emptyResult(), notes: [suite] };
  });
  assert.equal(notes, ['cluster']);
  assert.equal(verdicts, [
    { grade: 'FAIL', check: 'reads', measured: 'failed', advice: 'no space' },
  ]);
});

test('a section states the rounds and windows of its own steps', () => {
  const plan = planOf({ suite: 'manual', rounds: 3, seconds: 1 });
  assert.is(roundsOf('reads', plan), '3, in windows of 0.5 s');
  assert.is(roundsOf('tls', plan), '1, in a window of 20 s and 1, in a window of 5 s');
});

test.run();
