/** The tests of each store, backup and archive that a release wrote until `kill -9` (write.ts). */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { test } from 'uvu';
import { connect, open, restore, type ThemisOptions } from '../../../src/index.ts';
import { openQueue } from '../../../src/modules/queue/index.ts';
import { sessionStore } from '../../../src/modules/session/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { currentBuild } from '../builds.ts';
import type { Database } from '../contents.ts';
import { codeOf } from '../load.ts';
import { command, killAll, NodeProcess } from '../processes.ts';
import {
  type Features,
  featuresOf,
  hasBackup,
  type Kind,
  kindsOf,
  nodeAddressesOf,
  packOf,
  pathsOf,
  portOf,
  releases,
  settings,
} from './catalog.ts';
import {
  type Facts,
  type Subject,
  verifyBulk,
  verifyHandles,
  verifyValues,
  verifyWork,
} from './history.ts';
import { openPack } from './pack.ts';

/** One top folder of a pack, on disk. */
interface Unpacked {
  readonly release: string;
  readonly folder: string;
  readonly features: Features;
  readonly facts: Facts;
  readonly paths: ThemisOptions;
}

const current = currentBuild();
const encoding = { valueEncoding: 'buffer' } as const;
const later = ['later', Buffer.alloc(100_000, 'later')] as const;

function subjectOf(db: Database, features: Features): Subject {
  return { db, features, modules: features.has('modules') ? { openQueue, sessionStore } : null };
}

async function using(opening: Promise<Database>, work: (db: Database) => Promise<unknown>) {
  const db = await opening;
  try {
    await work(db);
  } finally {
    await db.close();
  }
}

function openAt(path: string, options: ThemisOptions = {}): Promise<Database> {
  return open<string, Buffer>(path, { ...options, ...encoding, createIfMissing: false });
}

async function verifyReads(db: Database, { features, facts }: Unpacked): Promise<void> {
  await verifyValues(subjectOf(db, features), facts.versions ?? null);
  await verifyBulk(db, facts);
}

/** Compares everything, ends the work that was left, and writes a value. */
async function takeOver(db: Database, unpacked: Unpacked): Promise<void> {
  const { features, facts } = unpacked;
  await verifyReads(db, unpacked);
  await verifyHandles(db, facts);
  await verifyWork(subjectOf(db, features), { ...facts.early, ...facts.late });
  await db.put(...later);
}

/** The files that say which release may open a folder. */
function versionFilesIn(store: string): Buffer[] {
  return readdirSync(store, { recursive: true, encoding: 'utf8' })
    .filter((path) => /(^|[\\/])(identity|cluster|member|node|superblock)$/.test(path))
    .sort()
    .map((path) => readFileSync(join(store, path)));
}

async function upgradeStore(unpacked: Unpacked, kind: keyof typeof settings): Promise<void> {
  const { folder, features, paths } = unpacked;
  const store = join(folder, 'store');
  const before = versionFilesIn(store);
  const devices = kind === 'devices' ? paths : {};
  await using(openAt(store, { ...devices, readOnly: true }), (db) => verifyReads(db, unpacked));
  assert.deepEqual(versionFilesIn(store), before, 'readOnly has migrated the store');

  await using(openAt(store, { ...settings[kind], ...paths }), async (db) => {
    await takeOver(db, unpacked);
    while (!(await db.repair()).success) await delay(50);
    if (hasBackup(kind, features)) await db.backup(join(folder, 'backup'));
    const calledMs = Date.now();
    while (paths.archive && ((await db.info()).archive?.archivedMs ?? 0) <= calledMs) {
      await delay(50);
    }
  });

  if (kind === 'replicas') rmSync(join(store, 'node-1'), { recursive: true });
  const copies = hasBackup(kind, features) ? [join(folder, 'backup')] : [];
  if (paths.archive) copies.push(await restoreArchive(unpacked));
  if (paths.archive) rmSync(join(store, 'archive.json'));
  await using(openAt(store), async (db) => {
    await verifyReads(db, unpacked);
    assert.deepEqual(await db.get(later[0]), later[1]);
  });
  for (const copy of copies) {
    await using(openAt(copy, { readOnly: true }), async (db) => {
      await verifyValues(subjectOf(db, features), null);
      assert.deepEqual(await db.get(later[0]), later[1], `${copy} was not continued`);
    });
  }
}

