/** The option `inlineCommit`, with real threads and files: who writes the log, and who may ask. */
// real-time: the event loop and the log thread share a real file
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, open, startNode, type Themis } from '../../../src/index.ts';
import { codeOf, MiB, messageOf } from '../../../src/runtime/base/index.ts';
import { SystemError } from '../../../src/runtime/io/index.ts';
import { batchMagic } from '../../../src/storage/wal/batch.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const small = { segmentBytes: MiB };
const inline = { ...small, inlineCommit: true };

/** Batches that this thread has tried to write. */
let inlineWrites = 0;
/** Fails the next of them. */
let nextFault: SystemError | null = null;

const { writeSync } = fs;
Reflect.set(fs, 'writeSync', (descriptor: number, source: unknown, ...rest: unknown[]) => {
  const head = source instanceof Uint8Array ? Buffer.from(source.subarray(0, 8)) : Buffer.alloc(0);
  if (head.length === 8 && head.readUInt32LE(4) === batchMagic) {
    inlineWrites++;
    const fault = nextFault;
    nextFault = null;
    if (fault !== null) throw fault;
  }
  return Reflect.apply(writeSync, fs, [descriptor, source, ...rest]);
});
syncBuiltinESMExports();

test.before.each(() => {
  inlineWrites = 0;
});

/** Awaits one put after the other, and adds the acknowledged keys to `keys`. */
async function putUntil(db: Themis, isDone: () => boolean, keys: string[] = []): Promise<string[]> {
  while (!isDone()) {
    assert.ok(keys.length < 20_000, 'a lone writer commits inline');
    const key = String(keys.length).padStart(6, '0');
    await db.put(key, key);
    keys.push(key);
  }
  return keys;
}

async function keysAfterReopen(folder: string): Promise<string[]> {
  const db = await open(folder, small);
  assert.equal((await db.info()).recovery.damages, []);
  return db
    .keys()
    .all()
    .finally(() => db.close());
}

test('by default the event loop writes no batch', async () => {
  const db = await open(temporaryFolder(), small);
  for (let i = 0; i < 300; i++) await db.put('key', 'value');
  await db.close();
  assert.is(inlineWrites, 0);
});

test('concurrent writers keep the log thread', async () => {
  const db = await open(temporaryFolder(), inline);
  for (let i = 0; i < 300; i++) await Promise.all([db.put('a', 'value'), db.put('b', 'value')]);
  await db.close();
  assert.is(inlineWrites, 0);
});

for (const durability of ['sync', 'buffered'] as const) {
  test(`${durability}: a lone writer commits inline, and yields after each put`, async () => {
    const folder = temporaryFolder();
    const db = await open(folder, { ...inline, durability });
    const keys = await putUntil(db, () => inlineWrites > 0);
    for (let i = 0; i < 300; i++) {
      const before = inlineWrites;
      let hasYielded = false;
      setImmediate(() => {
        hasYielded = true;
      });
      await db.put('last', 'value');
      assert.ok(hasYielded || inlineWrites === before);
      // The log thread takes the log back for a snapshot's requests.
      if (i === 100) await db.takeSnapshot();
    }
    await db.close();
    assert.equal(await keysAfterReopen(folder), [...keys, 'last']);
  });
}

test('after an inline write fails with EIO, no write is acknowledged', async () => {
  const folder = temporaryFolder();
  const db = await open(folder, inline);
  const keys = await putUntil(db, () => inlineWrites > 3);
  nextFault = new SystemError('EIO', 'write', folder);
  const failure = await putUntil(db, () => nextFault === null, keys).catch((error) => error);
  assert.is(codeOf(failure), 'THEMIS_LOG_FAILED');
  assert.match(messageOf(failure), 'EIO');
  assert.is(await db.put('later', '').catch(codeOf), 'THEMIS_LOG_FAILED');
  await db.close();
  assert.equal(await keysAfterReopen(folder), keys);
});

test('an inline write that finds no space is repeated by the log thread', async () => {
  const folder = temporaryFolder();
  const db = await open(folder, inline);
  nextFault = new SystemError('ENOSPC', 'write', folder);
  const keys = await putUntil(db, () => nextFault === null);
  await db.close();
  assert.equal(await keysAfterReopen(folder), keys);
});

const clusters: Readonly<Record<string, () => Promise<unknown>>> = {
  'open with replicas': () => open(temporaryFolder(), { ...inline, replicas: 3 }),
  'open of a folder that has replicas': async () => {
    const folder = temporaryFolder();
    await (await open(folder, { ...small, replicas: 1 })).close();
    return open(folder, inline);
  },
  startNode: () => startNode({ directory: temporaryFolder(), certificates: null, engine: inline }),
  connect: () => connect('127.0.0.1:1', { insecure: true, ...{ inlineCommit: true } }),
};

for (const [name, call] of Object.entries(clusters)) {
  test(`${name} refuses the option, and says why`, async () => {
    const refusal = await call().catch((error) => error);
    assert.is(codeOf(refusal), 'THEMIS_CONFIG_INVALID');
    assert.match(messageOf(refusal), 'majority of replicas');
  });
}

test.run();
