// long: copies real stores with cp, and runs commands on them
/** Copies and moves of real folders cost the original nothing. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restore, type Themis } from '../../../src/api/database/index.ts';
import { codeOf, MiB, must } from '../../../src/runtime/base/index.ts';
import type { ThemisOptions } from '../../../src/runtime/config/index.ts';
import { takeOverFolder } from '../../../src/store/core/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { finished, runCli, startCli } from '../../tools/cli/spawn-cli.ts';

/** Large also with replicas, and large enough for its deletion to free a volume. */
const large = (key: string): string => key.padEnd(3 * MiB, key);
/** As in runCli. */
const segmentBytes = 8 * MiB;
const refused = 'THEMIS_FOLDER_FOREIGN';

function newPaths() {
  const root = fs.realpathSync(temporaryFolder());
  fs.mkdirSync(`${root}/drives`);
  const devices = ['a', 'b', 'c'].map((name) => `${root}/drives/${name}`);
  const outside = { devices, redundancy: '2+1' } as const;
  return { root, data: `${root}/data`, copy: `${root}/copy`, drives: `${root}/drives`, outside };
}

async function use<T>(
  folder: string,
  work: (db: Themis) => Promise<T>,
  options: ThemisOptions = {},
): Promise<T> {
  const db = await open(folder, { segmentBytes, compression: false, ...options });
  return work(db).finally(() => db.close());
}

function put(folder: string, key: string, options: ThemisOptions = {}): Promise<void> {
  return use(folder, (db) => db.put(key, large(key)), options);
}

/** The second open frees whatever the first has left. */
async function clear(folder: string): Promise<void> {
  await use(folder, (db) => db.clear());
  await use(folder, (db) => db.repair());
}

function holds(folder: string, keys: readonly string[], options: ThemisOptions = {}) {
  const check = async (db: Themis) => {
    assert.equal(await db.keys().all(), keys);
    for (const key of keys) assert.ok((await db.get(key)) === large(key), key);
  };
  return use(folder, check, options);
}

function keepsValues(folder: string): Promise<boolean> {
  return use(folder, async (db) => (await db.health()).caveats.join().includes('take-over'));
}

function filesIn(folder: string): string[] {
  const names = fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort();
  return names.map((name) => `${folder}/${name}`).filter((path) => fs.statSync(path).isFile());
}

function digestsIn(folder: string): string[] {
  return filesIn(folder).map(
    (path) => `${path} ${createHash('sha1').update(fs.readFileSync(path)).digest('hex')}`,
  );
}

function cp(...words: string[]): void {
  execFileSync('cp', words);
}

test('a copy is only read until the takeover that its refusal names', async () => {
  const { root, data, copy, drives, outside } = newPaths();
  await put(data, 'a', outside);
  cp('-a', data, copy);
  assert.is(await clear(copy).catch(codeOf), refused, 'before the original is used again');
  await put(data, 'b');
  const before = digestsIn(drives);
  const { err } = await runCli(['delete', 'a', '--dir', copy], { cwd: root });
  await holds(copy, ['a'], { readOnly: true });
  assert.equal(digestsIn(drives), before);
  const locked = await use(data, () =>
    runCli(['device', 'take-over', '--dir', copy], { cwd: root }),
  );
  assert.match(locked.err, 'LEVEL_LOCKED');
  assert.is(locked.err.match(/another\shandle/g)?.length, 1);
  const [, advice = ''] = /"themis\s([^"]+)"/.exec(err) ?? [];
  assert.is((await runCli(advice.split(/\s+/), { cwd: root })).exit, 0, err);
  assert.is(await clear(data).catch(codeOf), refused);
  await put(copy, 'c');
  await holds(copy, ['a', 'c']);
});

test('a renamed folder stays the owner, also beside a copy under its old name', async () => {
  const { root, data, outside } = newPaths();
  await put(data, 'a', outside);
  fs.renameSync(data, `${root}/renamed`);
  cp('-a', `${root}/renamed`, data);
  assert.is(await clear(data).catch(codeOf), refused);
  await clear(`${root}/renamed`);
  assert.not(await keepsValues(`${root}/renamed`));
});

test('a copy of a hidden original is refused until a takeover', async () => {
  const { data, copy, outside } = newPaths();
  await put(data, 'a', outside);
  cp('-a', data, copy);
  const hidden = `${temporaryFolder()}/data`;
  fs.renameSync(data, hidden);
  assert.is(await clear(copy).catch(codeOf), refused);
  await holds(hidden, ['a'], { readOnly: true });
  await takeOverFolder(copy, []);
  await clear(copy);
  assert.not(await keepsValues(copy));
  const fragments = async (db: Themis) => {
    await db.repair();
    return (await db.devices()).map((device) => device.fragments);
  };
  // The history has no room for the value.
  assert.equal(await use(copy, fragments, { snapshotLogBytes: MiB }), [0, 0, 0]);
});

test('an open store that was moved aside makes no devices in its successor', async () => {
  const { data, copy } = newPaths();
  const old = await open(data, { segmentBytes });
  fs.renameSync(data, copy);
  await use(data, (db) => db.put('small', 'value'));
  await old.put('a', large('a')).catch(codeOf);
  await old.close().catch(codeOf);
  assert.not(fs.readdirSync(data).some((name) => name.startsWith('device')));
});

test('a copy with copies of the devices is a store of its own', async () => {
  const { data, copy, outside } = newPaths();
  await put(data, 'a', outside);
  cp('-a', data, copy);
  for (const path of outside.devices) cp('-a', path, `${path}2`);
  await holds(copy, ['a'], { devices: outside.devices.map((path) => `${path}2`) });
  await clear(copy);
  assert.not(await keepsValues(copy));
  await holds(data, ['a']);
});

