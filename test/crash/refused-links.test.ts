/** Whatever error a file system refuses a hard link with, snapshots and restores copy instead. */
// long: five stores of 20 MB under strace
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../src/index.ts';
import { loadLevelCalls } from '../../src/runtime/kernel/index.ts';
import { tablesOf, wreckTable } from '../fixtures/table-damage.ts';
import { copyOf, largeStore, readers, records } from './large-state.ts';

const canRun = loadLevelCalls(undefined) !== null && spawnSync('strace', ['-V']).status === 0;
const sound = canRun ? await largeStore() : '';
const entry = new URL('../../src/index.ts', import.meta.url).href;

/** Opens the store and takes a snapshot; the links that `filter` selects fail with `fault`. */
function snapshotWith(folder: string, fault: string, filter: string[] = []): void {
  const script = `const db = await (await import('${entry}')).open(process.argv[1]);
    await db.takeSnapshot();
    await db.close();`;
  const calls = '?link,linkat';
  const faults = ['-e', `trace=${calls}`, '-e', `inject=${calls}:error=${fault}`, ...filter];
  const node = [process.execPath, '--input-type=module', '-e', script, folder];
  execFileSync('strace', ['-f', '--seccomp-bpf', '-o', '/dev/null', ...faults, ...node]);
}

async function readAll(folder: string): Promise<void> {
  const db = await open(folder);
  await readers['iterator']?.(db, records);
  await db.close();
}

function testLinks(title: string, run: (folder: string) => Promise<void>): void {
  test(title, async () =>
    canRun ? run(copyOf(sound)) : console.log(`skip: ${title}: needs the addon and strace`),
  );
}

const snapshotsIn = (folder: string): string[] => readdirSync(join(folder, 'snapshots'));

// `when` counts the calls of each thread: the trial link succeeds, and the addon's second fails.
for (const fault of ['EINVAL', 'EIO', 'EMLINK:when=2+']) {
  testLinks(`a snapshot is a copy where links fail with ${fault}`, async (folder) => {
    snapshotWith(folder, fault);
    assert.not.match(snapshotsIn(folder).join(), /linked/);
    rmSync(join(folder, 'state'), { recursive: true });
    await readAll(folder);
  });
}

testLinks('a restore copies the tables that it cannot link', async (folder) => {
  rmSync(join(folder, 'state'), { recursive: true });
  snapshotWith(folder, 'EACCES');
  await readAll(folder);
});

testLinks('parity that cannot be linked is written again', async (folder) => {
  const newest = () => join(folder, 'snapshots', snapshotsIn(folder)[0] ?? '');
  const db = await open(folder);
  await db.compactRange('', '~');
  await db.takeSnapshot();
  await db.close();
  const parity = readdirSync(newest()).filter((name) => name.endsWith('.parity'));
  snapshotWith(
    folder,
    'EPERM',
    parity.flatMap((name) => ['-P', join(newest(), name)]),
  );
  wreckTable(tablesOf(newest())[0] ?? '');
  await readAll(folder);
});

test.run();
