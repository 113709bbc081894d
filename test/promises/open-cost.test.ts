/**
 * An open costs what was not applied, not what is stored: the bytes that it reads, at two sizes.
 */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { loadLevelCalls } from '../../src/runtime/kernel/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import type { OpenCost, OpenCostJob } from './open-cost-child.ts';

const child = fileURLToPath(new URL('./open-cost-child.ts', import.meta.url));
const bytesMax = { close: 48e6, kill: 128e6 };

function run(job: OpenCostJob): string {
  try {
    return execFileSync(process.execPath, [child, JSON.stringify(job)], { encoding: 'utf8' });
  } catch (error) {
    if (job.end === 'kill' && Reflect.get(Object(error), 'signal') === 'SIGKILL') return '';
    throw error;
  }
}

for (const options of [{}, { replicas: 1, shards: 4 }]) {
  const title = `with ${JSON.stringify(options)}, an open of 40 MB and of 400 MB reads little`;
  test(title, () => {
    if (loadLevelCalls(undefined) === null || !existsSync('/proc/self/io')) {
      return console.log(`skip: ${title}: needs the addon and Linux`);
    }
    const folder = join(temporaryFolder(), 'store');
    let from = 0;
    for (const [to, end] of [
      [15_000, 'kill'],
      [20_000, 'close'],
      [170_000, 'kill'],
      [200_000, 'close'],
    ] as const) {
      run({ folder, options, from, to, end });
      const cost: OpenCost = JSON.parse(run({ folder, options, from: to, to, end: 'close' }));
      assert.ok(cost.hasLast, `record ${to} after a ${end}`);
      assert.ok(cost.bytes < bytesMax[end], `${cost.bytes} bytes at ${to} records after a ${end}`);
      from = to;
    }
  });
}

test.run();
