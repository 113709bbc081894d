/** A replaced node gets the real tables of its leader, with their parity and their MANIFEST. */
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/index.js';
import { MiB, must } from '../../../../src/runtime/base/index.js';
import { temporaryFolder } from '../../../fixtures/temporary-folder.js';

const options = { replicas: 3, shards: 1, snapshotLogBytes: MiB, valueEncoding: 'buffer' } as const;

test('a node without its folder installs the files of its leader, and has every key', async () => {
  const root = temporaryFolder();
  const values = Array.from({ length: 60 }, () => randomBytes(50_000));
  const first = await open<string, Buffer>(root, options);
  // The log is longer than the state, so a copy is cheaper.
  for (let round = 0; round < 2; round++) {
    await Promise.all(values.map((value, at) => first.put(`key ${at}`, value)));
  }
  await first.takeSnapshot();
  await first.close();
  rmSync(join(root, 'node-3'), { recursive: true });

  const db = await open<string, Buffer>(root, options);
  while ((await db.health()).mayFail < 1) await setTimeout(50);
  const events = await db.events();
  await db.close();
  const copies = events.filter(({ event }) => event.startsWith('copy '));
  assert.equal(new Set(copies.map(({ event }) => event)), new Set(['copy started']));
  const snapshots = join(root, 'node-3/shards/group-1/snapshots');
  const linked = readdirSync(snapshots).find((name) => name.endsWith('.linked'));
  const description = readFileSync(join(snapshots, must(linked, 'it has links'), 'description'));
  assert.ok(description.includes('copyId'), 'they are those that arrived');

  // Only the copy is left.
  for (const node of [1, 2]) rmSync(join(root, `node-${node}`), { recursive: true });
  const last = await open<string, Buffer>(root, { ...options, recovery: 'unsafe-recover' });
  const found = await last.getMany(values.map((_, at) => `key ${at}`));
  await last.close();
  assert.ok(found.every((value, at) => value?.equals(must(values[at], 'a value'))));
});

test.run();
