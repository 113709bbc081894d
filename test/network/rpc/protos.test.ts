/**
 * The definitions keep buf's rules, so that other languages get the names that they expect, and
 * nodes and clients of the release before this one are understood. Its definitions are in
 * protos/released.binpb. A release writes them anew:
 *
 *   npx buf build protos -o protos/released.binpb
 */
import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

const buf = createRequire(import.meta.url).resolve('@bufbuild/buf/bin/buf');

function checkWith(...words: string[]): void {
  const { stdout, stderr, status } = spawnSync(process.execPath, [buf, ...words]);
  assert.is(`${stdout}${stderr}`, '');
  assert.is(status, 0);
}

test('buf lint finds nothing', () => checkWith('lint', 'protos'));

test('buf breaking finds nothing', () => {
  checkWith('breaking', 'protos', '--against', 'protos/released.binpb');
});

test.run();
