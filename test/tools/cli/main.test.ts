/** The real program: processes, pipes, signals, a real engine in a real folder. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/api/database/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { testIf } from '../../runner/skip.ts';
import { finished, runCli, startCli } from './spawn-cli.ts';

test('put, get, scan, delete and status, each in a process of its own', async () => {
  const cwd = temporaryFolder();
  const binary = Buffer.from([0, 1, 2, 255, 10]);
  fs.writeFileSync(path.join(cwd, 'file.bin'), binary);
  const run = (words: string, stdin?: string) =>
    runCli(words.split(' '), { cwd, ...(stdin === undefined ? {} : { stdin }) });
  const answers = [
    await run('put a hello --dir d'),
    await run('put b --file file.bin --dir d'),
    await run('put c --dir d', 'piped'),
  ];
  for (const { exit, out, err } of answers) assert.equal([exit, out, err], [0, '', '']);
  assert.equal((await run('get b --dir d')).outBytes, binary);
  const piped = await run('get c --dir d -o json');
  assert.equal(JSON.parse(piped.out), { key: 'c', value: 'piped', encoding: 'utf8', bytes: 5 });
  assert.is((await run('scan --dir d --keys-only --reverse')).out, 'c\nb\na\n');
  assert.is((await run('delete a --dir d')).exit, 0);
  const gone = await run('get a --dir d');
  assert.is(gone.exit, 4);
  assert.is(gone.err, 'themis: THEMIS_KEY_NOT_FOUND: there is no key "a"\n');
  const status = JSON.parse((await run('status --dir d -o json')).out);
  assert.is(status.health.isHealthy, true);
  assert.is(status.status.committedIndex, 7, 'four writes, and the runs of three reopens');
});

test('file, environment and flags reach a real run in their order', async () => {
  const cwd = temporaryFolder();
  fs.writeFileSync(path.join(cwd, 't.json'), '{"dir": "from-file", "output": "json"}');
  const run = (words: string[], env: Record<string, string>) => runCli(words, { cwd, env });
  const config = { THEMIS_CONFIG: 't.json' };
  const byFile = await run(['put', 'k', 'v'], config);
  assert.equal(JSON.parse(byFile.out), { key: 'k', bytes: 1 });
  assert.ok(fs.existsSync(path.join(cwd, 'from-file')));
  const bad = await run(['get', 'k'], { ...config, THEMIS_DIR: 'absent-by-env' });
  assert.match(JSON.parse(bad.err).error.message, /absent-by-env does not exist/);
  const flags = ['--dir', 'from-file', '-o', 'table'];
  assert.is((await run(['get', 'k', ...flags], { ...config, THEMIS_DIR: 'x' })).out, 'v');
});

test('the null device as stdin is no value', async () => {
  const cwd = temporaryFolder();
  const { exit, err } = await runCli(['put', 'k', '--dir', 'd'], { cwd });
  assert.is(exit, 2);
  assert.match(err, /a value is needed/);
  assert.is((await runCli(['put', 'k', '--dir', 'd'], { cwd, stdin: '' })).exit, 0);
});

testIf(fs.existsSync('/dev/full'), '/dev/full')(
  'output that finds no space is reported once',
  async () => {
    const cwd = temporaryFolder();
    await runCli(['put', 'k', 'v', '--dir', 'd'], { cwd });
    const full = fs.openSync('/dev/full', 'w');
    const { exit, err } = await runCli(['get', 'k', '--dir', 'd'], { cwd, stdout: full });
    const silent = await runCli(['--help'], { cwd, stdout: full, stderr: full });
    fs.closeSync(full);
    assert.equal([exit, silent.exit], [1, 1]);
    assert.match(err, /^themis: THEMIS_IO: The output cannot be written: ENOSPC[^\n]+\n$/);
  },
);

test('a reader that goes away ends the program quietly', async () => {
  const cwd = temporaryFolder();
  await runCli(['put', 'k', '--dir', 'd'], { cwd, stdin: 'x'.repeat(4_000_000) });
  const child = startCli(['get', 'k', '--dir', 'd'], { cwd });
  child.stdout?.once('data', () => child.stdout?.destroy());
  const { exit, err } = await finished(child);
  assert.is(err, '');
  assert.is(exit, 0);
});

test('help and wrong words end at once, with 0 and 2', async () => {
  const cwd = temporaryFolder();
  const help = await runCli(['--help'], { cwd });
  assert.is(help.exit, 0);
  assert.match(help.out, /Exit codes:[\s\S]+130 {2}interrupted/);
  const version = await runCli(['--version'], { cwd });
  assert.match(version.out, /^\d+\.\d+\.\d+/);
  const wrong = await runCli(['gett'], { cwd });
  assert.is(wrong.exit, 2);
  assert.match(wrong.err, /^themis: THEMIS_USAGE: there is no command 'gett'.+themis get\?\n$/);
});

test('a store that an application has open is used through it', async () => {
  const cwd = temporaryFolder();
  const db = await open(path.join(cwd, 'd'));
  await db.put('k', 'v');
  const value = await runCli(['get', 'k', '--dir', 'd', '--cache-bytes', '8MiB'], { cwd });
  assert.is(value.out, 'v');
  assert.match(value.err, /^note: .+ --cache-bytes changes nothing\n$/);
  const { out } = await runCli(['status', '--dir', 'd', '-o', 'json'], { cwd });
  assert.is(JSON.parse(out).health.isHealthy, true);
  await db.close();
});

test('commands that begin together take the folder in turns', async () => {
  const cwd = temporaryFolder();
  const keys = ['a', 'b', 'c'];
  const puts = await Promise.all(
    keys.map((key) => runCli(['put', key, 'v', '--dir', 'd'], { cwd })),
  );
  for (const { exit, err } of puts) assert.equal([exit, err], [0, '']);
  assert.is((await runCli(['scan', '--keys-only', '--dir', 'd'], { cwd })).out, 'a\nb\nc\n');
});

test('Ctrl-C ends a demo with 130, and nothing of it stays', async () => {
  const cwd = temporaryFolder();
  const temporary = path.join(cwd, 'tmp');
  fs.mkdirSync(temporary);
  fs.mkdirSync(path.join(cwd, 'from'));
  fs.writeFileSync(path.join(cwd, 'from', 'a.txt'), 'text');
  const words = ['demo', '--from', 'from', '--seconds', '2'];
  const child = startCli(words, { cwd, env: { TMPDIR: temporary } });
  child.stdout?.on('data', (chunk: Buffer) => {
    // The first kill was survived: a writer may be running.
    if (chunk.includes('recovered in')) child.kill('SIGINT');
  });
  const { exit, err } = await finished(child);
  assert.is(exit, 130);
  assert.is(err, 'themis: THEMIS_ABORTED: interrupted\n');
  assert.equal(fs.readdirSync(temporary), []);
});

test.run();