/** Two runs of these tests on one machine take turns at the ports of the nodes. */
async function lockPorts(release: string): Promise<Server> {
  for (;;) {
    const server = createServer().listen(portOf(release), '127.0.0.1');
    try {
      await once(server, 'listening');
      return server;
    } catch (error) {
      if (codeOf(error) !== 'EADDRINUSE') throw error;
      await delay(100);
    }
  }
}

/** The nodes start with the settings in their folders. */
async function upgradeNodes(unpacked: Unpacked): Promise<void> {
  const lock = await lockPorts(unpacked.release);
  try {
    const nodes = NodeProcess.threeAt(nodeAddressesOf(unpacked.release), unpacked.folder, []);
    await Promise.all(nodes.map((node) => node.restart(current)));
    const endpoints = nodes.map(({ address }) => address);
    const connecting = connect<string, Buffer>(endpoints, { insecure: true, ...encoding });
    // A shard was split after the versions were noted, which has raised some.
    const { versions: _, ...facts } = unpacked.facts;
    await using(connecting, (db) => takeOver(db, { ...unpacked, facts }));
  } finally {
    await killAll();
    lock.close();
  }
}

/** Returns the folder of the restored store. */
async function restoreArchive({ folder, paths }: Unpacked): Promise<string> {
  const copy = join(folder, 'from-archive');
  const key = paths.archiveKeyFile ? ['--archive-key-file', paths.archiveKeyFile] : [];
  await command(current, 'restore', join(folder, 'archive'), ...key, '--dir', copy);
  return copy;
}

async function restoreBackup({ folder }: Unpacked): Promise<string> {
  const copy = join(folder, 'from-backup');
  await restore(join(folder, 'backup'), copy);
  return copy;
}

function verifyCopy(copy: string, { features, facts }: Unpacked): Promise<void> {
  const kept = new Set(features);
  if (!features.has('sagas in backups')) kept.delete('sagas');
  return using(openAt(copy), async (db) => {
    await verifyValues(subjectOf(db, kept), null);
    await verifyWork(subjectOf(db, kept), facts.early);
  });
}

/** Registers the tests of one release whose titles are wanted. */
export function testRelease(name: string, isWanted: (title: string) => boolean): void {
  const features = featuresOf(name);
  const pack = openPack(packOf(name));
  const testOn = (kind: Kind, title: string, work: (unpacked: Unpacked) => Promise<void>) => {
    const whole = `${name}, ${kind}: ${title}`;
    if (!isWanted(whole)) return;
    test(whole, async () => {
      const root = temporaryFolder();
      const folder = join(root, kind);
      pack.unpack(kind, root);
      const facts = JSON.parse(readFileSync(join(folder, 'facts.json'), 'utf8'));
      await work({
        release: name,
        folder,
        features,
        facts,
        paths: pathsOf(kind, features, folder),
      });
      rmSync(root, { recursive: true });
    });
  };
  for (const kind of kindsOf(features)) {
    if (kind === 'nodes') testOn(kind, 'they start, and go on', upgradeNodes);
    else testOn(kind, 'the store opens, and goes on', (one) => upgradeStore(one, kind));
    if (hasBackup(kind, features)) {
      testOn(kind, 'the backup restores', async (one) => verifyCopy(await restoreBackup(one), one));
    }
    if (pathsOf(kind, features, '').archive) {
      testOn(kind, 'the archive restores', async (one) => {
        await verifyCopy(await restoreArchive(one), one);
      });
    }
  }
}

/** The one test that `npm test` can afford. */
export const isPlainOfNewest = (title: string): boolean => {
  return title.startsWith(`${releases.at(-1)?.name}, plain: the store opens`);
};
