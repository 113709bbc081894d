/**
 * The disks of all nodes fill up: the cluster behaves as a plain store on a full disk does.
 * `npm run test:nightly -- disks` runs it; it needs the right to mount.
 */
// real-time: nodes gossip, elect leaders and look for free space by the real clock
import { randomBytes } from 'node:crypto';
import { appendFileSync, readdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, open, type RunningNode, type Themis } from '../../src/index.ts';
import { KiB, MiB } from '../../src/runtime/base/index.ts';
import { folderBytes } from '../../src/runtime/io/index.ts';
import { freeAddresses } from '../api/server/free-ports.ts';
import { del, numbered, outcome, protocols, put, refused, until } from '../promises/trial.ts';
import { NodeWorld } from '../worlds/nodes.ts';
import { withSmallDisk } from './small-disk.ts';

const name = 'full disks refuse puts, serve reads and deletes, restart, and free what is deleted';
const full = 'THEMIS_DISK_FULL';
const engine = { computeThreads: 1, segmentBytes: MiB };
const value = () => randomBytes(12 * KiB).toString('hex');

async function withDisks(
  count: number,
  work: (mounts: string[]) => Promise<void>,
  mebibytes = 60,
): Promise<boolean> {
  if (count === 0) return work([]).then(() => true);
  return withSmallDisk('tmpfs', mebibytes, async (mount) => {
    assert.ok(await withDisks(count - 1, (others) => work([mount, ...others]), mebibytes));
  });
}

function startAll(mounts: readonly string[], peers: string[]): Promise<RunningNode[]> {
  const world = new NodeWorld(peers, 'sockets', { engine });
  return Promise.all(
    mounts.map((mount, at) => world.start(at + 1, { directory: join(mount, 'node') })),
  );
}

/** Leaves less than the log keeps back. */
function fill(mount: string): void {
  const { bavail, bsize } = statfsSync(mount);
  appendFileSync(join(mount, 'filler'), Buffer.alloc(Math.max(0, bavail * bsize - 8 * MiB)));
}

/** As a process leaves it that is killed in a compaction of its last group. */
function leaveNoByte(mount: string): void {
  const log = join(mount, 'node', 'log');
  for (const name of readdirSync(log)) if (!name.endsWith('.wal')) rmSync(join(log, name));
  const { bavail, bsize } = statfsSync(mount);
  const table = join(mount, 'node', 'shards', 'group-2', 'state', '999999.ldb');
  writeFileSync(table, Buffer.alloc(bavail * bsize));
}

async function checkFull(db: Themis, written: string[]): Promise<void> {
  assert.equal(await db.keys().all(), written.toSorted());
  await db.del(written.pop() as string);
  await db.batch(written.splice(0, 8).map(del));
  assert.is((await db.get(written[0] as string))?.length, 24 * KiB);
}

test(name, async () => {
  const isDone = await withDisks(3, async (mounts) => {
    const peers = await freeAddresses(3);
    let nodes = await startAll(mounts, peers);
    const db = await connect(peers, { insecure: true });
    try {
      const written = numbered('key', 60);
      await Promise.all(written.map((key) => db.put(key, value())));
      const overwrite = () => outcome(db.put(written[0] as string, value()));
      mounts.forEach(fill);
      await until('puts are refused', async () => (await overwrite()) === full);
      const spread = numbered('spread', 8).map((key) => put(key));
      for (const protocol of protocols) {
        await refused(
          full,
          db.transaction((tx) => tx.batch(spread), { protocol }),
        );
      }
      await checkFull(db, written);
      await Promise.all(nodes.map((node) => node.stop()));
      mounts.forEach(leaveNoByte);
      nodes = await startAll(mounts, peers);
      await Promise.all(nodes.map((node) => node.whenReady()));
      await until('puts are refused again', async () => (await overwrite()) === full);
      await checkFull(db, written);
      await db.clear();
      for (const mount of mounts) {
        const shards = join(mount, 'node', 'shards');
        await until('the space is free', async () => (await folderBytes(shards)) < 400 * KiB);
      }
      for (const mount of mounts.slice(1)) rmSync(join(mount, 'filler'));
      await until('two nodes with room take puts', async () => (await overwrite()) === 'ok');
    } finally {
      await db.close();
      await Promise.all(nodes.map((node) => node.stop()));
    }
  });
  if (!isDone) console.log(`skip: ${name}: needs the right to mount`);
});

const singleName = 'single deletes outlast the reserve where no snapshot fits';
/** Their blocks of the log are twice the space that `fill` leaves. */
const singleDeletes = 4_000;

test(singleName, async () => {
  const work = async (mounts: string[]): Promise<void> => {
    const peers = await freeAddresses(3);
    let nodes = await startAll(mounts, peers);
    const db = await connect(peers, { insecure: true });
    try {
      const small = numbered('small', singleDeletes);
      const written = numbered('key', 800);
      await Promise.all(small.map((key) => db.put(key, '')));
      for (const key of written) await db.put(key, value());
      const overwrite = () => outcome(db.put(written[0] as string, value()));
      // A node frees its history, and the filler takes that space, too.
      await until('puts are refused', async () => {
        mounts.forEach(fill);
        return (await overwrite()) === full;
      });
      for (const key of small) await db.del(key);
      await Promise.all(nodes.map((node) => node.stop()));
      nodes = await startAll(mounts, peers);
      await Promise.all(nodes.map((node) => node.whenReady()));
      await checkFull(db, written);
      for (const mount of mounts) rmSync(join(mount, 'filler'));
      await until('snapshots replace the log', async () => {
        const isWritten = (await overwrite()) === 'ok';
        return isWritten && (await db.health()).findings.length === 0;
      });
    } finally {
      await db.close();
      await Promise.all(nodes.map((node) => node.stop()));
    }
  };
  const isDone = await withDisks(3, work, 120);
  if (!isDone) console.log(`skip: ${singleName}: needs the right to mount`);
});

const replicasName = 'a store with replicas that has filled its disk opens, again and again';

test(replicasName, async () => {
  const isDone = await withSmallDisk('tmpfs', 120, async (mount) => {
    const reopen = () => open(join(mount, 'store'), { ...engine, replicas: 3, shards: 4 });
    let db = await reopen();
    try {
      const written: string[] = [];
      for (let isFull = false; !isFull;) {
        const key = `key ${written.length}`;
        isFull = (await outcome(db.put(key, value()))) === full;
        if (!isFull) written.push(key);
      }
      for (let round = 0; round < 4; round++) {
        await db.close();
        // Another program takes what the logs have left.
        const { bavail, bsize } = statfsSync(mount);
        if (round === 3) writeFileSync(join(mount, 'filler'), Buffer.alloc(bavail * bsize));
        db = await reopen();
        await checkFull(db, written);
      }
      await db.clear();
      await until('puts are taken', async () => (await outcome(db.put('a', value()))) === 'ok');
    } finally {
      await db.close();
    }
  });
  if (!isDone) console.log(`skip: ${replicasName}: needs the right to mount`);
});

test.run();
