/**
 * The fragments on a node's own devices, in its folder. The devices open with the first fragment,
 * or with the first query if they exist, so a node without large values has none.
 */

import type { ReportWork } from '../../../runtime/background/index.ts';
import {
  copyShared,
  handOver,
  harmless,
  must,
  ThemisError,
  Waiters,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { SystemError } from '../../../runtime/io/index.ts';
import {
  type BlobExtent,
  BlobReader,
  decodeManifest,
  digestOf,
  fragmentStride,
  isSamePlace,
  type Manifest,
  type ReaderDeps,
  type RepairMetrics,
  SharedSlab,
  type StripeRange,
  stripeCount,
} from '../../../storage/blob/index.ts';
import {
  DeviceSet,
  type ExpectedFragment,
  type FragmentName,
  type FragmentRead,
  sealedFragment,
  volumesFolder,
} from '../../../storage/device/index.ts';
import type { Identity } from '../../../storage/wal/index.ts';
import type {
  FragmentNode,
  FragmentSpace,
  Obstacle,
  RepairFence,
  SealedBytes,
} from '../../../store/contract/index.ts';
import { type Backend, formerDevices } from '../../../store/core/index.ts';
import { RecentValues } from './recent-values.ts';

export interface LocalFragmentsDeps {
  readonly backend: Backend;
  readonly node: number;
  readonly identity: Identity;
  /** The folder of the node. */
  readonly directory: string;
  /** The kernel that device threads load; undefined for the best. */
  readonly kernelName: string | undefined;
  /** See FragmentNode. */
  readonly hasSnapshot: (group: number) => boolean;
}

/**
 * Invariants: the devices are opened once, and never after `close`; a shard's fencing token never
 * falls.
 */
export class LocalFragments implements FragmentNode {
  readonly #deps: LocalFragmentsDeps;
  /** Threads use no other memory, so a hung disk holds none of the node's reads and writes. */
  readonly #slab: SharedSlab;
  /** Reads in compute threads. If all of them hang, a thread is left for other tasks. */
  #reads = 0;
  readonly #readEnds = new Waiters();
  #opening: Promise<DeviceSet> | null = null;
  #opened: DeviceSet | null = null;
  #reader: BlobReader | null = null;
  #isClosed = false;
  #isAdmitted = false;
  /** The highest ballot of each shard under which fragments were repaired. */
  readonly #fences = new Map<number, number>();
  readonly recent: RecentValues;
  /** A node never treats itself as leaving. */
  readonly isLeaving = false;
  /** Counts changes of its devices, and fragments that were deleted as damaged. */
  losses = 0;
  /** Null until the node has started. */
  metrics: RepairMetrics | null = null;

  constructor(deps: LocalFragmentsDeps) {
    this.#deps = deps;
    this.recent = new RecentValues(deps.backend.clock);
    const random = deps.backend.random.stream('fragments');
    this.#slab = new SharedSlab(random, limits.fragmentsArrivingBytes);
  }

  get node(): number {
    return this.#deps.node;
  }

  get lossMark(): string {
    return `${this.losses}`;
  }

  get isReachable(): boolean {
    return !this.#isClosed;
  }

  /** Null until the devices are open. */
  get opened(): DeviceSet | null {
    return this.#opened;
  }

  /** Number of fragments. */
  get count(): number {
    return this.#opened?.devices.reduce((sum, { fragments }) => sum + fragments, 0) ?? 0;
  }

  /** For health(): one sentence if the node cannot store fragments. */
  get findings(): string[] {
    const active = this.#opened?.devices.filter(({ role }) => role === 'active') ?? [];
    const [first] = active;
    if (first === undefined || active.some(({ state }) => state !== 'failed')) return [];
    return [
      `Node ${this.node} stores no large values: its device-0 has failed (${first.why}). Repair ` +
        'it and restart the node. For a new device, move that folder away before the restart, ' +
        'and keep it while large values lack fragments: it may hold the only copy.',
    ];
  }

  append(name: FragmentName, { memory, offset, bytes, isWanted }: SealedBytes): Promise<void> {
    return this.#slab.withSlot(bytes, async (own) => {
      if (isWanted?.() === false) return;
      copyShared(this.#slab.bytes, own, memory.bytes.subarray(offset, offset + bytes));
      await this.#store(name, own, bytes);
    });
  }

  /** Appends the fragment at this offset of the slab. */
  async #store(name: FragmentName, offset: number, bytes: number): Promise<void> {
    const devices = await this.#open();
    this.recent.touch(name.blob);
    await devices.startGeneration(0);
    const usable = devices.devices.filter(
      ({ role, isWritable }) => role === 'active' && isWritable,
    );
    let failure = new ThemisError(
      'THEMIS_DEVICE_FAILED',
      `Node ${this.node} has no usable device.`,
    );
    for (let i = 0; i < usable.length; i++) {
      const at = (name.stripe + name.number + i) % usable.length;
      const { number } = must(usable[at], 'it is one of them');
      const error = await new Promise<ThemisError | null>((done) => {
        devices.append(number, name, this.#slab, offset, bytes, done);
      });
      if (error === null) return;
      failure = error;
    }
    throw failure;
  }

  /** Verifies and appends a fragment that came over a connection. */
  async arrived(name: FragmentName, sealed: Uint8Array): Promise<void> {
    const { backend, identity } = this.#deps;
    const bytes = sealed.length;
    const isPossible = bytes > limits.blockBytes && bytes % limits.blockBytes === 0;
    if (!isPossible || bytes > limits.fragmentsArrivingBytes) throw notSound(name, 'its length');
    await this.#slab.withSlot(bytes, async (offset) => {
      copyShared(this.#slab.bytes, offset, sealed);
      const { digest } = sealedFragment(this.#slab.bytes, offset);
      const why = await backend.blobCompute.run('check-arrived', {
        slab: this.#slab.posted,
        clusterId: identity.clusterId,
        at: offset,
        bytes,
        expected: { ...name, digest },
      });
      if (why !== null) throw notSound(name, why);
      await this.#store(name, offset, bytes);
    });
  }

  /** A copy of a fragment for another node; undefined if there is no sound one. */
  async copied(expected: ExpectedFragment, bytes: number): Promise<Uint8Array | undefined> {
    let copy: Uint8Array | undefined;
    await this.read(expected, bytes, (sealed) => {
      copy = handOver(Buffer.allocUnsafeSlow(bytes).fill(sealed));
    });
    return copy;
  }

  /** Whether this node's fragments suffice for the ranges. */
  has({ blob, data, parity }: Manifest, ranges: readonly StripeRange[]): boolean {
    const numbers = Array.from({ length: data + parity }, (_, number) => number);
    const isHere = ({ stripe }: StripeRange) =>
      numbers.filter((number) => this.#opened?.locate(blob, stripe, number)).length >= data;
    return this.#opened !== null && !this.#isClosed && ranges.every(isHere);
  }

  /** See BlobReader.read. Call it only for ranges that this node `has`. */
  readRanges(manifest: Manifest, ranges: readonly StripeRange[]): Promise<Buffer> {
    const { backend, identity } = this.#deps;
    const devices = must(this.#opened, 'the node has fragments');
    this.recent.touch(manifest.blob);
    this.#reader ??= readerOf(backend, {
      devices,
      clusterId: identity.clusterId,
      reads: backend.fragmentReads(identity.clusterId),
      damaged: (name) => {
        for (const { digest, bytes } of devices.places(name)) {
          this.isSound({ ...name, digest }, bytes).catch(harmless('the scrub finds it'));
        }
      },
    });
    return this.#lane.time(this.#reader.read(manifest, ranges));
  }

  get #lane() {
    const { backend, directory } = this.#deps;
    return backend.disk.lane('reads of large values', `${directory}/device-0/${volumesFolder}`);
  }

  /** Reads and verifies a fragment, and deletes it when it is damaged. */
  async isSound(expected: ExpectedFragment, bytes: number, report?: ReportWork): Promise<boolean> {
    const isSound = await this.read(expected, bytes, () => undefined, report);
    this.metrics?.readBytes.add(bytes);
    if (isSound) this.metrics?.fragmentsVerified.inc();
    return isSound;
  }

  async read(
    expected: ExpectedFragment,
    bytes: number,
    use: (sealed: Uint8Array) => void,
    report?: ReportWork,
  ): Promise<boolean> {
    if (bytes > limits.fragmentsArrivingBytes) return false;
    const { blobCompute } = this.#deps.backend;
    while (this.#reads >= blobCompute.threads) await this.#readEnds.wait();
    this.#reads++;
    try {
      return await this.#slab.withSlot(bytes, async (offset) => {
        const read = this.#readInto(expected, offset, bytes, report);
        if (!(await this.#lane.time(read, report !== undefined))) return false;
        use(this.#slab.bytes.subarray(offset, offset + bytes));
        return true;
      });
    } finally {
      this.#reads--;
      this.#readEnds.wake();
    }
  }

  async #readInto(
    expected: ExpectedFragment,
    offset: number,
    bytes: number,
    report?: ReportWork,
  ): Promise<boolean> {
    const devices = await this.openIfUsed();
    if (devices === null) return false;
    const { backend, identity } = this.#deps;
    // Compaction may move the fragment between the lookup and the read.
    for (let attempt = 0; attempt < limits.blobReadAttempts; attempt++) {
      const place = devices.places(expected).find((one) => {
        return one.digest === expected.digest && one.bytes === bytes;
      });
      if (place === undefined) return false;
      const fragment = { place: devices.readPlace(place), expected, at: offset };
      const { clusterId } = identity;
      const argument = { slab: this.#slab.posted, clusterId, fragments: [fragment] };
      const [read] = await backend.blobCompute.run('read-back', argument, report);
      if (read?.kind === 'ok') return true;
      const isThere = devices.places(expected).some((now) => isSamePlace(now, place));
      if (isThere)
        this.#deleteDamaged(devices, expected, place, must(read, 'a result for the fragment'));
    }
    return false;
  }

  async find(manifests: readonly Uint8Array[], fence?: RepairFence): Promise<Uint8Array[]> {
    if (fence !== undefined) this.#checkFence(fence);
    const devices = await this.openIfUsed();
    const { kernel } = this.#deps.backend.kernel;
    const lost = devices?.devices.filter(({ state }) => state === 'failed') ?? [];
    const failed = new Set(lost.map(({ number }) => number));
    return manifests.map((bytes) => {
      const manifest = decodeManifest(kernel, bytes);
      const { blob, data, parity, digests } = manifest;
      this.recent.touch(blob);
      const width = data + parity;
      const found = new Uint8Array(stripeCount(manifest) * width);
      for (const at of devices === null ? [] : found.keys()) {
        const name = { blob, stripe: Math.floor(at / width), number: at % width };
        const places = devices?.places(name) ?? [];
        const isHere = places.some(({ digest, device }) => {
          return digest === digests[at] && !failed.has(device);
        });
        if (isHere) found[at] = 1;
      }
      return found;
    });
  }

  async verify(first: number, end: number, bytes: Uint8Array): Promise<number> {
    const devices = await this.openIfUsed();
    const manifest = decodeManifest(this.#deps.backend.kernel.kernel, bytes);
    const { blob, data, parity } = manifest;
    let read = 0;
    for (let stripe = first; stripe < Math.min(end, stripeCount(manifest)); stripe++) {
      const length = fragmentStride(manifest, stripe);
      for (let number = 0; number < data + parity; number++) {
        const digest = digestOf(manifest, { stripe, number });
        const expected = { blob, stripe, number, digest };
        const places = devices?.places(expected) ?? [];
        if (!places.some((place) => place.digest === digest)) continue;
        await this.isSound(expected, length);
        read += length;
      }
    }
    return read;
  }

  async remove(blobs: readonly BlobExtent[]): Promise<void> {
    const devices = await this.openIfUsed();
    for (const { blob, stripes, width } of blobs) {
      devices?.forgetBlob(blob, stripes, width);
      this.recent.delete(blob);
    }
  }

  async hasSnapshot(group: number): Promise<boolean> {
    return this.#deps.hasSnapshot(group);
  }

  async space(): Promise<FragmentSpace | null> {
    const { backend, directory } = this.#deps;
    const opened = await this.openIfUsed();
    const devices = opened?.devices;
    // A new device measures its drive only at its first probe.
    const isUnmeasured = devices?.some(({ state, isFull, freeBytes }) => {
      return state !== 'failed' && !isFull && freeBytes === 0;
    });
    if (isUnmeasured) await opened?.probe();
    let usedBytes = 0;
    let capacityBytes = devices === undefined ? backend.fileSystem.space(directory).freeBytes : 0;
    for (const { role, state, isFull, liveBytes, deadBytes, freeBytes } of devices ?? []) {
      if (role !== 'active' || state === 'failed') continue;
      usedBytes += liveBytes;
      capacityBytes += liveBytes + deadBytes + (isFull ? 0 : freeBytes);
    }
    return capacityBytes > 0 ? { usedBytes, capacityBytes } : null;
  }

  async drop(name: FragmentName, fence: RepairFence): Promise<void> {
    const devices = await this.openIfUsed();
    this.#checkFence(fence);
    for (const place of devices?.places(name) ?? []) devices?.forgetFragment(name, place);
  }

  /** For an erasure: the folders of devices that were moved aside within the node's folder. */
  formerDevices(): Promise<Obstacle[]> {
    const { backend, directory, identity, kernelName: kernel } = this.#deps;
    const devices = () => this.#opened?.devices ?? [];
    return formerDevices(backend, { directory, identity, kernel }, devices);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const devices = await this.#opening?.catch(harmless('the opener got the error'));
    await this.#reader?.close();
    await devices?.close();
    this.#slab.close();
  }

  /** Throws THEMIS_NOT_LEADER. */
  #checkFence({ group, ballot }: RepairFence): void {
    if (ballot < (this.#fences.get(group) ?? 0)) {
      const message = `Another node leads shard ${group} since; it repairs large values.`;
      throw new ThemisError('THEMIS_NOT_LEADER', message);
    }
    this.#fences.set(group, ballot);
  }

  /** Deletes a damaged fragment; the leader of its shard rebuilds it. */
  #deleteDamaged(
    devices: DeviceSet,
    name: FragmentName,
    place: Parameters<DeviceSet['readPlace']>[0],
    read: FragmentRead,
  ): void {
    // Treat the device as unmounted. If only one volume is missing, the probe reloads the others.
    if (read.kind === 'failed' && read.code === 'ENOENT') {
      const { path } = devices.readPlace(place);
      devices.reportFault(place.device, new SystemError('ENOENT', 'read', path));
    }
    if (read.kind === 'failed') devices.reportReadFailure(place.device, read.code, read.why);
    // Other errors concern the whole device, which may return.
    if (read.kind === 'failed' && read.code !== 'EIO') return;
    devices.forgetFragment(name, place);
    this.losses++;
    this.metrics?.fragmentsDamaged.inc();
  }

  /** Null while there are no devices, and so no fragments. */
  async openIfUsed(): Promise<DeviceSet | null> {
    const { backend, directory } = this.#deps;
    const isUsed = this.#opening !== null || hasDevices(backend, directory);
    return isUsed ? this.#open() : null;
  }

  #open(): Promise<DeviceSet> {
    if (this.#isClosed) {
      return Promise.reject(new ThemisError('THEMIS_CLOSED', `Node ${this.node} was stopped.`));
    }
    this.#opening ??= this.#openNow().catch((error: unknown) => {
      this.#opening = null;
      throw error;
    });
    return this.#opening;
  }

  async #openNow(): Promise<DeviceSet> {
    const { backend, identity, directory, kernelName } = this.#deps;
    const { fileSystem, clock, timers, random } = backend;
    const devices = await DeviceSet.open({
      ...identity,
      disk: backend.disk,
      fileSystem,
      clock,
      timers,
      random,
      kernel: backend.kernel.kernel,
      directory,
      user: 'node',
      paths: null,
      defaultPaths: [`${directory}/device-0`],
      spares: [],
      redundancy: '',
      kernelName,
      threads: backend.deviceThreads,
      repaired: backend.events.repaired,
      // The lock on the node's folder covers its device.
      lockFolder: async () => async () => undefined,
      volumeBytes: backend.volumeBytes,
    });
    devices.listener = { deviceChanged: () => this.losses++ };
    this.#opened = devices;
    if (this.#isAdmitted) await this.#remakeMissing(devices);
    return devices;
  }

  /**
   * Called once the node has joined its groups; recreates missing devices. Until then an operator
   * can still put a device back.
   */
  async admit(): Promise<void> {
    this.#isAdmitted = true;
    if (this.#opened !== null) await this.#remakeMissing(this.#opened);
  }

  async #remakeMissing(devices: DeviceSet): Promise<void> {
    for (const { number, role, state } of devices.devices) {
      if (role !== 'active' || state !== 'failed') continue;
      // The device is inside the node's folder, so if it is missing it was deleted, not unmounted.
      await devices.remakeDevice(number).catch(harmless('`findings` reports the device'));
    }
  }
}

export function readerOf(
  backend: Backend,
  own: Pick<ReaderDeps, 'devices' | 'clusterId' | 'reads' | 'damaged'>,
): BlobReader {
  const kernels = { kernel: backend.kernel.kernel, coding: backend.coding().kernel };
  return new BlobReader({ ...backend, ...kernels, compute: backend.blobCompute, ...own });
}

function notSound({ blob, stripe, number }: FragmentName, why: string): ThemisError {
  const message = `Fragment ${number} of stripe ${stripe} of value ${blob} arrived damaged: ${why}.`;
  return new ThemisError('THEMIS_MESSAGE_INVALID', message);
}

/** Whether the node in this folder has ever stored a fragment. */
export function hasDevices({ fileSystem }: Pick<Backend, 'fileSystem'>, folder: string): boolean {
  // Either file alone is enough: a lost table is rewritten, and lost fragments are rebuilt.
  return ['devices', 'device-0'].some((name) => fileSystem.stat(`${folder}/${name}`) !== null);
}
