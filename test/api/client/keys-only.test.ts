/** Calls that need no values receive none, neither from a node nor between nodes. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RemoteThemis } from '../../../src/api/database/index.ts';
import { codeOf, KiB } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../src/runtime/io/index.ts';
import { virtualClock } from '../../fixtures/virtual-runtime.ts';
import { clusterOptions, newDisk } from '../../worlds/embedded.ts';
import { type ServedCluster, serveCluster } from '../../worlds/served-cluster.ts';

const release = keepProcessAlive();
test.after(release);

const value = 'v'.repeat(50 * KiB);
const keys = Array.from({ length: 8 }, (_, at) => `doc:${at}`);
const [key] = keys as [string];
const allFound = keys.map(() => true);

/** Counts the bytes that the nodes send on connections opened from now on. */
function countAnswers({ nodes }: ServedCluster): { bytes: number } {
  const sent = { bytes: 0 };
  for (const node of nodes) {
    const serve = node.serve.bind(node);
    node.serve = (port, ...others) => {
      const send = port.send.bind(port);
      port.send = (frame) => {
        sent.bytes += frame.length;
        return send(frame);
      };
      serve(port, ...others);
    };
  }
  return sent;
}

test('has, keys, conditions and a limited clear fetch no value', async () => {
  const served = await serveCluster(newDisk(), clusterOptions({ shards: 2 }));
  const sent = countAnswers(served);
  const db = new RemoteThemis('served', {}, () => served.connect(), virtualClock);
  /** Checks the result, and how many values were sent for it. */
  const check = async (name: string, call: () => Promise<unknown>, result: unknown, values = 0) => {
    const before = sent.bytes;
    assert.equal(await call(), result, name);
    assert.is(Math.floor((sent.bytes - before) / value.length), values, `values for ${name}`);
  };
  try {
    await db.open();
    await Promise.all(keys.map((one) => db.put(one, value)));
    const snapshot = db.snapshot();
    await check('has', () => db.has(key), true);
    await check('hasMany', () => db.hasMany([...keys, 'none']), [...allFound, false]);
    await check('hasMany at a snapshot', () => db.hasMany(keys, { snapshot }), allFound);
    await check('keys', () => db.keys().all(), keys);
    await check('keys at a snapshot', () => db.keys({ snapshot }).all(), keys);
    await check('tx.has', () => db.transaction((tx) => tx.has(key)), true);
    await check('tx.keys', () => db.transaction((tx) => tx.keys().all()), keys);
    const refused = 'THEMIS_VERSION_CONFLICT';
    await check('ifAbsent', () => db.put(key, '', { ifAbsent: true }).catch(codeOf), refused);
    await check('getEntry', async () => (await db.getEntry(key))?.value, value, 1);
    const hasThenGet = () => db.transaction(async (tx) => [await tx.has(key), await tx.get(key)]);
    await check('tx.get after tx.has', hasThenGet, [true, value], 1);
    await snapshot.close();
    await check('clear', () => db.clear({ limit: 4 }), undefined);
  } finally {
    await db.close();
    await served.store.close();
  }
});

test.run();
