/** Stores, backups and archives that a release wrote until `kill -9` open whole in this build. */
import assert from 'node:assert/strict';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ThemisOptions } from '../../src/index.js';
import { type Build, type Builds, has, type Release } from './builds.js';
import { bytesOf } from './contents.js';
import type { Ledger } from './load.js';
import { Application, command } from './processes.js';

/** `root` is an empty folder. A scenario rejects when it fails; its caller ends the processes. */
export type Scenario = (builds: Builds, root: string) => Promise<void>;
export type Scenarios = Readonly<Record<string, Scenario>>;

/** Operations of each writer between two events of a scenario. */
export const operationsPerPhase = 10;

/** A small log, so that the stores have snapshots and several segments. */
export const smallLog = { segmentBytes: 2 ** 20, snapshotLogBytes: 2 ** 17 };

interface StoreCase {
  readonly options: (root: string) => ThemisOptions;
  /** The release writes a state of which the current build takes linked snapshots. */
  readonly isLarge?: boolean;
  /** Nodes whose folders are deleted while the release has the store closed. */
  readonly lostEarlier?: readonly number[];
  /** A node whose folder is deleted between the kill and the upgrade. */
  readonly lostAtUpgrade?: number;
  /** A node whose folder is deleted after the upgrade: the other two must have everything. */
  readonly lostLater?: number;
}

const cases: Readonly<Record<string, StoreCase>> = {
  'plain, default options': { options: () => ({}) },
  'plain, with snapshots and devices outside its folder': {
    options: (root) => ({
      ...smallLog,
      devices: ['a', 'b', 'c'].map((name) => join(root, name)),
      redundancy: '2+1',
      redundancyByPrefix: { 'fixed/mirrored/': 'MIRROR:2' },
    }),
  },
  'plain, with a large state': { options: () => smallLog, isLarge: true },
  'one replica': { options: () => ({ replicas: 1 }) },
  'three replicas': { options: () => ({ replicas: 3 }), lostLater: 1 },
  'three replicas, four shards, with snapshots': {
    options: () => ({ ...smallLog, replicas: 3, shards: 4 }),
  },
  'three replicas, with a large state': {
    options: () => ({ ...smallLog, replicas: 3 }),
    isLarge: true,
    lostLater: 2,
  },
  'three replicas, one of them replaced': {
    options: () => ({ replicas: 3, shards: 2 }),
    lostEarlier: [2],
    lostLater: 3,
  },
  'three replicas, one of them lost': { options: () => ({ replicas: 3 }), lostAtUpgrade: 1 },
};

export function storeScenarios(release: Release): Scenarios {
  return {
    ...everyRelease,
    ...(has(release, 'leases') && withLeases),
    ...(has(release, 'archive') && withArchive),
    ...(has(release, 'modules') && withModules),
    ...(has(release, 'shared folders') && { 'shared: the processes stop together': shareFolder }),
  };
}

const everyRelease: Scenarios = {
  ...Object.fromEntries(
    Object.entries(cases).map(([name, store]): [string, Scenario] => [
      `store: ${name}`,
      (builds, root) => upgradeStore(builds, root, store),
    ]),
  ),
  'backup: of a plain store': (builds, root) => upgradeBackup(builds, root, {}),
  'backup: of four shards': (builds, root) => {
    return upgradeBackup(builds, root, { replicas: 3, shards: 4 });
  },
  'command: reading a plain store does not migrate it': (builds, root) =>
    readWithoutMigration(builds, root, {}),
  'command: reading a store with replicas does not migrate it': (builds, root) =>
    readWithoutMigration(builds, root, { replicas: 3 }),
  'command: refuses a store that the release has open': refuseOpenStore,
};

const withLeases: Scenarios = {
  'lease and watch: of a plain store': (builds, root) => upgradeLeaseAndWatch(builds, root, {}),
  'lease and watch: of two shards': (builds, root) => {
    return upgradeLeaseAndWatch(builds, root, { replicas: 3, shards: 2 });
  },
};

const withArchive: Scenarios = {
  'archive: of a plain store': (builds, root) => upgradeArchive(builds, root, {}),
  'archive: of four shards, encrypted': (builds, root) => {
    const archiveKeyFile = join(root, 'archive.key');
    writeFileSync(archiveKeyFile, bytesOf('key', 32), { mode: 0o600 });
    return upgradeArchive(builds, root, { replicas: 3, shards: 4, archiveKeyFile });
  },
};

const withModules: Scenarios = {
  'modules: of a plain store, and back': (builds, root) => upgradeModules(builds, root, {}),
  'modules: of two shards, and back': (builds, root) => {
    return upgradeModules(builds, root, { replicas: 3, shards: 2 });
  },
};

