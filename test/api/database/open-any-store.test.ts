/** One log or a cluster: by the options, and for a folder that exists by what lies in it. */
import { readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { openAnyStore } from '../../../src/api/database/open-any-store.ts';
import { open, restore } from '../../../src/index.ts';
import { codeOf, MiB } from '../../../src/runtime/base/index.ts';
import { type ThemisOptions, validateOptions } from '../../../src/runtime/config/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const key = Uint8Array.of(7);

function openIn(location: string, options: ThemisOptions = {}) {
  const small = { segmentBytes: MiB, computeThreads: 1, deviceThreads: 1 };
  return openAnyStore(validateOptions(location, { ...small, ...options }));
}

async function codeOfOpen(location: string, options: ThemisOptions): Promise<string | undefined> {
  return openIn(location, options).then(
    () => 'opened',
    (error: unknown) => codeOf(error),
  );
}

test('a cluster is opened as one without being asked for', async () => {
  const location = join(temporaryFolder(), 'cluster');
  const first = await openIn(location, { replicas: 1, shards: 2 });
  await first.put(key, key);
  await first.close();
  const again = await openIn(location);
  assert.is((await again.status()).groups?.length, 3);
  assert.equal([...((await again.get(key)) ?? [])], [7]);
  await again.close();
  assert.is(await codeOfOpen(location, { shards: 3 }), 'THEMIS_CONFIG_INVALID');
  assert.is(await codeOfOpen(join(location, 'node-1'), {}), 'THEMIS_FOLDER_INVALID');
});

test('the folder of a node that is a process is refused, and stays as it is', async () => {
  const location = join(temporaryFolder(), 'node');
  const store = await openIn(location);
  await store.close();
  writeFileSync(join(location, 'node'), '');
  const files = readdirSync(location, { recursive: true, encoding: 'utf8' });
  const before = files.map((name) => statSync(join(location, name)).mtimeMs);
  for (const readOnly of [false, true]) {
    assert.is(await codeOfOpen(location, { readOnly }), 'THEMIS_FOLDER_INVALID');
  }
  const after = files.map((name) => statSync(join(location, name)).mtimeMs);
  assert.equal(after, before);
});

test('a store without replicas stays one, and refuses what only a cluster has', async () => {
  const location = join(temporaryFolder(), 'single');
  for (const options of [{ shards: 2 }, { recovery: 'unsafe-recover' }] as const) {
    assert.is(await codeOfOpen(location, options), 'THEMIS_CONFIG_INVALID');
    const restored = await restore(temporaryFolder(), location, { store: options }).catch(String);
    assert.match(String(restored), 'without replicas');
    assert.equal(readdirSync(dirname(location)), [], 'nothing was made');
  }
  const store = await openIn(location);
  await store.close();
  assert.is((await store.status()).groups, undefined);
  assert.is(await codeOfOpen(location, { replicas: 3 }), 'THEMIS_FOLDER_INVALID');
});

test('a link that leads nowhere is named', async () => {
  const link = join(temporaryFolder(), 'link');
  symlinkSync(`${link}-not-mounted`, link);
  for (const options of [{}, { replicas: 3 }]) {
    assert.match(await openIn(link, options).then(String, String), `${link} is a link that leads`);
  }
});

test('health names a lost value right after the open, also with readOnly', async () => {
  const location = join(temporaryFolder(), 'single');
  const db = await open(location);
  await db.put('a', 'x'.repeat(MiB));
  await db.close();
  for (const device of [0, 1, 2])
    rmSync(`${location}/device-${device}/volumes`, { recursive: true });
  const healthOf = async (options: ThemisOptions) => {
    const again = await open(location, options);
    return again.health().finally(() => again.close());
  };
  assert.is((await healthOf({ readOnly: true })).verdict, 'failed');
  assert.is((await healthOf({})).verdict, 'failed');
});

test.run();
