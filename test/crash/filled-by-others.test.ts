/** Another program takes every free byte of a real file system (tmpfs), also what is released. */
// real-time: a real file system fills up under the threads of a store
import { spawnSync } from 'node:child_process';
import { appendFileSync, mkdtempSync, rmdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../src/index.ts';
import { codeOf, MiB } from '../../src/runtime/base/index.ts';

const name = 'a store reads, answers every write, closes and opens without a free byte';
const filling = Buffer.alloc(MiB);

function fill(path: string): void {
  try {
    for (;;) appendFileSync(path, filling);
  } catch (error) {
    assert.is(codeOf(error), 'ENOSPC');
  }
}

const outcome = (work: Promise<unknown>) => work.then(() => 'ok', codeOf);

async function useUpLog(db: Themis): Promise<void> {
  let code: unknown = 'ok';
  for (let n = 0; code === 'ok'; n++) code = await outcome(db.del(`none ${n}`));
  assert.is(code, 'THEMIS_OUTCOME_UNKNOWN');
  assert.is(await outcome(db.del('none')), 'THEMIS_DISK_FULL');
}

async function run(folder: string, filler: string): Promise<void> {
  let db = await open(folder);
  await db.batch([...'abcd'].map((key) => ({ type: 'put', key, value: key })));
  await db.keys().all();
  fill(filler);
  while ((await outcome(db.put('b', 'b'))) === 'ok') await setTimeout(60);
  await db.del('a');
  await db.clear({ gte: 'd' });
  assert.equal(await db.keys().all(), ['b', 'c']);
  assert.is(await outcome(db.put('e', 'e')), 'THEMIS_DISK_FULL');
  assert.is(await outcome(db.compactRange('a', 'z')), 'THEMIS_DISK_FULL');
  assert.is((await db.health()).verdict, 'failed');
  assert.ok((await db.events()).some(({ event }) => event === 'disk full'));
  await useUpLog(db);
  assert.equal(await db.keys({ reverse: true }).all(), ['c', 'b']);
  await db.close();
  fill(filler);
  db = await open(folder);
  assert.is((await db.health()).verdict, 'failed');
  assert.equal(await db.keys().all(), ['b', 'c']);
  rmSync(filler);
  while ((await outcome(db.put('e', 'e'))) !== 'ok') await setTimeout(20);
  assert.is((await db.health()).verdict, 'healthy');
  await db.close();
}

test(name, async () => {
  const mount = mkdtempSync(join(tmpdir(), 'themis-full-'));
  const mounted = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=32m', 'tmpfs', mount]);
  try {
    if (mounted.status === 0) await run(join(mount, 'data'), join(mount, 'filler'));
    else console.log(`skip: ${name}: needs the right to mount`);
  } finally {
    spawnSync('umount', ['-l', mount]);
    rmdirSync(mount);
  }
});

test.run();