async function upgradeStore({ release, current }: Builds, root: string, store: StoreCase) {
  const folder = join(root, 'store');
  const options = store.options(root);
  const shards = options.replicas === undefined ? null : (options.shards ?? 1);
  const lose = (node: number) => rmSync(join(folder, `node-${node}`), { recursive: true });

  const old = new Application(release);
  await old.run('open', folder, options);
  const versions = await old.run('fill');
  for (const node of store.lostEarlier ?? []) {
    await old.run('close');
    lose(node);
    await old.run('open', folder, options);
    await old.run('settle', shards);
  }
  const bulk = store.isLarge === true ? await old.run('writeBulk', 'release') : {};
  await old.run('startSagas');
  await old.run('startLoad', 'release');
  const ledger = { ...bulk, ...(await old.run('advanceLoad', operationsPerPhase)) };
  await old.kill();
  if (store.lostAtUpgrade !== undefined) lose(store.lostAtUpgrade);

  const upgraded = new Application(current);
  await upgraded.run('open', folder, options);
  await upgraded.run('verify', versions, ledger);
  await upgraded.run('finishSagas');
  const written = await write(upgraded, 'current');
  if (store.isLarge === true) Object.assign(written, await writeUntilLinked(upgraded, folder));
  await upgraded.run('settle', shards);
  await upgraded.run('close');
  if (store.lostLater !== undefined) lose(store.lostLater);
  // Without options: the folder has them.
  await upgraded.run('open', folder, {});
  await upgraded.run('verify', versions, { ...ledger, ...written });
  await upgraded.run('close');
  // Only a large store has tables of this checkout.
  const readsTables = store.isLarge === true && has(release, 'current folders');
  if (!readsTables && !has(release, 'rollback')) return;
  const returned = new Application(release);
  await returned.run('open', folder, {});
  await returned.run('verify', versions, { ...ledger, ...written });
  await returned.run('close');
}

export async function write(application: Application, name: string): Promise<Ledger> {
  await application.run('startLoad', name);
  await application.run('advanceLoad', operationsPerPhase);
  return application.run('stopLoad');
}

/** Writes until the current build has taken a linked snapshot somewhere below the folder. */
export async function writeUntilLinked(application: Application, folder: string): Promise<Ledger> {
  const ledger = {};
  for (let round = 0; round < 5; round++) {
    Object.assign(ledger, await application.run('writeBulk', `linking-${round}`));
    if (hasLinkedSnapshot(folder)) return ledger;
  }
  assert.fail(`${folder} has no linked snapshot`);
}

/** Does not enter the folders of snapshots, which vanish while the store runs. */
function hasLinkedSnapshot(folder: string): boolean {
  return readdirSync(folder, { withFileTypes: true }).some((entry) => {
    if (entry.name.endsWith('.linked')) return true;
    const isLasting = entry.isDirectory() && !entry.name.includes('.');
    return isLasting && hasLinkedSnapshot(join(folder, entry.name));
  });
}

/** The release takes a backup under load; the current build restores it and continues it. */
async function upgradeBackup({ release, current }: Builds, root: string, options: ThemisOptions) {
  const [folder, backup] = [join(root, 'store'), join(root, 'backup')];
  const old = new Application(release);
  await old.run('open', folder, options);
  await old.run('fill');
  await old.run('startSagas');
  await old.run('startLoad', 'release');
  const ledger = await old.run('advanceLoad', operationsPerPhase);
  await old.run('backup', backup);
  const laterLedger = await old.run('advanceLoad', operationsPerPhase);
  await old.kill();

  const upgraded = new Application(current);
  await upgraded.run('restore', backup, join(root, 'restored'), options);
  await verifyCopy(upgraded, join(root, 'restored'), ledger);
  if (has(release, 'sagas in backups')) await upgraded.run('finishSagas');
  await upgraded.run('close');

  await upgraded.run('open', folder, {});
  await upgraded.run('backup', backup);
  await upgraded.run('close');
  await verifyCopy(upgraded, backup, laterLedger);
  await upgraded.run('close');
}

/** Leaves the copy open. */
export async function verifyCopy(application: Application, folder: string, ledger: Ledger) {
  await application.run('open', folder, { createIfMissing: false });
  await application.run('verify', null, ledger);
}

/** The current build restores the archive of the release, and continues it without a gap. */
async function upgradeArchive({ release, current }: Builds, root: string, store: ThemisOptions) {
  const [folder, archive] = [join(root, 'store'), join(root, 'archive')];
  const options = { ...store, archive };
  const { archiveKeyFile } = store;
  const words = [archive, ...(archiveKeyFile ? ['--archive-key-file', archiveKeyFile] : [])];
  const old = new Application(release);
  await old.run('open', folder, options);
  await old.run('fill');
  await old.run('startSagas');
  await old.run('startLoad', 'release');
  const ledger = await old.run('advanceLoad', operationsPerPhase);
  await old.run('awaitArchive');
  await old.kill();
  await verifyArchive(current, words, join(root, 'before'), ledger);

  const upgraded = new Application(current);
  await upgraded.run('open', folder, options);
  const written = await write(upgraded, 'current');
  await upgraded.run('awaitArchive');
  await upgraded.run('close');
  await verifyArchive(current, words, join(root, 'after'), { ...ledger, ...written });
  await command(release, 'archive', 'verify', ...words);
}

