/** Backups and restores of large and expiring values, and folders that are refused. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restore, Themis } from '../../../src/api/database/index.ts';
import { backupPorts, openAnyStore } from '../../../src/api/database/open-any-store.ts';
import { codeOf, MiB } from '../../../src/runtime/base/index.ts';
import { type ThemisOptions, validateOptions } from '../../../src/runtime/config/index.ts';
import { nodeClock } from '../../../src/runtime/io/index.ts';
import { readBy } from '../../../src/storage/state/index.ts';
import { type BackupOptions, backUp } from '../../../src/store/backup/index.ts';
import type { CopiedStore } from '../../../src/store/backup/restore-source.ts';
import { createNodeBackend } from '../../../src/store/core/backend/backend-node.ts';
import { openStoreOn } from '../../../src/store/core/plain/open-store.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const root = temporaryFolder();
const buffers = { valueEncoding: 'buffer' } as const;
const utf8 = { valueEncoding: 'utf8' } as const;
const large = Buffer.alloc(300_000, 'large');
let folders = 0;

function folder(): string {
  return path.join(root, `f${folders++}`);
}

async function filled(options: ThemisOptions = {}): Promise<Themis> {
  const db = await open(folder(), { ...buffers, ...options });
  await fill(db, (i) => `v${i}`);
  return db;
}

async function fill(db: Themis, textOf: (i: number) => string): Promise<void> {
  await Promise.all(Array.from({ length: 300 }, (_, i) => db.put(`k${i}`, textOf(i), utf8)));
}

async function contents(location: string): Promise<Map<string, string>> {
  const db = await open(location, { ...buffers, createIfMissing: false });
  const found = new Map<string, string>();
  for await (const [key, value] of db.iterator<string, Buffer>(buffers)) {
    found.set(key, value.toString());
  }
  assert.is((await db.health()).verdict, 'healthy');
  await db.close();
  return found;
}

test('the next backup writes only what is new, and copies no large value twice', async () => {
  const db = await filled();
  await db.put<string, Buffer>('film', large, buffers);
  const target = folder();
  await db.backup(target);
  await db.put('k1', 'changed');
  await db.del('k2');
  const { entries, written, deleted } = await db.backup(target);
  assert.equal([entries, written, deleted], [300, 1, 1]);
  const found = await contents(target);
  assert.equal([found.size, found.get('k1'), found.get('k2')], [300, 'changed', undefined]);
  assert.ok(found.get('film') === large.toString());
  await db.put<string, Buffer>('film', Buffer.from(large).fill('other'), buffers);
  assert.is((await db.backup(target)).written, 1);
  await db.close();
});

test('a signal ends a backup at whichever read gets no answer, and frees its folder', async () => {
  const options = validateOptions(folder(), { createIfMissing: true });
  const store = await openAnyStore(options);
  const target = { folder: folder(), options: {} };
  for (let answered = 0; ; answered++) {
    // A new value, or the copy of the last round would spare its read.
    await store.put(Buffer.from('film'), large);
    const stop = new AbortController();
    let calls = 0;
    const late = <T>(work: Promise<T>): Promise<T> => {
      if (calls++ < answered) return work;
      setImmediate(() => stop.abort('why'));
      return work.then(() => new Promise(() => undefined));
    };
    const silent: CopiedStore = {
      pins: store.pins,
      space: store.space,
      watches: store.watches,
      acquireSnapshot: () => store.acquireSnapshot(),
      releaseSnapshot: (version) => store.releaseSnapshot(version),
      get: (key, snapshot) => late(store.get(key, snapshot)),
      iterate: (range, snapshot) => {
        const cursor = store.iterate(range, snapshot);
        const close = () => late(cursor.close());
        return { ...readBy(cursor, (count) => late(cursor.nextv(count))), close };
      },
      blobs: Object.assign(Object.create(store.blobs), {
        async *readStream() {
          yield await late(Promise.resolve(large));
        },
      }),
    };
    const source = { store: silent, location: folder() };
    const error = await backUp(backupPorts(), source, target, { signal: stop.signal }).then(
      () => null,
      (thrown: Error) => thrown,
    );
    if (error === null) {
      assert.ok(answered >= 6, 'two records, two pages, a large value and the end of the cursor');
      break;
    }
    assert.equal([codeOf(error), error.cause], ['THEMIS_ABORTED', 'why']);
  }
  await store.close();
});

test('a cluster is backed up, too', async () => {
  const db = await filled({ replicas: 3, shards: 2 });
  const target = folder();
  // More than a log carries.
  const film = Buffer.alloc(17 * MiB, 'frames');
  await db.putStream('film', Readable.from([film]));
  assert.is((await db.backup(target)).entries, 301);
  assert.equal([(await db.backup(target)).written, (await contents(target)).get('k7')], [0, 'v7']);
  await db.close();
  for (const store of [{}, { replicas: 3, shards: 2 }]) {
    const restored = folder();
    assert.is((await restore(target, restored, { store })).written, 301);
    const again = await open(restored);
    assert.is(
      await again.get<string, Buffer>('film', buffers).then((got) => got?.equals(film)),
      true,
    );
    await again.close();
  }
});

const hourMs = 3_600_000;

/** Opens a folder two hours from now. */
async function openLater(location: string): Promise<Themis> {
  const clock = nodeClock();
  const expiryClock = { ...clock, wallMs: () => clock.wallMs() + 2 * hourMs };
  const threads = { computeThreads: 1, deviceThreads: 1 };
  const parts = { kernel: undefined, coder: undefined, cacheBytes: MiB, ...threads };
  const backend = { ...createNodeBackend(parts), expiryClock };
  const db = new Themis(location, {}, (options) => openStoreOn(backend, options));
  await db.open();
  return db;
}

test('copies expire when their sources do', async () => {
  const db = await filled();
  const expiresMs = Math.ceil(nodeClock().wallMs() + hourMs);
  await db.put('session', 'v', { expiresMs });
  await db.putStream('film', Readable.from([large]), { expiresMs });
  const [target, restored] = [folder(), folder()];
  assert.is((await db.backup(target)).entries, 302);
  assert.is((await db.backup(target)).written, 0);
  await restore(target, restored, { store: { replicas: 3 } });
  const again = await open(restored);
  const session = { gte: 'session', expiries: true };
  assert.equal(await again.iterator<string, string>(session).all(), [['session', 'v', expiresMs]]);
  await again.close();
  const opened = await openLater(target);
  const { committedIndex } = await opened.info();
  while ((await opened.info()).committedIndex === committedIndex) {
    await new Promise((resolve) => setImmediate(resolve));
  }
  assert.is((await opened.keys().all()).length, 300);
  await opened.close();
  assert.is((await db.backup(target)).written, 2, 'nobody has written to it');
  await db.close();
});

test('folders that are no place for a backup are refused, and nothing is changed', async () => {
  const db = await filled();
  const foreign = folder();
  fs.mkdirSync(foreign);
  fs.writeFileSync(path.join(foreign, 'letter.txt'), 'dear');
  const inside = path.join(db.location, 'backup');
  for (const target of [db.location, inside, foreign, path.join(foreign, 'a', 'b')]) {
    assert.is(await db.backup(target).catch(codeOf), 'THEMIS_FOLDER_INVALID', target);
  }
  assert.equal(fs.readdirSync(foreign), ['letter.txt']);
  const stalled: BackupOptions = { bytesPerSecond: 0 };
  assert.is(await db.backup(folder(), stalled).catch(codeOf), 'THEMIS_CONFIG_INVALID');
  await db.close();
});

test.run();
