/** A store that is only read: it serves what was acknowledged, and its folder stays as it is. */
// real-time: it reads the real folders and locks of killed processes
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../../../src/index.ts';
import { codeOfFailure } from '../../../crash/memory-machine.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../promises/trial.ts';

const writer = fileURLToPath(new URL('./killed-writer.ts', import.meta.url));

/** Every file with what changes when somebody writes to it. */
function filesOf(folder: string): readonly string[] {
  return fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => {
    const { size, mtimeMs, ctimeMs, ino } = fs.statSync(join(folder, name));
    return [name, size, mtimeMs, ctimeMs, ino].join(' ');
  });
}

function killWriter(...words: readonly string[]): void {
  const { signal } = spawnSync(process.execPath, [writer, ...words], { stdio: 'inherit' });
  assert.is(signal, 'SIGKILL');
}

/** Reads what the killed writer acknowledged, tries to write, and looks for changes. */
async function readWhole(folder: string): Promise<void> {
  const before = filesOf(folder);
  const options = { readOnly: true, valueEncoding: 'buffer' } as const;
  const db: Themis<string, Buffer> = await open<string, Buffer>(folder, options);
  assert.is(String(await db.get('key 99')), '99');
  assert.is(await db.get('key 7'), undefined);
  assert.ok(Buffer.alloc(1_200_000, 2).equals((await db.get('large')) ?? Buffer.alloc(0)));
  assert.is((await db.keys().all()).length, 100);
  assert.is((await db.info()).location, folder);
  const value = Buffer.from('value');
  const writes: readonly (() => Promise<unknown>)[] = [
    () => db.put('key', value),
    () => db.put('key', Buffer.alloc(200_000)),
    () => db.putStream('key', (async function* () {})()),
    () => db.del('key 1'),
    () => db.clear(),
    () => db.update('key 1', () => value),
    () => db.takeSnapshot(),
  ];
  for (const write of writes) assert.is(await codeOfFailure(write()), 'THEMIS_READ_ONLY');
  await db.close();
  assert.equal(filesOf(folder), before);
}

test('what a killed process acknowledged is served, and nothing is written', async () => {
  const folder = temporaryFolder();
  killWriter(folder);
  await readWhole(folder);
  const db = await open(folder, { readOnly: true });
  assert.is((await db.health()).verdict, 'healthy');
  assert.is(await codeOfFailure(db.scrub()), 'THEMIS_READ_ONLY');
  await db.close();
});

test('a cluster serves what its folders have together, a majority of them', async () => {
  const folder = temporaryFolder();
  killWriter(folder, '3');
  fs.rmSync(join(folder, 'node-2'), { recursive: true });
  await readWhole(folder);
  const db = await open(folder, { readOnly: true });
  await until('large values are surveyed', async () => {
    return !(await db.health()).caveats.join().includes('still being surveyed');
  });
  const { verdict, findings } = await db.health();
  await db.close();
  assert.is(verdict, 'degraded');
  assert.match(String(findings[0]), /^Node 2 has lost its data/);
  assert.match(findings.join('\n'), /^1 large value lacks fragments/m);
  assert.not.match(findings.join(), 'EROFS');
  fs.rmSync(join(folder, 'node-3'), { recursive: true });
  assert.is(await codeOfFailure(open(folder, { readOnly: true })), 'THEMIS_UNAVAILABLE');
});

test('there are many readers or one writer', async () => {
  const folder = temporaryFolder();
  const db = await open(folder);
  await db.put('key', 'value');
  assert.is(await codeOfFailure(open(folder, { readOnly: true })), 'LEVEL_LOCKED');
  await db.close();
  const readers = [await open(folder, { readOnly: true }), await open(folder, { readOnly: true })];
  for (const reader of readers) assert.is(await reader.get('key'), 'value');
  assert.is(await codeOfFailure(open(folder)), 'LEVEL_LOCKED');
  for (const reader of readers) await reader.close();
  await (await open(folder)).close();
});

test('an open that cannot fill its scratch folder leaves no lock', async () => {
  const folder = temporaryFolder();
  killWriter(folder);
  const [state, aside] = [join(folder, 'state'), join(temporaryFolder(), 'state')];
  fs.renameSync(state, aside);
  fs.writeFileSync(state, '');
  assert.match(`${await codeOfFailure(open(folder, { readOnly: true }))}`, /^THEMIS_/);
  fs.rmSync(state);
  fs.renameSync(aside, state);
  await (await open(folder)).close();
});

test('an open without any place for its scratch folder names TMPDIR', async () => {
  const folder = temporaryFolder();
  killWriter(folder);
  fs.rmSync(join(folder, 'lock'), { recursive: true });
  const usual = tmpdir();
  process.env['TMPDIR'] = join(folder, 'identity');
  const failure = await open(folder, { readOnly: true }).catch(String);
  process.env['TMPDIR'] = usual;
  assert.match(String(failure), 'set TMPDIR');
});

test('what cannot be only read is refused, and not made', async () => {
  const missing = join(temporaryFolder(), 'missing');
  assert.is(await codeOfFailure(open(missing, { readOnly: true })), 'THEMIS_FOLDER_INVALID');
  assert.not(fs.existsSync(missing));
  const cluster = open(temporaryFolder(), { replicas: 1, readOnly: true });
  assert.is(await codeOfFailure(cluster), 'THEMIS_FOLDER_INVALID');
});

test.run();
