/** themis export, import, backup and restore. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/api/database/index.ts';
import { MiB } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { largeValue, Machine, machineWithLarge } from './in-process.ts';
import { runCli } from './spawn-cli.ts';

const inStore = ['--dir', 'd'];
const inOther = ['--dir', 'other'];

test('an export is imported whole: text, bytes and values on devices', async () => {
  const machine = await machineWithLarge();
  await machine.use((store) =>
    store.put(Buffer.from([0, 255]), Buffer.from([255, 0, 10]), {
      keyEncoding: 'buffer',
      valueEncoding: 'buffer',
    }),
  );
  await machine.use((store) => store.put('session', 'v', { expiresMs: 8e15 }));
  const { exit, out } = await machine.run(['export', ...inStore]);
  assert.is(exit, 0);
  assert.match(out, '{"key":"session","value":"v","expiresMs":8000000000000000}\n');
  const imported = await machine.run(['import', ...inOther, '-o', 'json'], { stdin: [out] });
  assert.equal([imported.exit, imported.out, imported.err], [0, '{"entries":4}\n', '']);
  assert.is((await machine.run(['export', ...inOther])).out, out);
  const film = await machine.run(['get', 'video', ...inOther]);
  assert.ok(film.outBytes.equals(largeValue));
});

test('an export that lacks a line is refused, wherever that was', async () => {
  const machine = await machineWithLarge();
  const { out } = await machine.run(['export', ...inStore]);
  const lines = out.trimEnd().split('\n');
  assert.ok(lines.length >= 4);
  for (let missing = 1; missing < lines.length; missing++) {
    const stdin = [lines.filter((_, i) => i !== missing).join('\n')];
    const { exit, err } = await machine.run(['import', ...inOther], { stdin });
    assert.is(exit, 2, `without line ${missing + 1}`);
    assert.match(err, /^themis: THEMIS_USAGE: line \d+ /);
  }
});

test('an interrupted import skips its stored lines with --resume, unless they differ', async () => {
  const machine = new Machine();
  const lines = Array.from({ length: 9_000 }, (_, at) => `{"key":"k${at}","value":"v"}\n`);
  const run = (given: readonly string[], ...flags: string[]) => {
    return machine.run(['import', ...inStore, ...flags], { stdin: [given.join('')] });
  };
  const stored = async (key: string) => (await machine.run(['get', key, ...inStore])).out.trim();
  assert.is((await run([...lines.slice(0, 8_500), 'cut off'])).exit, 2);
  await machine.run(['put', 'k0', 'changed', ...inStore]);
  for (const other of [lines.slice(1), lines.slice(0, 10)]) {
    assert.match((await run(other, '--resume')).err, 'are not those that the interrupted import');
  }
  assert.is((await run(lines, '--resume', '--json')).out, '{"entries":9000}\n');
  assert.equal([await stored('k0'), await stored('k8999')], ['changed', 'v']);
  await run(lines.slice(0, 1), '--resume');
  assert.is(await stored('k0'), 'v');
});

test('lines of people: any JSON as a value, marks and ends of Windows, empty lines', async () => {
  const machine = new Machine();
  const text =
    '\ufeff{"key":"a","value":"1"}\r\n\r\n{"key":"b","value":{"x":[1,null]}}\r\n{"key":"c","value":0}';
  machine.write('/work/lines', text);
  assert.is((await machine.run(['import', 'lines', ...inStore])).exit, 0);
  const { out } = await machine.run(['scan', ...inStore]);
  assert.is(out, 'a\t1\nb\t{"x":[1,null]}\nc\t0\n');
});

test('an import of nothing is refused: the export before the pipe may have failed', async () => {
  const machine = new Machine();
  for (const stdin of [[], ['\n']]) {
    const { exit, err } = await machine.run(['import', ...inStore], { stdin });
    assert.is(exit, 2);
    assert.match(err, /the input is empty/);
  }
});

test('a wrong line is named with its number, and those before it are stored', async () => {
  const good = '{"key":"a","value":"1"}\n';
  const wrong: readonly [string, RegExp][] = [
    ['nothing', /line 2 is no JSON/],
    ['["a"]', /line 2 is no JSON object/],
    ['{"value":"1"}', /line 2 .*"key"/],
    ['{"key":7,"value":"1"}', /line 2 needs a string as "key"/],
    ['{"key":"a"}', /line 2 has no "value"/],
    ['{"key":"a","val":"1"}', /line 2 has the field "val"/],
    ['{"key":"a","value64":"?"}', /line 2 has no base64/],
    ['{"key":"a","value":"1","value64":""}', /line 2 has "value" and "value64"/],
    ['{"key":"a","value":"1","more":true}\n{"key":"b","value":"2"}', /line 3 does not go on/],
    ['{"key":"a","value":"1","expiresMs":"soon"}', /line 2 needs as "expiresMs"/],
    ['{"key":"a","value":"1","expiresMs":5}', /line 2 .*not before 1973/],
    ['{"themis":"export","format":9}', /line 2 has format 9/],
  ];
  for (const [line, message] of wrong) {
    const machine = new Machine();
    const { exit, err } = await machine.run(['import', ...inStore], { stdin: [good + line] });
    assert.ok(exit === 2 || exit === 1, line);
    assert.match(err, message);
    assert.match(err, '1 entry before it');
    assert.is((await machine.run(['get', 'a', ...inStore])).out, '1', line);
  }
});

test('a backup of a folder is restored by two commands', async () => {
  const cwd = temporaryFolder();
  const db = await open(path.join(cwd, 'd'), { segmentBytes: 8 * MiB });
  await db.put('k', 'value');
  await db.close();
  const backup = await runCli(['backup', 'copy', ...inStore, '-o', 'json'], { cwd });
  assert.equal([backup.exit, backup.err], [0, '']);
  assert.is(JSON.parse(backup.out).entries, 1);
  fs.rmSync(path.join(cwd, 'd'), { recursive: true });
  assert.is((await runCli(['restore', 'copy', ...inStore], { cwd })).exit, 0);
  assert.is((await runCli(['get', 'k', ...inStore], { cwd })).out, 'value');
  const again = await runCli(['restore', 'copy', ...inStore], { cwd });
  assert.is(again.exit, 1);
  assert.match(again.err, 'Choose a new or an empty folder');
});

test.run();
