/** The figures of the README and of docs/BENCHMARKS.md are those of the stored run. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { emptyResult, rowsOf, sampleOfRate } from '../../bench/harness/index.js';
import { cellsOf, tables } from '../../bench/manual/figures.js';
import { filesOf, readResults } from '../../bench/manual/pages.js';
import { lineOf } from '../../bench/manual/results.js';
import { runManualSuite } from '../../bench/manual/sections.js';
import { planOf } from '../../bench/options.js';
import { must } from '../../src/runtime/base/index.js';
import { hasCode } from '../fixtures/failures.js';
import { pages, root } from './pages.js';

const results = readResults(root);

test('pages and chart are written from the stored results', () => {
  for (const [file, text] of filesOf(root, results)) {
    assert.ok(readFileSync(join(root, file), 'utf8') === text, `${file} differs: npm run docs`);
  }
});

test('every figure is stored and shown, and all are from one machine', () => {
  for (const { name, figures } of tables) {
    assert.match(pages.get('docs/BENCHMARKS.md') ?? '', `<!-- bench:${name} -->`);
    for (const figure of figures) assert.ok('Themis' in lineOf(results, figure), figure.title);
  }
  assert.is(new Set(Object.values(results).map(({ machine }) => machine)).size, 1);
});

function writes(rates: Record<string, number>) {
  const samples = new Map(
    Object.entries(rates).map(([name, rate]) => [name, [sampleOfRate(rate)]]),
  );
  const rows = [1, 64, 256].flatMap((writers) => {
    return rowsOf({ workload: 'fillsync', parameters: { writers }, samples, durability: '' });
  });
  return cellsOf('writes', rows);
}

test('a peer counts with its best variant, and a loss is shown as one', () => {
  const lmdb = { lmdb: 500, 'lmdb-blocking': 4_000 };
  const cells = writes({ themis: 1_000, ...lmdb, 'better-sqlite3': 9, 'better-sqlite3-tuned': 9 });
  const files = filesOf(root, { ...results, writes: { ...must(results.writes, 'stored'), cells } });
  const page = files.get('docs/BENCHMARKS.md') ?? '';
  assert.match(page, '| durable puts, 64 writers | 1,000/s | **4,000/s** | 9/s | 9/s | 0.25× |');
  assert.match(page, '| p99 of one writer | 1 ms | **0.25 ms** | 111 ms | 111 ms | 0.25× |');
  assert.match(files.get('README.md') ?? '', /^\| Slower \|[^|]*durable puts, 64 writers: 0.25×/m);
});

test('a section without one of its peers is not stored', () => {
  assert.throws(() => writes({ themis: 1_000, lmdb: 500 }), hasCode('THEMIS_TASK_FAILED'));
});

test('a section that fails leaves the others their results', async () => {
  const plan = planOf({ suite: 'manual', workload: ['reads', 'calls'] });
  const { notes, verdicts } = await runManualSuite(plan, async ({ suite }) => {
    if (suite === 'kv') throw new RangeError('no space');
    return { ...emptyResult(), notes: [suite] };
  });
  assert.equal(notes, ['cluster']);
  assert.equal(verdicts, [
    { grade: 'FAIL', check: 'reads', measured: 'failed', advice: 'no space' },
  ]);
});

test.run();
