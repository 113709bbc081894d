/** Where a cluster may be created. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

test('nodes may have folders, or links to new drives, before the cluster is created', async () => {
  const disk = newDisk();
  for (const path of [
    '/cluster',
    '/cluster/node-1',
    '/cluster/node-2',
    '/cluster/node-2/lost+found',
  ]) {
    disk.fileSystem.makeDirectory(path);
  }
  const store = await openOnDisk(disk, clusterOptions());
  await store.put(bytes('a'), bytes('1'));
  assert.is(store.health().verdict, 'healthy');
  await store.close();
});

test.run();
