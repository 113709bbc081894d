/** Files that were set aside are tried again, and lost redundancy returns without a write. */
import { mkdirSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../src/index.ts';
import { codeOf } from '../../src/runtime/base/index.ts';
import { hasAddon, testAddon } from '../fixtures/addon.ts';
import { changeFile, tablesOf } from '../fixtures/table-damage.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { copyOf, keyAt, load, readers } from './large-state.ts';

const records = 2_000;
const { iterator: scanAll } = readers;

async function linkedStore(): Promise<string> {
  const folder = join(temporaryFolder(), 'store');
  const db = await open(folder, { segmentBytes: 2 << 20 });
  await load(db, 0, records - 1);
  await db.compactRange('', '~');
  await db.takeSnapshot();
  await load(db, records - 1, records);
  await db.close();
  return folder;
}

const sound = hasAddon ? await linkedStore() : '';
const snapshotsIn = (folder: string): string[] => readdirSync(join(folder, 'snapshots'));

testAddon('a state or a snapshot that a failed open has set aside is used again', async () => {
  for (const kept of ['state', 'snapshot']) {
    const folder = copyOf(sound);
    const [snapshot = ''] = snapshotsIn(folder);
    renameSync(join(folder, 'state'), join(folder, 'state.broken'));
    mkdirSync(join(folder, 'state'));
    renameSync(join(folder, 'snapshots', snapshot), join(folder, 'aside', snapshot));
    rmSync(join(folder, kept === 'state' ? `aside/${snapshot}` : 'state.broken'), {
      recursive: true,
    });
    for (const options of [{ readOnly: true }, { recovery: 'accept-loss' }] as const) {
      const db = await open(folder, options);
      await scanAll?.(db, records);
      await db.close();
    }
  }
});

testAddon('a damaged snapshot is reported, and replaced without a write', async () => {
  const folder = copyOf(sound);
  rmSync(join(folder, 'snapshots', snapshotsIn(folder).join(), 'description'));
  const db = await open(folder);
  assert.match((await db.health()).findings.join(), /not protected until the next snapshot/);
  while ((await db.health()).verdict !== 'healthy') await setTimeout(20);
  await db.close();
  for (const path of ['state', 'aside']) rmSync(join(folder, path), { recursive: true });
  const again = await open(folder);
  await scanAll?.(again, records);
  await again.close();
});

testAddon('a rebuild that has failed is tried again, and health follows it', async () => {
  const folder = copyOf(sound);
  const db = await open(folder);
  const away = temporaryFolder();
  const [snapshot = ''] = snapshotsIn(folder);
  renameSync(join(folder, 'snapshots', snapshot), join(away, snapshot));
  const [longest = ''] = tablesOf(join(folder, 'state')).sort(
    (a, b) => statSync(b).size - statSync(a).size,
  );
  changeFile(longest, (bytes) => bytes.fill(1, 0, bytes.length >> 2));
  assert.is(await db.get(keyAt(1)).catch(codeOf), 'THEMIS_RANGE_DAMAGED');
  assert.is((await db.health()).verdict, 'failed');
  assert.is(await db.takeSnapshot().catch(codeOf), 'THEMIS_STATE_CORRUPT');
  renameSync(join(away, snapshot), join(folder, 'snapshots', snapshot));
  while ((await db.health()).verdict === 'failed') await setTimeout(20);
  await scanAll?.(db, records);
  await db.close();
});

testAddon('replicas that have all set their snapshots aside come back', async () => {
  const folder = join(temporaryFolder(), 'store');
  const db = await open(folder, { replicas: 3, shards: 1 });
  await load(db, 0, records);
  await db.compactRange('', '~');
  await db.takeSnapshot();
  await db.close();
  for (const node of [1, 2, 3]) {
    const shard = join(folder, `node-${node}/shards/group-1`);
    mkdirSync(join(shard, 'aside'), { recursive: true });
    for (const name of snapshotsIn(shard))
      renameSync(join(shard, 'snapshots', name), join(shard, 'aside', name));
    renameSync(join(shard, 'state'), join(shard, 'state.broken'));
    mkdirSync(join(shard, 'state'));
  }
  const again = await open(folder);
  await scanAll?.(again, records);
  await again.close();
});

test.run();
