/** The copy of a node's folder, beside its original. */
// real-time: real nodes write the folder, and a command recovers its copy
import { cpSync, mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { startNode } from '../../../../src/index.ts';
import { nodeFileSystem } from '../../../../src/runtime/io/index.ts';
import { ArchiveNote } from '../../../../src/store/core/index.ts';
import { keepSettings, refuseCopyBeside } from '../../../../src/tools/cli/node/last-settings.ts';
import { freeAddresses } from '../../../api/server/free-ports.ts';
import { hasCode } from '../../../fixtures/failures.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { runCli } from '../spawn-cli.ts';

test('a copy gets another address only once it is recovered, or its original is gone', async () => {
  const root = temporaryFolder();
  const directory = join(root, 'original');
  const [listen = '', second = '', elsewhere] = await freeAddresses(3);
  const engine = { segmentBytes: 2 << 20, computeThreads: 1 };
  const options = {
    directory,
    listen,
    peers: [listen, second],
    certificates: null,
    shards: 1,
    engine,
  };
  const other = { ...options, directory: join(root, 'second'), listen: second };
  const nodes = await Promise.all([startNode(options), startNode(other)]);
  await Promise.all(nodes.map((node) => node.whenReady()));
  await Promise.all(nodes.map((node) => node.stop()));
  keepSettings(nodeFileSystem(), directory, { dir: directory, listen });
  for (const name of ['copy', 'recovered'])
    cpSync(directory, join(root, name), { recursive: true });
  const start = (name: string, address = elsewhere) => {
    refuseCopyBeside(nodeFileSystem(), {
      ...options,
      directory: join(root, name),
      listen: address,
    });
  };

  assert.throws(() => start('copy'), hasCode('THEMIS_FOLDER_FOREIGN', 'is a copy of the node'));
  assert.not.throws(() => start('copy', listen));
  assert.not.throws(() => start('original'));
  await runCli(['cluster', 'recover', join(root, 'recovered'), '--yes'], { cwd: root });
  assert.not.throws(() => start('recovered'));
  renameSync(directory, join(root, 'gone'));
  assert.not.throws(() => start('copy'));
});

test('a copy does not start with the archive that only its saved settings name', async () => {
  const root = temporaryFolder();
  const [directory, archive] = [join(root, 'original'), join(root, 'archive')];
  mkdirSync(directory);
  await new ArchiveNote(directory).write(archive);
  keepSettings(nodeFileSystem(), directory, { dir: directory, archive, insecure: true });
  cpSync(directory, join(root, 'copy'), { recursive: true });
  // The wrong address ends a start that passes the check.
  const start = async (...words: string[]) => {
    return (await runCli(['node', '--http', 'nowhere', ...words], { cwd: root })).err;
  };
  assert.match(await start('--dir', 'copy'), /was copied or moved/);
  assert.match(await start('--dir', 'original'), /--http/);
  for (const given of ['', archive]) {
    assert.match(await start('--dir', 'copy', '--archive', given), /--http/);
  }
});

test.run();
