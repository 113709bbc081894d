/** Progress: drawn on terminals, and logged by copies elsewhere. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { withTotals } from '../../../src/store/backup/index.ts';
import { startCopyDisplay } from '../../../src/tools/cli/backup/copy-display.ts';
import { startProgress } from '../../../src/tools/cli/text/progress.ts';
import { createTerminal } from '../../../src/tools/cli/text/terminal.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import { Capture } from './in-process.ts';

function start(tty: number | null) {
  const stdout = new Capture(tty);
  const stderr = new Capture(tty);
  const clock = new ManualClock();
  const terminal = createTerminal({ stdout, stderr, env: {} }, true);
  return { stdout, stderr, clock, terminal, progress: startProgress(terminal, clock, 'Storing') };
}

test('without a terminal nothing is written', () => {
  const { stdout, stderr, progress } = start(null);
  let asked = 0;
  progress.update(0.5, () => `${++asked}`);
  assert.is(asked, 0, 'words that nobody reads are not even made');
  progress.clear();
  assert.is(stdout.text, '');
  assert.is(stderr.text, '');
});

test('on a terminal one line is redrawn at most ten times a second, and removed', () => {
  const { stdout, stderr, clock, progress } = start(60);
  let words = 0;
  for (let i = 0; i < 10; i++) {
    progress.update(0.5, () => `${++words}`);
    clock.advance(50);
  }
  assert.is(words, 5);
  assert.match(stderr.text, /Storing {2}█{10}░{10} {2}5$/);
  assert.not.match(stderr.text, /\n/);
  progress.clear();
  assert.ok(stderr.text.endsWith('\r\u001b[2K'));
  assert.is(stdout.text, '');
});

test('a line never wraps', () => {
  const { stderr, progress } = start(30);
  progress.update(1, () => 'x'.repeat(100));
  const line = stderr.text.replace('\r\u001b[2K', '');
  assert.is(line.length, 29);
});

test('clearing what was never drawn writes nothing', () => {
  const { stderr, progress } = start(30);
  progress.clear();
  assert.is(stderr.text, '');
});

test('a copy logs its phase, its total and its time every ten seconds', async () => {
  const { stdout, stderr, clock, terminal } = start(null);
  const display = startCopyDisplay(terminal, { clock, timers: memoryTimers(clock) }, 'Backup');
  const totals = Promise.resolve({ keys: 150 });
  const { onProgress } = withTotals({ onProgress: display.update }, {
    totals: () => totals,
  } as never);
  await totals;
  clock.advance(10_000);
  for (const phase of ['copy', 'verify'] as const) {
    for (let entries = 1; entries <= 200; entries++) {
      onProgress?.({ phase, entries, bytes: entries, written: 0, deleted: 0 });
      clock.advance(100);
    }
  }
  display.end();
  clock.advance(60_000);
  assert.is(stdout.text, '');
  assert.equal(stderr.text.trimEnd().split('\n'), [
    'Backup, 10 s: Preparing',
    'Backup, 20 s: Copying: 100 of about 150 entries, 100 B, about 6 s left in this phase',
    'Backup, 30 s: Copying: 200 entries, 200 B',
    'Backup, 40 s: Verifying: 100 of 200 entries, 100 B, about 11 s left in this phase',
    'Backup, 50 s: Verifying: 200 of 200 entries, 200 B',
  ]);
});

test('a restore logs how much of the log of an archive it has read', () => {
  const { stderr, clock, terminal } = start(null);
  const display = startCopyDisplay(terminal, { clock, timers: memoryTimers(clock) }, 'Restore');
  display.replayed(300, 1_200);
  clock.advance(10_000);
  display.end();
  assert.is(stderr.text, 'Restore, 10 s: Reading the log: 300 of at most 1,200 segments\n');
});

test.run();
