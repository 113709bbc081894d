/**
 * Act 3: flips a bit in a table of the state, then deletes a table. Act 4: while clients read,
 * deletes one device and flips bits on another; then replaces the first with an empty folder.
 */
import { join, relative } from 'node:path';
import type { Themis } from '../../../api/database/index.ts';
import { countText, inParallel, must, plural, ThemisError } from '../../../runtime/base/index.ts';
import {
  type FileSystem,
  type RandomStream,
  seededRandom,
  withFile,
} from '../../../runtime/io/index.ts';
import { portableKernel } from '../../../runtime/kernel/index.ts';
import { tableName, tablesIn } from '../../../storage/tables/index.ts';
import type { DeviceStatus } from '../../../store/contract/index.ts';
import { throwIfAborted } from '../common/with-store.ts';
import { bytesText, durationText } from '../text/units-text.ts';
import { byteValues } from './ledger.ts';
import { now, onStore, type Scene, say, waitFor } from './scene.ts';

export async function rotAct(scene: Scene) {
  const { context, folder } = scene;
  const { fileSystem } = context.environment;
  await onStore(scene, async (store) => {
    await store.compactRange('', '\uffff');
    await store.takeSnapshot();
  });
  const rotten = largestTable(scene);
  flipBit(fileSystem, rotten.path, 0, rotten.bytes, seededRandom(scene.seed).stream('rot'));
  const first = await survive(scene, `flipped a bit in ${relative(folder, rotten.path)}`);
  const lost = largestTable(scene);
  fileSystem.unlink(lost.path);
  const second = await survive(scene, `deleted ${relative(folder, lost.path)}`);
  return {
    damages: 2,
    noticed: Number(first.isNoticed) + Number(second.isNoticed),
    verifiedBytes: first.verifiedBytes + second.verifiedBytes,
  };
}

/** `bytes` leaves out the parity at the end of its file. */
function largestTable({ context, folder }: Scene) {
  const state = join(folder, 'state');
  const tables = tablesIn(context.environment.fileSystem, state, portableKernel)?.live ?? [];
  const table = must(tables.toSorted((a, b) => b.bytes - a.bytes)[0], 'a table of the state');
  return { path: join(state, tableName(table)), bytes: table.bytes };
}

/** Opens the damaged store, and compares all that it has acknowledged. */
function survive(scene: Scene, damage: string) {
  return onStore(scene, async (store) => {
    const verifiedBytes = await scene.ledger.verify(store, scene.context.signal);
    const isRebuilt = (await store.info()).recovery.rebuilt !== null;
    const isRepaired = async () => ((await store.health()).audit?.repairedTables ?? 0) > 0;
    const isAuditing = async () => (await store.health()).audit?.isRunning === true;
    // If no read hits the flipped bit, the background audit finds it.
    await waitFor(scene, async () => isRebuilt || (await isRepaired()) || !(await isAuditing()));
    const isNoticed = isRebuilt || (await isRepaired());
    const repair = isRebuilt ? 'rebuilt from the snapshot' : 'repaired by parity';
    await say(scene, `   ${damage}: ${isNoticed ? repair : 'not noticed'}; nothing is lost`);
    return { isNoticed, verifiedBytes };
  });
}

const readers = 4;
const flips = 48;
/** The first bytes of a volume. */
const volumeHeaderBytes = 4096;

export async function healAct(scene: Scene, store: Themis) {
  const { context, ledger, seed } = scene;
  const { fileSystem } = context.environment;
  const devices = (await store.devices()).filter(({ role }) => role === 'active');
  const [lost, rotten] = [must(devices[0], 'a device'), must(devices[1], 'another device')];
  fileSystem.removeTree(lost.path);
  rotDevice(fileSystem, rotten, seededRandom(seed).stream('volumes'));
  const what = `${countText(lost.fragments)} fragments, ${bytesText(lost.liveBytes)}`;
  const flipped = `flipped ${flips} bits on device ${rotten.number}`;
  await say(scene, `   deleted device ${lost.number} (${what}), ${flipped}`);
  const startedAt = now(scene);
  let isHealing = true;
  let reads = 0;
  const keys = ledger.keys('bundle/');
  // Hashing each read of 4 MiB would take the event loop from the repair that is being timed.
  const checked = new Map<string, Uint8Array>();
  const reading = inParallel(readers, readers, async (worker) => {
    for (let i = worker; isHealing; i++) {
      throwIfAborted(context.signal);
      const key = must(keys[i % keys.length], 'the demo stored something');
      const value = await store.get<string, Uint8Array>(key, byteValues);
      const known = checked.get(key);
      if (value === undefined || known === undefined || Buffer.compare(value, known) !== 0) {
        ledger.check(key, value);
        checked.set(key, must(value, 'the ledger has the key'));
      }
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
  const folder = join(device.path, 'volumes');
  const volumes = files.list(folder).filter((name) => name.endsWith('.volume'));
  const filled = volumes.flatMap((name) => {
    const path = join(folder, name);
    const bytes = Math.min((files.stat(path)?.bytes ?? 0) - volumeHeaderBytes, left);
    left -= bytes;
    return bytes > 0 ? [{ path, end: volumeHeaderBytes + bytes }] : [];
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
  withFile(fileSystem, path, { access: 'read-write' }, (handle) => {
    const byte = new Uint8Array(1);
    handle.read(byte, 0, 1, position);
    byte[0] = (byte[0] ?? 0) ^ (1 << random.below(8));
    handle.write(byte, 0, 1, position);
    handle.sync();
  });
}
