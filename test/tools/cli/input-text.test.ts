/** Texts as editors save them, words that are no text, and words of other tools. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, decodeFileText } from '../../../src/runtime/base/index.ts';
import { checkWords } from '../../../src/tools/cli/input-text.ts';
import { MemoryFileSystem } from '../../doubles/index.ts';
import { Machine } from './in-process.ts';

const text = '{"dir":"/work/café"}\r\n';

test('a file is read with and without its mark, in UTF-8 and UTF-16', () => {
  const little = Buffer.from(`\ufeff${text}`, 'utf16le');
  for (const bytes of [
    Buffer.from(text),
    Buffer.from(`\ufeff${text}`),
    little,
    Buffer.from(little).swap16(),
  ]) {
    assert.is(decodeFileText(bytes), text);
  }
  assert.throws(() => decodeFileText(Buffer.from(text, 'latin1')), /save it as UTF-8/);
});

test('a word that is not UTF-8 is refused, the replacement character itself is not', () => {
  const files = new MemoryFileSystem();
  const refused = (): string | undefined => {
    try {
      checkWords(['get', 'caf\ufffd'], files);
      return undefined;
    } catch (error) {
      return codeOf(error);
    }
  };
  assert.is(refused(), 'THEMIS_USAGE', 'without the bytes nobody knows');
  files.makeDirectory('/proc');
  files.makeDirectory('/proc/self');
  const write = (words: string, encoding: BufferEncoding): void => {
    if (files.stat('/proc/self/cmdline') !== null) files.unlink('/proc/self/cmdline');
    const file = files.open('/proc/self/cmdline', { access: 'read-write', create: true });
    const bytes = Buffer.from(words, encoding);
    file.write(bytes, 0, bytes.length, 0);
    file.close();
  };
  write('themis\0get\0caf\xe9\0', 'latin1');
  assert.is(refused(), 'THEMIS_USAGE');
  write('themis\0get\0caf\ufffd\0', 'utf8');
  assert.is(refused(), undefined);
});

test('commands of other tools lead to ours', async () => {
  const machine = new Machine();
  for (const [word, command] of [
    ['set', 'put'],
    ['del', 'delete'],
    ['rm', 'delete'],
    ['ls', 'scan'],
    ['statsu', 'status'],
    ['gte', 'get'],
    ['version', '--version'],
    ['object ls', 'object list'],
    ['object rm', 'delete'],
    ['device rm', 'device remove'],
  ]) {
    const { exit, err } = await machine.run([...(word ?? '').split(' '), 'a']);
    assert.is(exit, 2);
    assert.match(err, `Did you mean themis ${command}?`);
  }
  assert.match((await machine.run(['constructor'])).err, /no command 'constructor'; see themis/);
  assert.match((await machine.run(['object'])).err, 'object needs one of put, get, list, stat;');
  const help = await machine.run(['help', 'object', 'put']);
  assert.match(help.out, /^themis object put <key>/);
});

test.run();
