/** The store as the cluster's directory needs it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { metadataStoreOn } from '../../src/node/metadata-port.js';
import { newMachine, openOn } from '../crash/memory-machine.js';
import { bytes } from '../engine/cluster-world.js';

test('it writes at an index, and reads a range that is longer than a page', async () => {
  const { store } = await openOn(newMachine());
  const port = metadataStoreOn(store);
  assert.ok(port.ballot > 0);
  const keys = Array.from({ length: 300 }, (_, i) => `a${1000 + i}`);
  await port.writeAt((index) => {
    return [...keys, 'b'].map((key) => ({
      type: 'put',
      key: bytes(key),
      value: bytes(`${index}`),
    }));
  });
  const entries = await port.entries({ gte: bytes('a'), lt: bytes('b') });
  assert.equal(
    entries.map(([key]) => String(key)),
    keys,
  );
  assert.ok(entries.every(([, value]) => String(value) === `${store.committedIndex}`));
  await store.close();
});

test.run();
