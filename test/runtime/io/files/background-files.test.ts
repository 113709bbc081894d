/** Small files in the background: the contract over both twins, and links that are exchanged. */
import * as fs from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { backgroundFilesOver, nodeBackgroundFiles } from '../../../../src/runtime/io/index.ts';
import { backgroundFilesContract } from '../../../contract/background-files.ts';
import { MemoryFileSystem } from '../../../doubles/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

backgroundFilesContract(test, 'memory', () => {
  const files = new MemoryFileSystem();
  files.makeDirectory('/folder');
  return { files: backgroundFilesOver(files), root: '/folder' };
});

backgroundFilesContract(test, 'node', () => {
  return { files: nodeBackgroundFiles(), root: temporaryFolder() };
});

test('memory: what was added to a new file survives a power cut', async () => {
  const files = new MemoryFileSystem();
  await backgroundFilesOver(files).append('/log', Buffer.from('x'));
  assert.equal(files.crash('drop-unsynced').paths(), ['/log']);
});

test('node: new files are their owner’s alone', async () => {
  const path = `${temporaryFolder()}/log`;
  await nodeBackgroundFiles().append(path, Buffer.from('x'));
  assert.is(fs.statSync(path).mode & 0o777, 0o600);
});

test('node: links are followed, however they are exchanged', async () => {
  // As Kubernetes updates a secret: ca.crt -> ..data/ca.crt, and ..data is replaced by a rename.
  const root = temporaryFolder();
  const read = async () => {
    return Buffer.from((await nodeBackgroundFiles().read(`${root}/ca.crt`, 9)) ?? []).toString();
  };
  fs.symlinkSync('..data/ca.crt', `${root}/ca.crt`);
  for (const version of ['1', '2']) {
    fs.mkdirSync(`${root}/..${version}`);
    fs.writeFileSync(`${root}/..${version}/ca.crt`, version);
    fs.symlinkSync(`..${version}`, `${root}/..data_tmp`);
    fs.renameSync(`${root}/..data_tmp`, `${root}/..data`);
    assert.is(await read(), version);
  }
});

test.run();
