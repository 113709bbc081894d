/**
 * Loads three node processes, or an embedded store, as fast as they accept writes. Exits with code
 * 1 if the archive lags by more than 10 s, has a gap, or fails its verification.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect, open, type Themis } from '../../../../src/index.ts';
import { must } from '../../../../src/runtime/base/index.ts';
import { openArchive, readContents, rehearse } from '../../../../src/store/backup/index.ts';
import { freeAddresses } from '../../../api/server/free-ports.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { leaveCloud } from '../../../fixtures/without-cloud.ts';
import { startCli } from '../../../tools/cli/spawn-cli.ts';
import { keys, startWeed } from './s3-servers.ts';

const { values: flags } = parseArgs({
  options: {
    minutes: { type: 'string', default: '1' },
    /** Ships to SeaweedFS (`weed` on the PATH) instead of a folder. */
    s3: { type: 'boolean', default: false },
    /** An embedded store with so many replicas instead of nodes. */
    replicas: { type: 'string' },
    writers: { type: 'string', default: '8' },
    /** Records of 1 kB: in a batch, and in all. Later batches overwrite, which bounds the disk. */
    batch: { type: 'string', default: '1000' },
    records: { type: 'string', default: '1000000' },
    'no-verify': { type: 'boolean', default: false },
  },
});
const lagSecondsMax = 10;
const samplesPerLine = 10;
const weedVolumes = 2_048;
const root = temporaryFolder();

interface LoadedStore {
  readonly db: Themis;
  /** The text of each process. */
  metrics(): Promise<string[]>;
  close(): Promise<unknown>;
}

async function startNodes(archive: string): Promise<LoadedStore> {
  const addresses = await freeAddresses(6);
  const peers = addresses.slice(0, 3);
  const pages = addresses.slice(3);
  const nodes = peers.map((address, at) => {
    const place = ['--dir', `n${at}`, '--listen', address, '--peers', peers.join(), '--insecure'];
    const words = [
      'node',
      ...place,
      '--http',
      `${pages[at]}`,
      '--archive',
      archive,
      '--log',
      'json',
    ];
    const node = startCli(words, { cwd: root, env: { THEMIS_SEGMENT_BYTES: '64MiB' } });
    // Before the folder's removal, which fails while a node writes into it.
    process.prependOnceListener('exit', () => node.kill('SIGKILL'));
    for (const output of [node.stdout, node.stderr]) {
      createInterface(must(output, 'it is a pipe')).on('line', (line) => {
        if (/"level":"(warn|error)"/.test(line)) console.log(line);
      });
    }
    return node;
  });
  const exits = nodes.map((node) => once(node, 'close'));
  const db = await connect<string, string>(peers, { insecure: true });
  const get = async (page: string) => (await fetch(`http://${page}/metrics`)).text();
  // A node closes a connection whose request comes late, as on an overloaded host.
  const metricsAt = (page: string) => get(page).catch(() => get(page));
  return {
    db,
    metrics: () => Promise.all(pages.map(metricsAt)),
    close: async () => {
      await db.close();
      for (const node of nodes) node.kill('SIGKILL');
      await Promise.all(exits);
    },
  };
}

async function openEmbedded(archive: string, replicas: number): Promise<LoadedStore> {
  const db = await open(join(root, 'db'), { archive, ...(replicas > 1 && { replicas: 3 }) });
  return { db, metrics: async () => [await db.metrics()], close: () => db.close() };
}

/** Without a writer, the lag is that which the other nodes know. */
async function sample(store: LoadedStore) {
  const texts = await store.metrics();
  const figures = (name: string): number[] => {
    const line = new RegExp(`^themis_archive_${name}\\S* (\\S+)`, 'm');
    return texts.map((text) => Number(line.exec(text)?.[1]?.replace('Inf', 'Infinity')));
  };
  const lags = figures('lag_seconds');
  const writer = figures('writer').indexOf(1);
  const limit = figures('write_limit_bytes_per_second').reduce((sum, one) => sum + one);
  return { lag: lags[writer] ?? Math.min(...lags), writer, limit };
}

/** Returns the largest lag in seconds. */
async function load(store: LoadedStore): Promise<number> {
  const values = Array.from({ length: 30_011 }, () => {
    return randomBytes(375).toString('base64').padEnd(984, 'v');
  });
  let count = 0;
  const put = () => {
    const key = String(count % Number(flags.records)).padStart(16, '0');
    return { type: 'put', key, value: values[count++ % values.length] as string } as const;
  };
  const beganMs = performance.now();
  const elapsedMs = () => performance.now() - beganMs;
  let writers = Number(flags.writers);
  const written = Array.from({ length: writers }, async () => {
    while (elapsedMs() < Number(flags.minutes) * 60_000) {
      await store.db.batch(Array.from({ length: Number(flags.batch) }, put));
    }
    writers--;
  });
  const lags: number[] = [];
  while (writers > 0) {
    await sleep(1_000);
    const { lag, writer, limit } = await sample(store);
    if (lags.push(lag) % samplesPerLine !== 0 && writers > 0) continue;
    const parts = [
      `${(elapsedMs() / 1_000).toFixed(0)} s: ${(count / elapsedMs()).toFixed(1)} MB/s so far`,
      `lag up to ${Math.max(...lags.slice(-samplesPerLine)).toFixed(1)} s`,
      limit === 0 ? 'no limit' : `limit ${(limit / 1e6).toFixed(1)} MB/s`,
      writer < 0 ? 'no writer' : `writer ${writer + 1}`,
    ];
    console.log(parts.join(', '));
  }
  await Promise.all(written);
  return Math.max(...lags);
}

async function whenArchived({ db }: LoadedStore): Promise<void> {
  const calledMs = Date.now();
  while (((await db.info()).archive?.archivedMs ?? 0) < calledMs) {
    if (Date.now() - calledMs > 120_000) throw new Error('The archive does not catch up.');
    await sleep(500);
  }
}

const weed = flags.s3 ? await startWeed(join(root, 'weed'), weedVolumes) : null;
if (weed !== null) {
  leaveCloud({
    AWS_ENDPOINT_URL_S3: weed.endpoint,
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: keys.accessKeyId,
    AWS_SECRET_ACCESS_KEY: keys.secretAccessKey,
  });
}
process.once('SIGTERM', () => process.exit(1));
const location = weed === null ? join(root, 'archive') : 's3://backups/load';
const store = await (flags.replicas === undefined
  ? startNodes(location)
  : openEmbedded(location, Number(flags.replicas)));
await whenArchived(store);
const worstLag = await load(store);
await whenArchived(store);
await store.close();
const archive = await openArchive(location);
const { spans } = await readContents(archive);
const gaps = spans.length - 1 + spans.flatMap(({ last }) => last.header.gaps ?? []).length;
console.log(`Largest lag: ${worstLag.toFixed(1)} s. Gaps: ${gaps}.`);
if (!flags['no-verify']) {
  await rehearse(archive, () => undefined);
  console.log('The archive is verified.');
}
await weed?.close();
process.exitCode = worstLag <= lagSecondsMax && gaps === 0 ? 0 : 1;