const forms = [
  { name: 'a plain store', options: {}, links: ['log'] },
  { name: 'a store with replicas', options: { replicas: 3 }, links: ['node-1', 'node-2'] },
] as const;

for (const { name, options, links } of forms) {
  test(`${name} and its copy by hard links do not change each other`, async () => {
    const { data, copy } = newPaths();
    await put(data, 'a', options);
    cp('-al', data, copy);
    const before = digestsIn(data);
    await put(copy, 'b');
    await clear(copy);
    assert.equal(digestsIn(data), before);
    await holds(data, ['a']);
  });

  test(`the linked folders of ${name} have one owner`, async () => {
    const { data, copy, drives } = newPaths();
    await put(data, 'a', options);
    for (const link of links) {
      fs.renameSync(`${data}/${link}`, `${drives}/${link}`);
      fs.symlinkSync(`${drives}/${link}`, `${data}/${link}`);
    }
    await holds(data, ['a']);
    cp('-a', data, copy);
    cp('-aL', data, `${copy}-whole`);
    const before = digestsIn(drives);
    assert.is(await clear(copy).catch(codeOf), refused);
    const hidden = `${temporaryFolder()}/data`;
    fs.renameSync(data, hidden);
    assert.is(await clear(copy).catch(codeOf), refused, 'with the original out of sight');
    fs.renameSync(hidden, data);
    await put(`${copy}-whole`, 'b');
    assert.equal(digestsIn(drives), before);
    await takeOverFolder(copy, []);
    assert.is(await clear(data).catch(codeOf), refused);
    await holds(copy, ['a']);
  });

  test(`${name} is read without TMPDIR`, async () => {
    const { root, data } = newPaths();
    await use(data, (db) => db.put('a', 'small'), options);
    const before = digestsIn(data);
    const env = { TMPDIR: `${root}/none` };
    const { out, err } = await runCli(['get', 'a', '--dir', data], { cwd: root, env });
    assert.match(out, 'small', err);
    assert.equal(digestsIn(data), before);
  });

  test(`commands that read ${name} change no file, and no file has a hole`, async () => {
    const { root, data, copy } = newPaths();
    for (const key of ['a', 'b']) await put(data, key, options);
    const before = digestsIn(data);
    for (const words of [['scan'], ['status'], ['backup', copy]]) {
      const { exit, err } = await runCli([...words, '--dir', data], { cwd: root });
      assert.is(exit, 0, err);
      assert.equal(digestsIn(data), before, words[0]);
    }
    const volumes = filesIn(root).filter((path) => path.endsWith('.volume'));
    assert.ok(volumes.length > 0);
    for (const path of volumes) {
      assert.ok(fs.statSync(path).size < 7 * MiB, path);
      assert.match(path, '00000001.volume', 'a shortened volume is continued');
    }
  });
}

test('status finds lost values without a repair', async () => {
  const { root, data } = newPaths();
  await put(data, 'a');
  for (const device of [0, 1, 2]) fs.rmSync(`${data}/device-${device}/volumes/00000001.volume`);
  const before = digestsIn(data);
  assert.match(
    (await runCli(['status', '--dir', data], { cwd: root })).out,
    '1 of 1 are unreadable',
  );
  assert.equal(digestsIn(data), before);
});

test('a reading command without the addon still asks the process that has the store', async () => {
  const { root, data } = newPaths();
  const get = () => runCli(['get', 'a', '--kernel', 'portable', '--dir', data], { cwd: root });
  await use(data, async (db) => {
    await db.put('a', 'small');
    assert.match((await get()).err, 'another process has the store open');
  });
  assert.match((await get()).out, 'small');
});

test('a restored store owns its devices, and continues a backup unlike a new one', async () => {
  const { root, data, copy, outside } = newPaths();
  const backUp = (folder: string) => use(folder, (db) => db.backup(`${root}/backup`));
  await put(data, 'a');
  await backUp(data);
  fs.mkdirSync(copy);
  await restore(`${root}/backup`, copy, { store: { ...outside, segmentBytes } });
  await clear(copy);
  assert.not(await keepsValues(copy));
  assert.is(await backUp(copy).catch(codeOf), 'THEMIS_FOLDER_INVALID', 'beside the original');
  const former = `${fs.mkdtempSync(`${root}/away`)}/data`;
  fs.renameSync(data, former);
  assert.is((await backUp(copy)).deleted, 1);
  fs.renameSync(former, data);
  assert.is(await backUp(`${root}/new`).catch(codeOf), 'THEMIS_FOLDER_INVALID');
  assert.is(await backUp(data).catch(codeOf), 'THEMIS_FOLDER_INVALID');
});

test('a restore refuses devices outside its option store', async () => {
  const { data, copy, outside } = newPaths();
  const misplaced = { store: {}, ...outside };
  assert.match(
    String(await restore(data, copy, misplaced).catch(String)),
    '{ store: { devices } }',
  );
});

test('a scan whose reader stalls lets a command write, and loses no output', async () => {
  const { root, data } = newPaths();
  const keys = Array.from({ length: 5000 }, (_, i) => `k${i}`).sort();
  const value = 'v'.repeat(200);
  await use(data, (db) => db.batch(keys.map((key) => ({ type: 'put', key, value }))));
  const scan = startCli(['scan', '--limit', '5000', '--dir', data], { cwd: root });
  await once(must(scan.stdout, 'a pipe'), 'readable');
  const deleted = await runCli(['delete', 'k0', '--dir', data], { cwd: root });
  const { exit, out } = await finished(scan);
  assert.equal([deleted.exit, exit], [0, 0], deleted.err);
  assert.ok(out === keys.map((key) => `${key}\t${value}\n`).join(''));
});

test.run();
