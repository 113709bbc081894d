/**
 * A program on a release. It writes one kind of store, sends its facts, and goes on writing.
 *
 *   node writer-child.ts <entry module> <release> <kind> <folder> [endpoints of the nodes]
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type * as Api from '../../../src/index.ts';
import { Load } from '../load.ts';
import { openOrders } from '../orders.ts';
import { featuresOf, hasBackup, type Kind, pathsOf, settings } from './catalog.ts';
import { bulkEntry, type Facts, type Modules, takeHandles, writeContents } from './history.ts';

const [entry = '', release = '', word, folder = '', ...endpoints] = process.argv.slice(2);
const kind = word as Kind;
const features = featuresOf(release);
const load = (name: string) => import(new URL(name, pathToFileURL(entry)).href);
const themis: typeof Api = await load('index.js');
const modules: Modules | null = features.has('modules')
  ? { ...(await load('queue.js')), ...(await load('session.js')) }
  : null;
const store = join(folder, 'store');
const paths = pathsOf(kind, features, folder);
const encoding = { valueEncoding: 'buffer' } as const;
const db = await (kind === 'nodes'
  ? themis.connect<string, Buffer>(endpoints, { insecure: true, ...encoding })
  : themis.open<string, Buffer>(store, { ...settings[kind], ...paths, ...encoding }));
const subject = { db, features, modules };
const facts: Facts = {};

/** Leaves tables, and where the release has them, a linked snapshot. */
async function writeBulk(): Promise<number> {
  const isLinked = () => readdirSync(join(store, 'snapshots')).some((s) => s.endsWith('.linked'));
  let count = 0;
  while (count < 600) {
    const entries = Array.from({ length: 50 }, () => bulkEntry(count++));
    await db.batch(entries.map(([key, value]) => ({ type: 'put', key, value })));
  }
  // A snapshot is due after enough log. These values add next to nothing to the tables.
  while (features.has('linked snapshots') && !isLinked()) {
    const value = Buffer.alloc(50_000);
    await db.batch(Array.from({ length: 8 }, (_, i) => ({ type: 'put', key: `fill/${i}`, value })));
    await delay(200);
  }
  return count;
}

async function awaitArchive(): Promise<void> {
  const calledMs = Date.now();
  while (((await db.info()).archive?.archivedMs ?? 0) <= calledMs) await delay(50);
}

async function startLoad(name: string): Promise<Load> {
  const orders = modules && (await openOrders(db, modules.openQueue));
  const writers = new Load(db, orders, name);
  await writers.advance(1);
  return writers;
}

process.on('disconnect', () => process.exit(1));
await writeContents(subject, facts);
if (kind === 'devices') facts.bulkCount = await writeBulk();
if (kind === 'nodes') {
  // The parent splits a shard meanwhile.
  process.send?.('filled');
  await new Promise((resolve) => process.once('message', resolve));
}
if (features.has('transactions')) facts.early = await (await startLoad('early')).stop();
if (hasBackup(kind, features)) await db.backup(join(folder, 'backup'));
if (paths.archive !== undefined) await awaitArchive();
await takeHandles(subject, facts);
if (features.has('transactions')) facts.late = (await startLoad('late')).ledger;
process.send?.(facts);
