/** themis object: values of any length. */

import { stripVTControlCharacters as plain } from 'node:util';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { readWholeFile } from '../../../src/tools/cli/common/read-file.ts';
import { largeValue, machineWithLarge } from './in-process.ts';

const inStore = ['--dir', 'd', '--redundancy', '2+1'];

test('a file or stdin is stored whole', async () => {
  const machine = await machineWithLarge();
  machine.write('/work/f', largeValue);
  const cases: [string[], string[] | undefined, Buffer][] = [
    [['f'], undefined, largeValue],
    [['-'], ['from ', 'a pipe'], Buffer.from('from a pipe')],
    [[], [], Buffer.alloc(0)],
  ];
  for (const [more, stdin, expected] of cases) {
    const words = ['object', 'put', 'k', ...more, ...inStore];
    const put = await machine.run(words, stdin === undefined ? {} : { stdin });
    assert.equal([put.exit, put.out, put.err], [0, '', ''], more.join(' '));
    assert.ok((await machine.run(['object', 'get', 'k', ...inStore])).outBytes.equals(expected));
  }
  const words = ['object', 'put', 'k', 'f', ...inStore];
  assert.match((await machine.run(words, { tty: 100 })).out, /stored.+k \(97.7 KiB\) as 2\+1 in /);
  const answer = JSON.parse((await machine.run([...words, '--json'])).out);
  assert.equal([answer.key, answer.bytes, answer.large.parity], ['k', largeValue.length, 1]);
  const interrupted = await machine.run(words, { signal: AbortSignal.abort() });
  assert.is(interrupted.exit, 130);
});

test('a value is written to stdout or a file, whole or in part', async () => {
  const machine = await machineWithLarge();
  const get = (...more: string[]) => machine.run(['object', 'get', 'video', ...more, ...inStore]);
  assert.ok((await get('-')).outBytes.equals(largeValue));
  assert.equal((await get('--range', '100-2099')).outBytes, largeValue.subarray(100, 2100));
  machine.write('/work/out', 'old');
  const answer = JSON.parse((await get('out', '--json')).out);
  assert.equal([answer.file, answer.bytes], ['/work/out', largeValue.length]);
  assert.ok(readWholeFile(machine.files, '/work/out').equals(largeValue));
  const refused = await get('--json');
  assert.is(refused.exit, 2);
  assert.match(JSON.parse(refused.err).error.message, /name a file/);
});

test('a read that fails leaves the file as it was', async () => {
  const machine = await machineWithLarge();
  machine.write('/work/out', 'old');
  for (const device of ['1', '2']) machine.files.removeTree(`/work/${device}`);
  const { exit } = await machine.run(['object', 'get', 'video', 'out', ...inStore]);
  assert.is(exit, 3);
  assert.is(readWholeFile(machine.files, '/work/out').toString(), 'old');
  assert.equal(
    machine.files.list('/work').filter((name) => name.startsWith('out')),
    ['out'],
  );
});

test('list and stat describe values without reading them', async () => {
  const machine = await machineWithLarge();
  const list = await machine.run(['object', 'list', ...inStore]);
  assert.equal(list.out.split('\n'), [
    '       5 B  inline      -               small',
    '  97.7 KiB  2+1         3 of 3          video',
    '',
  ]);
  const tty = await machine.run(['object', 'list', ...inStore, '--prefix', 'v'], { tty: 80 });
  assert.match(plain(tty.out), /^ +Size {2}Kept as +Fragments +Key\n +97.7 KiB .+ video\n$/);
  const json = await machine.run(['object', 'list', ...inStore, '--json', '--limit', '1']);
  const small = { key: 'small', bytes: 5, large: null };
  assert.equal(JSON.parse(json.out), { ...small, keyEncoding: 'utf8' });
  const stat = (key: string, ...more: string[]) =>
    machine.run(['object', 'stat', key, ...inStore, ...more]);
  assert.equal(JSON.parse((await stat('small', '--json')).out), small);
  const { out } = await stat('video');
  assert.match(out, /^key +video\nsize +97.7 KiB \(100,000 bytes\)\n/);
  assert.match(out, /2\+1 in 1 stripe: any 1 device may be lost\nfragments +3 of 3 on devices\n/);
});

test.run();
