/** Commands that only read work on a read-only disk, and the others say why they do not. */
import { spawnSync } from 'node:child_process';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { program, runCli } from './spawn-cli.ts';

const name = 'a store on a read-only disk is read';
const mount = 'mount --bind "$1" "$1" && mount -o remount,bind,ro "$1" && echo mounted >&2';

/** Runs a command where the folder of the store cannot be written; null where that cannot be. */
function runReadOnly(folder: string, words: readonly string[]): string | null {
  const script = `${mount}; cd "$1" && shift && exec "$@"`;
  const command = [process.execPath, program, ...words, '--dir', folder];
  const { stdout, stderr } = spawnSync(
    'unshare',
    ['--map-root-user', '--mount', 'sh', '-c', script, 'sh', folder, ...command],
    { encoding: 'utf8' },
  );
  return stderr?.startsWith('mounted\n') === true
    ? stdout + stderr.slice('mounted\n'.length)
    : null;
}

test(name, async () => {
  const cwd = temporaryFolder();
  await runCli(['put', 'key', 'value', '--dir', cwd], { cwd });
  const found = runReadOnly(cwd, ['get', 'key']);
  if (found === null) {
    console.log(`skip: ${name}: needs the right to mount`);
    return;
  }
  assert.is(found, 'value');
  assert.match(runReadOnly(cwd, ['delete', 'key']) ?? '', /THEMIS_READ_ONLY/);
  assert.match(runReadOnly(cwd, ['doctor']) ?? '', /OK +state/);
});

test('a store that another process has open with readOnly is read', async () => {
  const cwd = temporaryFolder();
  await runCli(['put', 'key', 'value', '--dir', cwd], { cwd });
  const reader = await open(cwd, { readOnly: true });
  const { out, err } = await runCli(['get', 'key', '--dir', cwd], { cwd });
  await reader.close();
  assert.is(out, 'value', err);
});

test.run();
