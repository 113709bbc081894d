/**
 * Times how a shard of `--gigabytes` heals: `tar` of its tables through a socket as the yardstick,
 * a replaced node without and with writes, a node that returns, and a split. The writes run at a
 * third of the cluster's capacity. It needs Linux, `tar`, `ss`, and six times the size on disk.
 */
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { type AddressInfo, createServer, connect as dial } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { connect } from '../../src/api/client/index.ts';
import { must } from '../../src/runtime/base/index.ts';
import { diskBytes } from '../harness/disk-usage.ts';
import { endProcesses } from './processes.ts';
import { startNodes } from './themis-members.ts';

const { values } = parseArgs({
  options: {
    gigabytes: { type: 'string', default: '5' },
    'away-seconds': { type: 'string', default: '600' },
  },
});
const [valueBytes, batchPuts, loaders] = [4_000, 25, 8];
const batches = Math.ceil((Number(values.gigabytes) * 1e9) / valueBytes / batchPuts);
const pollMs = 250;
const cli = fileURLToPath(new URL('../../dist/bundle/admin/cli/main.js', import.meta.url));

const folder = fs.mkdtempSync(path.join(tmpdir(), 'themis-catch-up-'));
const nodes = await startNodes(path.join(folder, 'nodes'), 3, { shards: 1 });
const db = await connect(nodes.addresses, { insecure: true, valueEncoding: 'buffer' });
const folderOf = (at: number): string => path.join(folder, 'nodes', `${at}`);
const stateOf = (at: number): string => path.join(folderOf(at), 'shards/group-1/state');
const megabytes = (bytes: number): number => Math.round(bytes / 1e5) / 10;
const writes = { batches: 0, failed: 0, perSecond: 0 };

async function write(): Promise<void> {
  const first = (writes.batches++ % batches) * batchPuts;
  const puts = Array.from({ length: batchPuts }, (_, at) => {
    return { type: 'put', key: `key:${first + at}`, value: randomBytes(valueBytes) } as const;
  });
  await db.batch(puts).catch(() => writes.failed++);
}

async function whileWriting<T>(work: () => Promise<T>): Promise<T> {
  let isOver = false;
  const loops = Array.from({ length: loaders }, async () => {
    while (!isOver) await Promise.all([write(), sleep((1_000 * loaders) / writes.perSecond)]);
  });
  try {
    return await work();
  } finally {
    isOver = true;
    await Promise.all(loops);
  }
}

/** The position of the leader of shard 1 in `nodes`, and that of a follower. */
async function roles(): Promise<{ leader: number; follower: number }> {
  const health = await db.health();
  const { address } = must(
    health.nodes.find(({ leads }) => leads.includes(1)),
    'shard 1 has a leader',
  );
  const leader = nodes.addresses.indexOf(address);
  return { leader, follower: (leader + 1) % 3 };
}

/** Over the connections that other nodes and the client have opened to this node. */
function receivedBytes(at: number): number {
  const port = must(nodes.addresses[at], 'an address').split(':')[1];
  const sockets = execFileSync('ss', ['-tinH', `sport = :${port}`], { encoding: 'utf8' });
  return [...sockets.matchAll(/bytes_received:(\d+)/g)].reduce((sum, [, n]) => sum + Number(n), 0);
}

/** Runs `begin`, and waits until the cluster is healthy and idle, with `shards` shards. */
async function measure(what: string, receiver: number | null, begin: () => unknown, shards = 1) {
  const { leader } = await roles();
  const before = { ...writes, atMs: performance.now(), disk: diskBytes(folderOf(leader)) };
  const tables = diskBytes(stateOf(leader));
  let peak = before.disk;
  await begin();
  for (let isDone = false; !isDone; await sleep(pollMs)) {
    const { verdict, activities, groups } = await db.health();
    isDone = verdict === 'healthy' && activities.length === 0 && groups.length > shards;
    peak = Math.max(peak, diskBytes(folderOf(leader)));
  }
  const seconds = Math.round(performance.now() - before.atMs) / 1_000;
  const events = await db.events({ sinceMs: Date.now() - 1_000 * seconds });
  const count = (name: string): number =>
    events.filter(({ event, details }) => event === name && details['shard'] === 1).length;
  return {
    what,
    seconds,
    'tables MB': megabytes(tables),
    'written MB': megabytes((writes.batches - before.batches) * batchPuts * valueBytes),
    'sent MB': receiver === null ? null : megabytes(receivedBytes(receiver)),
    "leader's growth MB": megabytes(peak - before.disk),
    copies: count('copy started'),
    'same leader': (await roles()).leader === leader,
    'failed writes': writes.failed - before.failed,
  };
}

async function stopFollower(): Promise<number> {
  const { follower } = await roles();
  await endProcesses([must(nodes.processes[follower], 'a process')]);
  return follower;
}

async function replace(what: string) {
  const follower = await stopFollower();
  fs.rmSync(folderOf(follower), { recursive: true });
  return measure(what, follower, () => nodes.start(follower));
}

/** Of a stopped node, whose compactions would otherwise delete tables under `tar`. */
async function tar() {
  const follower = await stopFollower();
  const target = fs.mkdtempSync(path.join(folder, 'tar-'));
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const out = dial((server.address() as AddressInfo).port, '127.0.0.1');
  const [[into]] = await Promise.all([once(server, 'connection'), once(out, 'connect')]);
  const beganMs = performance.now();
  spawn('tar', ['-c', '-C', stateOf(follower), '.'], { stdio: ['ignore', out, 'inherit'] });
  const unpack = spawn('sh', ['-c', 'tar -x && sync -f .'], { cwd: target, stdio: [into, 1, 2] });
  for (const socket of [out, into]) socket.destroy();
  await once(unpack, 'exit');
  const seconds = Math.round(performance.now() - beganMs) / 1_000;
  const row = { what: 'tar', seconds, 'tables MB': megabytes(diskBytes(target)) };
  server.close();
  fs.rmSync(target, { recursive: true });
  await measure('', null, () => nodes.start(follower));
  return row;
}

try {
  const beganMs = performance.now();
  const load = async (): Promise<void> => {
    while (writes.batches < batches) await write();
  };
  await Promise.all(Array.from({ length: loaders }, load));
  writes.perSecond = (1_000 * batches) / (performance.now() - beganMs) / 3;
  const rows: object[] = [];
  const add = (row: object): void => {
    rows.push(row);
    console.error(JSON.stringify(row));
  };
  add(await tar());
  add(await replace('replaced, idle'));
  await whileWriting(async () => {
    add(await replace('replaced'));
    const away = await stopFollower();
    await sleep(1_000 * Number(values['away-seconds']));
    add(await measure('returned', away, () => nodes.start(away)));
    const split = [cli, 'shard', 'split', '1', '--insecure', '--endpoints', `${nodes.addresses}`];
    add(await measure('split', null, () => once(spawn(process.execPath, split), 'exit'), 2));
  });
  console.table(rows);
} finally {
  await db.close();
  await nodes.close();
  fs.rmSync(folder, { recursive: true, force: true });
}
