/** Stores where Windows differs: paths, locks, held files and the pipe. It runs on Windows only. */
import { spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { connect, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Themis, ThemisOptions } from '../../src/index.ts';
import { codeOf } from '../../src/runtime/base/index.ts';
import { exclusiveFlag, heldRetries } from '../../src/runtime/io/files/windows-files.ts';
import { nodeFileSystem, withSlashes } from '../../src/runtime/io/index.ts';
import { answerOnPipe, callOnPipe } from '../../src/runtime/io/sockets/windows-pipe.ts';
import { openLevelStore } from '../../src/storage/state/kv/key-value-store-leveldb.ts';
import { open, restore } from '../fixtures/shipped.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import type { Visit } from './visit-child.ts';

const large = randomBytes(400_000).toString('hex');
const entries = [
  ['large', large],
  ['small', 'value'],
] as const;

async function withStore(
  folder: string,
  options: ThemisOptions,
  use: (db: Themis) => Promise<unknown>,
): Promise<void> {
  const db = await open<string, string>(folder, options);
  await use(db).finally(() => db.close());
}

async function fill(db: Themis): Promise<void> {
  for (const [key, value] of entries) await db.put(key, value);
  await db.compactRange('a', 'z');
}

async function check(db: Themis): Promise<void> {
  assert.equal(await db.iterator().all(), entries);
  assert.is((await db.health()).verdict, 'healthy');
}

async function refusalOf(folder: string, options: ThemisOptions = {}): Promise<unknown> {
  return withStore(folder, options, async () => undefined).catch((error: Error) =>
    codeOf(error.cause ?? error),
  );
}

for (const [name, options] of [
  ['with the addon', {}],
  ['without the addon', { kernel: 'portable', coder: 'portable' }],
] as const) {
  test(`${name}, one writer or many readers have a folder, however it is spelled`, async () => {
    const folder = join(temporaryFolder(), 'data');
    const reading = { ...options, readOnly: true };
    await withStore(folder, options, async (db) => {
      assert.is((await db.info()).kernel.name.startsWith('addon/'), !('kernel' in options));
      await fill(db);
      assert.is(await refusalOf(folder.toUpperCase(), options), 'LEVEL_LOCKED');
      assert.is(await refusalOf(folder, reading), 'LEVEL_LOCKED');
    });
    await withStore(folder, reading, async (first) => {
      await check(first);
      await withStore(folder, reading, check);
      await check(first);
      assert.is(await refusalOf(folder, options), 'LEVEL_LOCKED');
    });
    fs.rmSync(folder, { recursive: true });
  });

  test(`${name}, a backup replaces the earlier one, and is restored`, async () => {
    const root = temporaryFolder();
    await withStore(join(root, 'data'), options, async (db) => {
      await db.put('large', `${large}, at first`);
      await db.backup(join(root, 'backup'));
      await fill(db);
      await db.backup(join(root, 'backup'));
    });
    fs.mkdirSync(join(root, 'existing'));
    for (const target of ['new', 'existing']) {
      await restore(join(root, 'backup'), join(root, target), { store: options });
      await withStore(join(root, target), options, check);
    }
    assert.equal(fs.readdirSync(root), ['backup', 'data', 'existing', 'new']);
  });
}

test('a path may be long, and have any letters', async () => {
  const folder = join(
    temporaryFolder(),
    'données 数据',
    ...'abc'.split('').map((one) => one.repeat(100)),
  );
  await withStore(folder, {}, async (db) => {
    await fill(db);
    await db.takeSnapshot();
  });
  await withStore(folder, {}, check);
});

test('every spelling of a path names the same folder', async () => {
  const root = temporaryFolder();
  const folder = join(root, 'Data');
  const spellings = [folder.toLowerCase(), folder.toUpperCase(), `\\\\?\\${folder}`];
  const same = spellings.slice(0, 2).map((one) => `${one} device`);
  const twice = await refusalOf(folder, { devices: same, redundancy: '1+1' });
  assert.is(twice, 'THEMIS_DEVICE_DUPLICATE');
  const devices = spellings.map((one, at) => join(one, `drive ${at}`));
  await withStore(folder, { devices, redundancy: '2+1' }, async (db) => {
    await fill(db);
    for (const one of spellings) {
      assert.is(await db.backup(join(one, 'backup')).catch(codeOf), 'THEMIS_FOLDER_INVALID');
    }
  });
  fs.renameSync(folder, join(root, 'moved'));
  await withStore(join(root, 'moved'), {}, async (db) => {
    for (const { path } of await db.devices()) assert.match(path, '/moved/');
    await check(db);
  });
});

test('a missing drive is refused', async () => {
  assert.match(String(await refusalOf('Q:\\data')), /^(THEMIS_|ENOENT)/);
});

test('an archive restores a lost store, and may not lie in the store', async () => {
  const root = temporaryFolder();
  const options = { archive: join(root, 'archive'), restore: 'if-missing' } as const;
  await withStore(join(root, 'lost'), options, fill);
  await withStore(join(root, 'data'), options, check);
  const archive = join(root, 'DATA', 'archive');
  assert.is(await refusalOf(join(root, 'data'), { archive }), 'THEMIS_CONFIG_INVALID');
});

test('snapshots are replaced while their tables are open', async () => {
  await withStore(join(temporaryFolder(), 'data'), {}, async (db) => {
    await fill(db);
    for (let round = 0; round < 4; round++) {
      await check(db);
      await db.put('small', 'value');
      await db.takeSnapshot();
    }
  });
});

test('a rename waits for another process that holds the file', async () => {
  const path = join(temporaryFolder(), 'held');
  fs.writeFileSync(path, '');
  const script = `fs.openSync(process.argv[1], ${exclusiveFlag}); console.log();
    fs.readSync(0, Buffer.alloc(1)); setTimeout(process.reallyExit, 100)`;
  const scanner = spawn(process.execPath, ['-e', script, path]);
  await once(scanner.stdout, 'data');
  assert.throws(() => fs.renameSync(path, `${path} no more`), /EBUSY/);
  await new Promise((resolve) => scanner.stdin.write('\n', resolve));
  nodeFileSystem().rename(path, `${path} no more`);
  await once(scanner, 'exit');
});

test('a shared store is taken over when its owner closes', async () => {
  const folder = join(temporaryFolder(), 'data');
  const owner = await open<string, string>(folder, { shared: true });
  await withStore(folder, { shared: true }, async (db) => {
    await fill(db);
    await owner.close();
    await check(db);
  });
});

/** A pipe that answers with `served`, and the address and keys that its folder has for it. */
function servedPipe() {
  const folder = temporaryFolder();
  const lock = join(folder, 'LOCK');
  const stop = answerOnPipe(lock, (connection) => connection.end('served'));
  const keys = fs.readFileSync(join(folder, 'pipe'), 'latin1');
  const { dev, ino } = fs.statSync(folder, { bigint: true });
  const address = `\\\\.\\pipe\\themis-${dev}-${ino}-${keys.split(' ')[0]}`;
  return { folder, lock, stop, keys, address };
}

test('the pipe sends nothing to a caller without the key', async () => {
  const { address, stop } = servedPipe();
  const caller = connect(address);
  await once(caller, 'connect');
  caller.write('a wrong key');
  assert.equal(await caller.toArray(), []);
  stop();
});

test('a caller trusts neither the next holder of the name, nor a copied folder', async () => {
  const { folder, lock, stop, keys, address } = servedPipe();
  const copy = temporaryFolder();
  fs.writeFileSync(join(copy, 'pipe'), keys);
  assert.is(await callOnPipe(join(copy, 'LOCK')), null);
  stop();
  // A killed owner leaves its keys behind.
  fs.writeFileSync(join(folder, 'pipe'), keys);
  let calls = 0;
  const successor = createServer((connection) =>
    connection.on('data', () => calls++).pipe(connection),
  );
  await once(successor.listen(address), 'listening');
  assert.is(await callOnPipe(lock), null);
  assert.is(calls, 1);
  successor.close();
});

test('a host that is not named node.exe uses the addon, with Node.js on its PATH', () => {
  const folder = temporaryFolder();
  const host = join(folder, 'host.exe');
  fs.copyFileSync(process.execPath, host);
  const job: Visit = { store: join(folder, 'data'), number: 0, options: { kernel: 'addon' } };
  const words = [join(import.meta.dirname, 'visit-child.ts'), JSON.stringify(job)];
  const env = { ...process.env, PATH: dirname(process.execPath) };
  const { stdout, stderr } = spawnSync(host, words, { env, encoding: 'utf8' });
  assert.is(stdout, 'written\n', stderr);
});

test('without the addon, an open waits for a reader of CURRENT', async () => {
  const folder = withSlashes(join(temporaryFolder(), 'state'));
  const openState = () => openLevelStore(folder, nodeFileSystem(), 'portable');
  await (await openState()).close();
  const reader = fs.openSync(`${folder}/CURRENT`, 'r');
  assert.is(await openState().catch(codeOf), 'THEMIS_IO');
  const opening = openState();
  setTimeout(() => fs.closeSync(reader), 10 * heldRetries.retryDelay);
  await (await opening).close();
});

test('a tree under a path that is not ASCII is removed', () => {
  const tree = join(temporaryFolder(), 'größe 日本');
  fs.mkdirSync(join(tree, 'ü'), { recursive: true });
  fs.writeFileSync(join(tree, 'ü', 'é'), '');
  nodeFileSystem().removeTree(tree);
  assert.equal(fs.readdirSync(dirname(tree)), []);
});

test.run();
