/**
 * Act 3: bits rot in the applied state and in the newest snapshot. Act 4: while clients read, one
 * device is deleted and bits rot on another; then an empty folder takes the place of the first.
 */
import { join, relative } from 'node:path';
import type { Themis } from '../../../api/database/index.js';
import { inLanes, must, ThemisError } from '../../../runtime/base/index.js';
import type { FileSystem, RandomStream } from '../../../runtime/io/index.js';
import type { DeviceStatus } from '../../../store/contract/index.js';
import { throwIfAborted } from '../common/with-store.js';
import { bytesText, countText, durationText, plural } from '../text/units-text.js';
import { byteValues } from './ledger.js';
import { now, onStore, type Scene, say, waitFor } from './scene.js';

export async function rotAct(scene: Scene) {
  const { context, folder, ledger } = scene;
  const { fileSystem, random } = context.environment;
  // Twice: the store recovers from the older snapshot when the newer one is damaged.
  await onStore(scene, async (store) => {
    await store.takeSnapshot();
    await store.put('demo/snapshots', 'two');
    ledger.acknowledged('demo/snapshots', Buffer.from('two'));
    await store.takeSnapshot();
  });
  const tables = filesLike(fileSystem, join(folder, 'state'), /^\d+\.(?:ldb|sst|log)$/);
  const largest = tables.toSorted((a, b) => b.bytes - a.bytes)[0];
  // Their names are their indexes in hexadecimal: the newest is the last.
  const newest = filesLike(fileSystem, join(folder, 'snapshots'), /\.snapshot$/).at(-1);
  const victims = [must(largest, 'a table of the state'), must(newest, 'a snapshot')];
  const stream = random(scene.seed).stream('rot');
  // The first half of a table is data; its index and footer lie at the end.
  for (const { path, bytes } of victims) flipBit(fileSystem, path, 0, bytes / 2, stream);
  const names = victims.map(({ path }) => relative(folder, path)).join(' and ');
  await say(scene, `   flipped a bit in ${names}`);
  return onStore(scene, async (store) => {
    const { rebuilt, setAside } = (await store.info()).recovery;
    const verifiedBytes = await ledger.verify(store, context.signal);
    const noticed = (rebuilt === null ? 0 : 1) + Math.min(1, setAside.length);
    const found = `${noticed} of ${victims.length} noticed and repaired by the next open`;
    await say(scene, `   ${found}; nothing is lost`);
    return { damages: victims.length, noticed, verifiedBytes };
  });
}

const readers = 4;
const flips = 48;
/** The first bytes of a volume. */
const volumeHeaderBytes = 4096;

export async function healAct(scene: Scene, store: Themis) {
  const { context, ledger, seed } = scene;
  const { fileSystem, random } = context.environment;
  const devices = (await store.devices()).filter(({ role }) => role === 'active');
  const [lost, rotten] = [must(devices[0], 'a device'), must(devices[1], 'another device')];
  fileSystem.removeTree(lost.path);
  rotDevice(fileSystem, rotten, random(seed).stream('volumes'));
  const what = `${countText(lost.fragments)} fragments, ${bytesText(lost.liveBytes)}`;
  const flipped = `flipped ${flips} bits on device ${rotten.number}`;
  await say(scene, `   deleted device ${lost.number} (${what}), ${flipped}`);
  const startedAt = now(scene);
  let isHealing = true;
  let reads = 0;
  const keys = ledger.keys('bundle/');
  const reading = inLanes(readers, readers, async (lane) => {
    for (let i = lane; isHealing; i++) {
      throwIfAborted(context.signal);
      const key = must(keys[i % keys.length], 'the demo stored something');
      ledger.check(key, await store.get<string, Uint8Array>(key, byteValues));
      reads++;
    }
  });
  const healed = heal(scene, store, lost).finally(() => {
    isHealing = false;
  });
  await Promise.all([reading, healed]);
  const healedMs = now(scene) - startedAt;
  const took = durationText(healedMs);
  await say(scene, `   ${plural(reads, 'read')} meanwhile, all right; whole again after ${took}`);
  const verifiedBytes = await ledger.verify(store, context.signal);
  return { lostFragments: lost.fragments, flippedBits: flips, reads, healedMs, verifiedBytes };
}

async function heal(scene: Scene, store: Themis, { number, path }: DeviceStatus): Promise<void> {
  await waitFor(scene, async () =>
    (await store.devices()).some((one) => one.number === number && one.state === 'failed'),
  );
  scene.context.environment.fileSystem.makeDirectory(path);
  await store.replaceDevice(number, path);
  await waitFor(scene, async () => {
    const { devices, shards } = await store.health();
    const isWell = devices.every(({ role, state }) => role !== 'active' || state === 'healthy');
    return isWell && shards.every(({ status }) => status === 'HEALTHY');
  });
  const { success, errorMessage } = await store.scrub();
  if (success) return;
  throw new ThemisError('THEMIS_BLOB_LOST', `the scrub repaired not all: ${errorMessage}`);
}

/** Flips bits in the fragments on a device, after the headers of its volumes. */
function rotDevice(files: FileSystem, device: DeviceStatus, random: RandomStream): void {
  let left = device.liveBytes + device.deadBytes;
  const filled = filesLike(files, join(device.path, 'volumes'), /\.volume$/).flatMap((volume) => {
    const bytes = Math.min(volume.bytes - volumeHeaderBytes, left);
    left -= bytes;
    return bytes > 0 ? [{ path: volume.path, end: volumeHeaderBytes + bytes }] : [];
  });
  for (let i = 0; i < flips; i++) {
    const { path, end } = must(filled[random.below(filled.length)], 'a volume with fragments');
    flipBit(files, path, volumeHeaderBytes, end, random);
  }
}

/** One bit of one byte, at a random place in [from, to). */
function flipBit(
  fileSystem: FileSystem,
  path: string,
  from: number,
  to: number,
  random: RandomStream,
): void {
  const position = from + random.below(Math.max(1, Math.ceil(to - from)));
  const handle = fileSystem.open(path, { access: 'read-write' });
  try {
    const byte = new Uint8Array(1);
    handle.read(byte, 0, 1, position);
    byte[0] = (byte[0] ?? 0) ^ (1 << random.below(8));
    handle.write(byte, 0, 1, position);
    handle.sync();
  } finally {
    handle.close();
  }
}

/** In the order of their names. */
function filesLike(files: FileSystem, folder: string, name: RegExp) {
  const names = files.list(folder).filter((entry) => name.test(entry));
  return names.toSorted().map((entry) => {
    const path = join(folder, entry);
    return { path, bytes: files.stat(path)?.bytes ?? 0 };
  });
}