/** The archive that `words` name has one span, and restores into `copy` with all its contents. */
export async function verifyArchive(
  build: Build,
  words: readonly string[],
  copy: string,
  ledger: Ledger,
): Promise<void> {
  const { spans } = JSON.parse(await command(build, 'archive', 'verify', ...words, '--json'));
  assert.equal(spans.length, 1, `the archive has a gap: ${JSON.stringify(spans)}`);
  await command(build, 'restore', ...words, '--dir', copy, '--copy');
  const application = new Application(build);
  await verifyCopy(application, copy, ledger);
  await application.run('finishSagas');
  await application.run('close');
}

/** Tokens of a lease go on rising, and a saved position of a watch stays valid. */
async function upgradeLeaseAndWatch(
  { release, current }: Builds,
  root: string,
  options: ThemisOptions,
) {
  const folder = join(root, 'store');
  const ttlMs = 2_000;
  const old = new Application(release);
  await old.run('open', folder, options);
  const token = await old.run('takeLease', 'job', ttlMs);
  const position = await old.run('writeAfterPosition', 'watched');
  await old.kill();

  const upgraded = new Application(current);
  await upgraded.run('open', folder, {});
  await upgraded.run('resumeWatch', 'watched', position);
  assert.ok((await upgraded.run('takeLease', 'job', ttlMs)) > token);
  await assert.rejects(upgraded.run('writeUnderToken', 'job', token), /THEMIS_FENCED/);
  await upgraded.run('close');
}

/** The builds take turns at a collection and two queues, until a migration excludes the release. */
async function upgradeModules({ release, current }: Builds, root: string, options: ThemisOptions) {
  const folder = join(root, 'store');
  const old = new Application(release);
  await old.run('open', folder, options);
  await old.run('fill');
  const cursor = await old.run('readFirstPage');
  await old.run('leaveJobs');
  await old.run('blockJob');
  await old.kill();

  const upgraded = new Application(current);
  await upgraded.run('open', folder, {});
  await upgraded.run('readSecondPage', cursor);
  await upgraded.run('takeOverJob');
  await upgraded.run('finishJobs');
  await upgraded.run('leaveJobs');
  await upgraded.run('dearestProduct');
  await upgraded.run('close');

  const returned = new Application(release);
  await returned.run('open', folder, {});
  await returned.run('verifyProducts');
  await returned.run('finishJobs');
  const added = await returned.run('addDearestProduct');
  await returned.run('close');

  await upgraded.run('open', folder, {});
  assert.equal(await upgraded.run('dearestProduct'), added);
  await upgraded.run('migrateProducts');
  await upgraded.run('close');
  await command(current, 'collection', 'check', 'products', '--dir', folder);
  await returned.run('open', folder, {});
  const adding = returned.run('addDearestProduct');
  if (has(release, 'migrations')) assert.equal(await adding, added);
  else await assert.rejects(adding, /THEMIS_FORMAT_NEWER/);
}

async function readWithoutMigration(
  { release, current }: Builds,
  root: string,
  options: ThemisOptions,
) {
  const [folder, restored] = [join(root, 'store'), join(root, 'restored')];
  const old = new Application(release);
  await old.run('open', folder, options);
  await old.run('fill');
  await command(release, 'put', 'greeting', 'hello', '--dir', folder);
  await old.run('close');
  await command(current, 'status', '--dir', folder);
  await command(current, 'backup', join(root, 'backup'), '--dir', folder);
  await command(current, 'restore', folder, '--dir', restored);
  assert.equal(await command(current, 'get', 'greeting', '--dir', restored), 'hello');
  assert.equal(await command(release, 'get', 'greeting', '--dir', folder), 'hello');
  await command(current, 'put', 'greeting', 'hello again', '--dir', folder);
  const read = command(release, 'get', 'greeting', '--dir', folder);
  if (has(release, 'current folders')) assert.equal(await read, 'hello again');
  else await assert.rejects(read, /THEMIS_FORMAT_NEWER/);
}

const earlierOwner = /has the store open with an earlier Themis/;

async function shareFolder({ release, current }: Builds, root: string): Promise<void> {
  const [folder, options] = [join(root, 'store'), { shared: true }];
  const [old, next] = [new Application(release), new Application(current)];
  await old.run('open', folder, options);
  const versions = await old.run('fill');
  await assert.rejects(next.run('open', folder, options), earlierOwner);
  const ledger = await write(old, 'old');
  await old.run('close');
  await next.run('open', folder, options);
  await next.run('verify', versions, ledger);
  await next.run('close');
}

async function refuseOpenStore({ release, current }: Builds, root: string): Promise<void> {
  const [application, folder] = [new Application(release), join(root, 'store')];
  await application.run('open', folder, {});
  await assert.rejects(command(current, 'put', 'greeting', 'hello', '--dir', folder), earlierOwner);
  await application.run('close');
}
