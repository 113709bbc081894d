/** The report says which contestants are durable on the platform of the run. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { judgeSyncs, type Row } from '../../bench/harness/index.ts';
import { peerNames } from '../../bench/kv/index.ts';

const rowsFor = (names: readonly string[]): Row[] =>
  names.map((contestant) => ({ contestant, durability: 'sync' }) as Row);

test('on macOS, the rows of classic-level are marked, and notes name both kinds', () => {
  const given = rowsFor(['themis', 'classic-level', 'classic-level-group', 'lmdb', 'themis']);
  const { rows, notes } = judgeSyncs(given, 'darwin');
  assert.equal(
    rows.map(({ durability }) => durability),
    ['sync', 'NOT DURABLE', 'NOT DURABLE', 'sync', 'sync'],
  );
  assert.is(notes.length, 2);
  assert.match(notes[0] ?? '', /^durable on macOS.*: themis, lmdb$/);
  assert.match(notes[1] ?? '', /^NOT durable on macOS.*: classic-level, classic-level-group$/);
});

test('every peer has a verdict for macOS', () => {
  for (const name of peerNames)
    assert.is(judgeSyncs(rowsFor([name]), 'darwin').notes.length, 1, name);
});

test('elsewhere, the rows say it all', () => {
  const rows = rowsFor(peerNames);
  for (const platform of ['linux', 'win32'] as const) {
    assert.equal(judgeSyncs(rows, platform), { rows, notes: [] });
  }
});

test.run();
