/** Over restarts, the log of a replica continues its snapshot, and health reports a gap. */
// real-time: its first case needs the memory plan, threads and disk of a real store
import { randomBytes } from 'node:crypto';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/index.ts';
import { KiB, MiB } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { FaultyFileSystem, MemoryFileSystem, MemoryStores } from '../../../doubles/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/virtual-runtime.ts';
import { bytes, clusterOptions, openOnDisk } from '../../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

/** More than `recoveredBytesMaxOf` keeps, and too little for a snapshot. */
const loggedBytes = 12 * MiB;
const valueBytes = 256 * KiB;

test('a start that drops entries from memory finds no gap, since the log is whole', async () => {
  const folder = temporaryFolder();
  const options = { replicas: 1, valueEncoding: 'buffer' } as const;
  const writer = await open(folder, options);
  for (let key = 0; key < loggedBytes / valueBytes; key++) {
    await writer.put(`${key}`, randomBytes(valueBytes));
  }
  await writer.close();

  const db = await open(folder, options);
  try {
    const { verdict, findings } = await db.health();
    assert.equal({ verdict, findings }, { verdict: 'healthy', findings: [] });
  } finally {
    await db.close();
  }
});

test('a start reports a gap after the snapshot, and closes it without a write', async () => {
  const [files, stores] = [new MemoryFileSystem(), new MemoryStores()];
  const fileSystem = new FaultyFileSystem(files);
  const options = clusterOptions({ replicas: 1 });
  const reopen = () => openOnDisk({ fileSystem: files, stores }, options, fileSystem);
  const shard = '/cluster/node-1/shards/group-1';
  const writer = await reopen();
  for (const key of ['older', 'newer']) {
    await writer.put(bytes(key), bytes(key));
    await writer.takeSnapshot();
  }
  await writer.put(bytes('newest'), bytes('newest'));
  await writer.close();
  const [, newer] = files.list(`${shard}/snapshots`).sort();
  files.unlink(`${shard}/snapshots/${newer}`);

  // The gap lasts until the second attempt.
  fileSystem.inject({ operation: 'rename', path: `${shard}/snapshots`, nth: 1, error: 'EIO' });
  const store = await reopen();
  assert.is(store.health().verdict, 'degraded');
  assert.match(store.health().findings.join(), /shard 1: The state is not protected until/);
  await until('the gap is closed', () => store.health().verdict === 'healthy');
  await store.close();

  stores.remove(`${shard}/state`);
  const rebuilt = await reopen();
  for (const key of ['older', 'newer', 'newest'])
    assert.is(`${await rebuilt.get(bytes(key))}`, key);
  await rebuilt.close();
});

test.run();
