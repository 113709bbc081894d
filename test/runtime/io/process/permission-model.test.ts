/** Under Node's permission model, a form of the store works, or its refusal names the cause. */
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../fixtures/shipped.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { repository } from '../../../runner/execute.ts';
import { testIf } from '../../../runner/skip.ts';

const model = ['--permission', '--no-warnings'];
const everything = ['--allow-fs-write=*', '--allow-worker', '--allow-addons'];

/** `works`, or the code and message of the failure. The call has `themis` and `folder` in scope. */
function resultOf(call: string, folder: string, allowed = everything): string {
  const program = `
    const themis = require(process.argv[1]);
    const folder = process.argv[2];
    (async () => (await ${call})?.close())().then(
      () => console.log('works'),
      (error) => console.log(error.code, error.message),
    );`;
  const words = [...model, '--allow-fs-read=*', ...allowed, '-e', program, repository, folder];
  return execFileSync(process.execPath, words, { encoding: 'utf8' }).trim();
}

const trial = "fs.fdatasyncSync(fs.openSync(folder + '/file', 'w'))";
const testRefusal = testIf(
  resultOf(trial, temporaryFolder()) !== 'works',
  'a Node.js that refuses syncs',
);

for (const call of [
  'themis.open(folder)',
  'themis.open(folder, { replicas: 3 })',
  'themis.open(folder, { shared: true })',
  "themis.startNode({ directory: folder, listen: '127.0.0.1:0', insecure: true })",
]) {
  testRefusal(`${call} names the cause, and creates nothing`, () => {
    const folder = temporaryFolder();
    assert.match(resultOf(call, folder), /^THEMIS_CONFIG_INVALID .*fdatasync under --permission/);
    assert.equal(readdirSync(folder), []);
  });
}

test('a store in memory and a read-only store work', async () => {
  const folder = temporaryFolder();
  await (await open(folder)).close();
  assert.is(resultOf('themis.openMemory()', folder, []), 'works');
  assert.is(resultOf('themis.open(folder, { readOnly: true })', folder), 'works');
});

test('connect names the flag that it lacks', () => {
  const result = resultOf("themis.connect('127.0.0.1:1', { insecure: true })", '', []);
  assert.match(result, /^THEMIS_CONFIG_INVALID .*--allow-net/);
});

test.run();
