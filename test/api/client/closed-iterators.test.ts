/** A closed iterator survives until a full collection, so it must refer to no page. */
// own process: it sets a flag of V8, and measures the heap
// virtual-time: a node in memory
import assert from 'node:assert/strict';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { test } from 'uvu';
import { RemoteThemis, type Themis } from '../../../src/api/database/index.ts';
import { KiB } from '../../../src/runtime/base/index.ts';
import { NodeWorld } from '../../worlds/nodes.ts';
import { clientOf } from '../server/client-of.ts';

setFlagsFromString('--expose-gc');
const collect: () => void = runInNewContext('gc');

const keys = Array.from({ length: 8 }, (_, at) => `key${at}`);
const value = 'v'.repeat(8 * KiB);

const reads: Record<string, (iterator: ReturnType<Themis['iterator']>) => Promise<unknown>> = {
  all: (iterator) => iterator.all(),
  'a loop': (iterator) => Array.fromAsync(iterator),
  'a page': (iterator) => iterator.nextv(2).then(() => iterator.close()),
};

function liveBytes(): number {
  // The second collection waits until the first one has freed its buffers.
  collect();
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

for (const [name, read] of Object.entries(reads)) {
  test(`an iterator keeps none of its entries after ${name}`, async () => {
    const world = new NodeWorld(1, 'virtual');
    try {
      await world.startAll([1], { shards: 2 });
      await using db: Themis = new RemoteThemis('cluster', {}, () => clientOf(world));
      await db.batch(keys.map((key) => ({ type: 'put', key, value })));
      const iterators = Array.from({ length: 40 }, () => db.iterator());
      const readBytes = iterators.length * keys.length * value.length;
      for (const iterator of iterators) await read(iterator);
      const before = liveBytes();
      iterators.length = 0;
      const keptBytes = before - liveBytes();
      assert.ok(keptBytes < readBytes / 4, `${keptBytes} of ${readBytes} bytes were kept`);
    } finally {
      await world.close();
    }
  });
}

test.run();
