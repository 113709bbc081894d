/**
 * The least memory that docs/run/SIZING.md names is enough: a child in a cgroup that has no more.
 */
// long: fills a store up to the limit of its memory
// real-time: the peak depends on how promptly the collector and the threads run
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MiB } from '../../src/runtime/base/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

const child = fileURLToPath(new URL('./memory-child.ts', import.meta.url));
const root = '/sys/fs/cgroup';

/** A cgroup of version 1 or 2 with this limit, or null where none can be made. */
function createGroup(bytes: number): string | null {
  const isFirstVersion = existsSync(`${root}/memory`);
  const parent = isFirstVersion ? `${root}/memory` : root;
  const group = `${parent}/themis-test-${process.pid}`;
  try {
    mkdirSync(group);
  } catch {
    return null;
  }
  try {
    const limit = isFirstVersion ? 'memory.limit_in_bytes' : 'memory.max';
    writeFileSync(`${group}/${limit}`, String(bytes), { flag: 'r+' });
    return group;
  } catch {
    rmdirSync(group);
    return null;
  }
}

for (const [mebibytes, kind, values] of [
  [256, 'small', 52_600],
  [384, 'large', 52_650],
] as const) {
  const name = `a container of ${mebibytes} MiB is enough for ${kind} values`;
  test(name, () => {
    const group = createGroup(mebibytes * MiB);
    if (group === null) {
      console.log(`skip: ${name}: needs a cgroup with a limit of memory`);
      return;
    }
    const folder = temporaryFolder();
    try {
      const script = 'echo $$ > "$0/cgroup.procs" && exec "$@"';
      const node = [process.execPath, child, join(folder, 'db'), kind];
      const run = spawnSync('sh', ['-c', script, group, ...node], { encoding: 'utf8' });
      assert.is(run.signal, null, 'the child was killed');
      assert.is(run.stdout.trim(), String(values), run.stderr);
    } finally {
      rmdirSync(group);
      rmSync(folder, { recursive: true });
    }
  });
}

test.run();
