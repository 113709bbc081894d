/** The batches that Themis makes itself fit the smallest log, in every form. */
// real-time: the public API, with real threads, files and a socket
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, open, restore, startNode, type Themis } from '../../src/index.ts';
import { KiB } from '../../src/runtime/base/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

const small = { computeThreads: 1, segmentBytes: 64 * KiB };
const keys = Array.from({ length: 1_500 }, (_, at) => `{one shard}${at}`.padEnd(100, 'k'));

async function newBackup(): Promise<string> {
  const folder = temporaryFolder();
  const db = await open(folder);
  await db.batch(keys.map((key) => ({ type: 'put', key, value: 'v' })));
  await db.close();
  return folder;
}

async function expectCleared(db: Themis): Promise<void> {
  try {
    assert.is((await db.keys().all()).length, keys.length);
    await db.clear({ limit: 700 });
    assert.is((await db.keys().all()).length, keys.length - 700);
    await db.clear();
    assert.equal(await db.keys().all(), []);
  } finally {
    await db.close();
  }
}

for (const layout of [{}, { replicas: 3, shards: 2 }]) {
  test(`a store of ${JSON.stringify(layout)} is restored and cleared`, async () => {
    const folder = join(temporaryFolder(), 'store');
    await restore(await newBackup(), folder, { store: { ...small, ...layout } });
    await expectCleared(await open(folder, small));
  });
}

test('so is a node', async () => {
  const place = { directory: temporaryFolder(), listen: '127.0.0.1:0', certificates: null };
  const node = await startNode({ ...place, shards: 2, engine: small });
  try {
    await node.whenReady();
    const db = await connect(node.address, { insecure: true });
    await restore(await newBackup(), db);
    await expectCleared(db);
  } finally {
    await node.stop();
  }
});

test.run();
