/** Single deletes on a full disk take more of the log than they free. */
// real-time: a real file system fills up under the threads of a store
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../src/index.ts';
import { codeOf } from '../../src/runtime/base/index.ts';
import { withSmallDisk } from './small-disk.ts';

const name = 'single deletes outlast the reserve, and a snapshot replaces the log that they shed';
const options = { valueEncoding: 'buffer' } as const;
/** Their blocks of the log are more than the whole disk. */
const deletes = 16_000;

test(name, async () => {
  const isDone = await withSmallDisk('tmpfs', 60, async (mount) => {
    const folder = join(mount, 'data');
    const db = await open<string, Buffer>(folder, options);
    const keys: string[] = [];
    for (let code: string | undefined; code !== 'THEMIS_DISK_FULL';) {
      const next = Array.from({ length: 100 }, () => randomBytes(8).toString('hex'));
      const puts = next.map((key) => ({ type: 'put', key, value: randomBytes(100) }) as const);
      code = await db.batch(puts).then(() => void keys.push(...next), codeOf);
    }
    for (const key of keys.splice(0, deletes)) await db.del(key);
    await db.clear({ gte: '1' });
    while ((await db.health()).findings.some((one) => one.includes('snapshot'))) {
      await new Promise(setImmediate);
    }
    await db.close();
    rmSync(join(folder, 'state'), { recursive: true });
    const again = await open<string, Buffer>(folder, options);
    assert.equal(await again.keys().all(), keys.filter((key) => key < '1').sort());
    await again.close();
  });
  if (!isDone) console.log(`skip: ${name}: needs the right to mount`);
});

test.run();
