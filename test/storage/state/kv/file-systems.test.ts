/** The tests of the reader pass in the ways of native/leveldb/page_cache.h that ext4 does not take. */
// own process: it waits for other processes without a turn of the event loop
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { loadLevelCalls } from '../../../../src/runtime/kernel/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

const tmpfs = 'mount -t tmpfs tmpfs mounted';
const overlayfs = 'mount -t overlay overlay -o lowerdir=lower,upperdir=upper,workdir=work mounted';
/** Any limit of the address space rules out mincore. This one is 64 TiB. */
const limited = `ulimit -v ${2 ** 36}`;

const ways = [
  { name: 'mincore on overlayfs', prepare: overlayfs, readsFiles: true },
  { name: 'mincore on tmpfs', prepare: tmpfs, readsFiles: true },
  { name: 'the blocks of threads alone', prepare: `${tmpfs} && ${limited}`, readsFiles: false },
];

for (const { name, prepare, readsFiles } of ways) {
  const title = `the reader works with ${name}`;
  test(title, () => {
    if (loadLevelCalls(undefined) === null) return console.log(`skip: ${title}: needs the addon`);
    const cwd = temporaryFolder();
    const script = `mkdir lower upper work mounted && ${prepare} && echo prepared && exec "$@"`;
    const command = [process.execPath, join(import.meta.dirname, 'loop-reader.test.ts')];
    const env = {
      ...process.env,
      TMPDIR: join(cwd, 'mounted'),
      THEMIS_TEST_LOOP_READS_FILES: String(readsFiles),
    };
    const { status, stdout, stderr } = spawnSync(
      'unshare',
      ['--map-root-user', '--mount', 'sh', '-c', script, 'sh', ...command],
      { cwd, env, encoding: 'utf8' },
    );
    if (stdout?.startsWith('prepared\n') !== true) {
      return console.log(`skip: ${title}: needs the right to mount`);
    }
    assert.is(status, 0, stdout + stderr);
  });
}

test.run();
