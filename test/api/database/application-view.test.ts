/** A tool's view of one application borrows the store of its database. */
// virtual-time: a cluster in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { applicationView, opened, RemoteThemis } from '../../../src/api/database/index.ts';
import { keepProcessAlive } from '../../../src/runtime/io/index.ts';
import { clusterOptions, newDisk, openOnDisk } from '../../worlds/embedded.ts';

test.after(keepProcessAlive());

test('a database with shards still writes after the close of its view', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ shards: 2 }));
  await using db = await opened(new RemoteThemis('cluster', {}, async () => store));
  const view = await applicationView(db, 'shop');
  await view.put('a', '1');
  await view.close();
  await db.put('b', '2');
  assert.equal(await db.keys().all(), ['!shop!a', 'b']);
});

test.run();
