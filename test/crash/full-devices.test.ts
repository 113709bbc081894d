/**
 * Devices on a small real file system (tmpfs) that fills up with large values: writes are refused,
 * reads go on, and deleting makes room for the next, although every volume still holds some.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmdirSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../src/index.ts';
import { codeOf } from '../../src/runtime/base/index.ts';
import { until } from '../promises/trial.ts';

const name = 'deleting large values makes room on full devices';

function value(n: number): string {
  return `${n} `.padEnd(1_000_000, `${n}`);
}

function used(mount: string): number {
  const { blocks, bavail, bsize } = statfsSync(mount);
  return (blocks - bavail) * bsize;
}

async function put(db: Themis, n: number): Promise<string> {
  return db.put(`key ${n}`, value(n)).then(
    () => 'ok',
    (error: unknown) => codeOf(error) ?? String(error),
  );
}

test(name, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-devices-'));
  const mount = mkdtempSync(join(tmpdir(), 'themis-full-'));
  const mounted = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=100m', 'tmpfs', mount]);
  try {
    if (mounted.status !== 0) {
      console.log(`skip: ${name}: needs the right to mount`);
      return;
    }
    const devices = ['a', 'b', 'c'].map((device) => join(mount, device));
    const db = await open(folder, { devices, redundancy: '2+1' });
    let count = 0;
    let code = 'ok';
    while (code === 'ok') code = await put(db, count++);
    assert.is(code, 'THEMIS_DISK_FULL');
    assert.is(await put(db, count), 'THEMIS_DISK_FULL', 'and again');
    assert.ok(count > 50, `${count} values`);
    const last = count - 1;
    for (let n = 0; n < last; n++) if (n % 4 !== 0) await db.del(`key ${n}`);
    await until('compaction has made room', async () => (await put(db, 1_000)) === 'ok');
    for (let n = 1_001; n < 1_020; n++) assert.is(await put(db, n), 'ok', `${n}`);
    for (let n = 0; n < last; n += 4) assert.is(await db.get(`key ${n}`), value(n));
    await db.clear();
    // Watches keep a fifth of the disk at most.
    await until('the space of the values is free', () => used(mount) <= 36_000_000);
    await db.close();
  } finally {
    if (mounted.status === 0) spawnSync('umount', ['-l', mount]);
    rmdirSync(mount);
    rmSync(folder, { recursive: true, force: true });
  }
});

test.run();
