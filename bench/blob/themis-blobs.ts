/**
 * The blob store of Themis as a contestant: six devices, 4 + 2, real device and compute threads;
 * without log and state, which add one small write to each value. Manifests are kept beside the
 * devices, so that a filled folder can be opened again.
 */
import fs from 'node:fs';
import path from 'node:path';
import { must } from '../../src/runtime/base/index.ts';
import { limits } from '../../src/runtime/config/index.ts';
import {
  type Clock,
  nodeClock,
  nodeFileSystem,
  nodeTimers,
  systemRandom,
  type Timers,
} from '../../src/runtime/io/index.ts';
import { loadCodingKernel, loadFragmentReads, loadKernel } from '../../src/runtime/kernel/index.ts';
import { createThreadPool, type ThreadPool, workerUrls } from '../../src/runtime/pool/index.ts';
import {
  type BlobCompute,
  type BlobReply,
  BlobStore,
  durableCode,
} from '../../src/storage/blob/index.ts';
import { DeviceSet, SharedDeviceThreads } from '../../src/storage/device/index.ts';
import { acquireFolderLock } from '../../src/store/core/index.ts';
import { entryUrl } from '../harness/index.ts';
import type { BlobContestant, BlobPeer } from './contestant.ts';
import { rebuildDevice } from './rebuild.ts';

const deviceCount = 6;
const deviceThreads = 6;
const computeThreads = 2;
const code = durableCode({ data: 4, parity: 2 });
const key = new Uint8Array(1);
const identity = new Uint8Array(16).fill(7);

export const themisBlobs: BlobContestant = {
  name: 'themis blobs',
  durability: '4+2, all fragments synced',
  open: openBlobs,
  degrade: (folder) => fs.rmSync(devicePath(folder, 0), { recursive: true }),
  rebuild: rebuildDevice,
};

function devicePath(folder: string, number: number): string {
  return path.join(folder, `device-${number}`);
}

async function openBlobs(folder: string): Promise<BlobPeer> {
  const fileSystem = nodeFileSystem();
  const timers = nodeTimers();
  const clock = nodeClock();
  const random = systemRandom();
  const { kernel } = loadKernel();
  const coding = loadCodingKernel().kernel;
  const threads = sharedThreads(clock, timers).use(deviceThreads);
  const compute = createThreadPool({
    name: 'compute',
    url: entryUrl('../blob/compute-thread.ts'),
    threads: computeThreads + 2,
    queueMax: limits.computeQueueMax,
  });
  const devices = await DeviceSet.open({
    user: 'store',
    fileSystem,
    directory: folder,
    paths: null,
    defaultPaths: Array.from({ length: deviceCount }, (_, number) => devicePath(folder, number)),
    spares: [],
    redundancy: '',
    clusterId: identity,
    nodeId: identity,
    clock,
    timers,
    random,
    kernel,
    kernelName: undefined,
    threads,
    lockFolder: async (path) => {
      const lock = await acquireFolderLock(path);
      return () => lock.release();
    },
  });
  const manifestsPath = path.join(folder, 'manifests.json');
  const manifests = readManifests(manifestsPath);
  const store = new BlobStore({
    devices,
    compute: computeOf(compute),
    kernel,
    coding,
    reads: loadFragmentReads(kernel.name, coding.name, identity),
    fileSystem,
    clock,
    timers,
    defer: setImmediate,
    random: random.stream('blobs'),
    clusterId: identity,
    memoryBytes: limits.blobMemoryBytes,
    redundancyOf: () => code,
    knownBlobMax: async () => 0,
  });
  return {
    async put(number, value) {
      const draft = await store.write(key, value);
      store.settle(draft, 'committed');
      manifests.set(number, draft.manifest);
    },
    get: (number) => store.read(must(manifests.get(number), 'the value was put')),
    async close() {
      await store.close();
      await devices.close();
      await Promise.all([compute.close(), threads.close()]);
      const entries = [...manifests].map(([number, bytes]) => [number, [...bytes]]);
      fs.writeFileSync(manifestsPath, JSON.stringify(entries));
    },
  };
}

function readManifests(file: string): Map<number, Uint8Array> {
  if (!fs.existsSync(file)) return new Map();
  const entries = JSON.parse(fs.readFileSync(file, 'utf8')) as [number, number[]][];
  return new Map(entries.map(([number, bytes]) => [number, Uint8Array.from(bytes)]));
}

function computeOf(pool: ThreadPool): BlobCompute {
  const names = { kernel: undefined, coder: undefined };
  const run: BlobCompute['run'] = async (task, argument) =>
    (await pool.run<BlobReply<never>>(task, { names, argument })).result;
  return { threads: computeThreads, run };
}

/** Device threads as a store has them. */
function sharedThreads(clock: Clock, timers: Timers): SharedDeviceThreads {
  const queueMax = limits.computeQueueMax;
  const start = () =>
    createThreadPool({ name: 'device', url: workerUrls.device, threads: 1, queueMax });
  return new SharedDeviceThreads({ start, clock, timers });
}
