/** FragmentHosts over the devices of a plain store. All reads run in compute threads. */
import type { ReportWork, WorkMeter } from '../../runtime/background/index.ts';
import { must, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { RandomStream } from '../../runtime/io/index.ts';
import type {
  FragmentLocation,
  FragmentName,
  FragmentRead,
  VolumeExtent,
  WrittenFragment,
} from '../device/index.ts';
import type { RepairDevices } from './blob-ports.ts';
import type { BlobCompute } from './blob-tasks.ts';
import type { CatalogValue, FragmentCopy, FragmentHosts, LocatedValue } from './fragment-hosts.ts';
import { digestOf, type Manifest } from './manifest.ts';
import type { FragmentFinding } from './read-pieces.ts';
import { isSamePlace } from './read-triage.ts';
import { type PlannedStripe, type StripeRebuild, stripesToRebuild } from './rebuild-stripes.ts';
import type { RepairMetrics } from './repair-metrics.ts';
import type { StripeToCheck } from './scrub-stripe.ts';
import type { PlaceFacts } from './shard-health-report.ts';
import { SharedSlab } from './shared-slab.ts';
import { slotBytes, stripeLength } from './stripe-layout.ts';
import { TaskBatcher } from './task-batcher.ts';

export interface DeviceFragmentHostsDeps {
  readonly devices: RepairDevices;
  readonly compute: BlobCompute;
  readonly random: RandomStream;
  readonly clusterId: Uint8Array;
  readonly metrics: RepairMetrics;
}

interface DeviceCopy extends FragmentCopy {
  readonly spot: FragmentLocation;
  /** Written by this repair. */
  readonly isNew?: true;
}

interface QueuedRebuild extends PlannedStripe {
  readonly report: ReportWork;
}

export interface ValueStripe {
  readonly manifest: Manifest;
  readonly stripe: number;
}

export interface ScrubbedStripe extends ValueStripe {
  readonly bytes: number;
  /** Number of damaged fragments. */
  readonly damaged: number;
  /** All fragments are sound, but the parity does not match the data. */
  readonly parityDiffers: boolean;
}

export class DeviceFragmentHosts implements FragmentHosts {
  readonly slab: SharedSlab;
  readonly valuesAtOnce = limits.concurrentRepairsMax;
  readonly stripesAtOnce = limits.stripesAtOnce;
  readonly blocker = null;
  readonly damaged = new DamagedFragments();
  readonly #deps: DeviceFragmentHostsDeps;
  readonly #rebuilds: TaskBatcher<QueuedRebuild, StripeRebuild>;
  readonly #checks: TaskBatcher<WrittenFragment, FragmentRead>;

  constructor(deps: DeviceFragmentHostsDeps) {
    const { compute, clusterId } = deps;
    this.#deps = deps;
    this.slab = new SharedSlab(deps.random, 2 * limits.blobSlotBytesMax);
    this.#rebuilds = new TaskBatcher<QueuedRebuild, StripeRebuild>({
      tasksMax: compute.threads,
      bytesMax: limits.repairTaskBytes,
      bytesOf: ({ stripe }) => stripe.length,
      run: (planned) => {
        const argument = { slab: this.slab.posted, clusterId, ...stripesToRebuild(planned) };
        return compute.run('rebuild-stripes', argument, (workedMs) => {
          for (const { report } of planned) report(workedMs / planned.length);
        });
      },
    });
    this.#checks = new TaskBatcher<WrittenFragment, FragmentRead>({
      // One at a time, so that fragments written meanwhile are read with few long reads.
      tasksMax: 1,
      bytesMax: limits.repairTaskBytes,
      bytesOf: ({ place }) => place.bytes,
      run: (fragments) => compute.run('verify-fragments', { clusterId, fragments }),
    });
  }

  get health(): PlaceFacts {
    const active = this.#deps.devices.devices.filter(({ role }) => role === 'active');
    return {
      isDeviceUnhealthy: active.some(({ state }) => state === 'failed' || state === 'degraded'),
      isDeviceRebuilding: active.some(({ state }) => state === 'rebuilding'),
    };
  }

  async locate(values: readonly CatalogValue[]): Promise<LocatedValue<DeviceCopy>[]> {
    return values.map(({ manifest }) => ({
      manifest,
      copies: (name) => this.#copies(name),
      targets: () => this.#targets(),
      rebuild: (...stripe) => this.#rebuild(manifest, ...stripe),
      append: (name, device, offset, bytes) => this.#append(name, device, offset, bytes),
      verify: (name, copy) => this.#verify(manifest, name, copy),
      drop: async (name, { spot }) => void this.#deps.devices.forgetFragment(name, spot),
    }));
  }

  tooFew({ data, parity }: Manifest): ThemisError {
    const message =
      `A large value needs ${data + parity} devices that take writes, one for each fragment. ` +
      'Replace the ones that failed, or add some.';
    return new ThemisError('THEMIS_DEVICES_TOO_FEW', message);
  }

  /**
   * Reads and verifies the fragments of stripes, and records the damaged ones. The stripes take
   * one thread, and must fit in the slab together.
   */
  async scrub(stripes: readonly ValueStripe[], report?: ReportWork): Promise<ScrubbedStripe[]> {
    if (stripes.length === 0) return [];
    const { compute, metrics } = this.#deps;
    const deps = { ...this.#deps, slab: this.slab };
    const slotsBytes = stripes.reduce((sum, stripe) => sum + slotBytesOf(stripe), 0);
    return this.slab.withSlot(slotsBytes, async (first) => {
      let end = first;
      const toCheck = stripes.map((one) => {
        const offset = end;
        end += slotBytesOf(one);
        return stripeToCheck(one.manifest, one.stripe, offset, deps);
      });
      const checks = await compute.run('scrub-stripes', toCheck, report);
      return stripes.map((stripe, at) => {
        const { findings, sound, bytes, parityDiffers } = must(checks[at], 'a check for each');
        const damaged = this.#recordAll(must(toCheck[at], 'a plan for each'), findings);
        metrics.fragmentsVerified.add(sound);
        metrics.fragmentsDamaged.add(damaged);
        metrics.readBytes.add(bytes);
        return { ...stripe, bytes, damaged, parityDiffers };
      });
    });
  }

  /** Copies on active devices come before those on spares. */
  #copies(name: FragmentName): DeviceCopy[] {
    const { devices } = this.#deps;
    const isDamaged = this.damaged.has(name);
    const copies: DeviceCopy[] = [];
    const onSpares: DeviceCopy[] = [];
    for (const spot of devices.places(name)) {
      const device = devices.devices.find(({ number }) => number === spot.device);
      const isOffline = device === undefined || device.state === 'failed';
      const online = isDamaged ? 'damaged' : 'sound';
      const copy = { place: spot.device, state: isOffline ? 'offline' : online, spot } as const;
      (device?.role === 'spare' ? onSpares : copies).push(copy);
    }
    return onSpares.length === 0 ? copies : [...copies, ...onSpares];
  }

  /** Devices that are being rebuilt come first, then the emptiest. */
  #targets(): number[] {
    const rank = (state: string): number => (state === 'rebuilding' ? 0 : 1);
    return this.#deps.devices.devices
      .filter(({ role, isWritable }) => role === 'active' && isWritable)
      .sort((a, b) => rank(a.state) - rank(b.state) || a.liveBytes - b.liveBytes)
      .map(({ number }) => number);
  }

  async #rebuild(
    manifest: Manifest,
    stripe: number,
    wanted: readonly number[],
    offset: number,
    meter: WorkMeter,
  ): Promise<void> {
    if (manifest.parity === 0) throw lost(manifest, stripe, 'it was kept without redundancy');
    const toCheck = stripeToCheck(manifest, stripe, offset, { ...this.#deps, slab: this.slab });
    const result = await meter.task((report) =>
      this.#rebuilds.run({ stripe: toCheck, wanted, report }),
    );
    this.#recordAll(toCheck, result.findings);
    this.#deps.metrics.readBytes.add(result.bytes);
    if (result.kind === 'lost') {
      throw lost(manifest, stripe, result.findings.map(({ why }) => why).join('; '));
    }
    if (result.kind === 'inconsistent') {
      const message =
        `Fragment ${result.number} of stripe ${stripe} of blob ${manifest.blob} does not come ` +
        'out as it was written; nothing was changed. Please report this.';
      throw new ThemisError('THEMIS_BLOB_LOST', message);
    }
  }

  async #append(
    name: FragmentName,
    device: number,
    offset: number,
    bytes: number,
  ): Promise<DeviceCopy> {
    const { devices } = this.#deps;
    const old = devices.places(name);
    const error = await new Promise<ThemisError | null>((done) => {
      devices.append(device, name, this.slab, offset, bytes, done);
    });
    if (error !== null) throw error;
    const spot = devices.places(name).find((one) => {
      return one.device === device && !old.some((other) => isSamePlace(one, other));
    });
    if (spot !== undefined) return { place: device, state: 'sound', spot, isNew: true };
    const message = `Device ${device} was removed during the repair of blob ${name.blob}.`;
    throw new ThemisError('THEMIS_DEVICE_FAILED', message);
  }

  async #verify(manifest: Manifest, name: FragmentName, copy: DeviceCopy): Promise<string | null> {
    const { devices } = this.#deps;
    const isRemoved = (): boolean => !devices.places(name).some((one) => one.device === copy.place);
    if (isRemoved()) return 'its device was removed';
    const place = devices.readPlace(copy.spot);
    const expected = { ...name, digest: digestOf(manifest, name) };
    const read = await this.#checks.run({ place, expected });
    if (read.kind !== 'ok') {
      if (copy.isNew !== true) this.#record(name, { number: name.number, ...read }, place);
      return read.why;
    }
    if (isRemoved()) return 'its device was removed';
    if (copy.isNew === true) this.damaged.remove(name);
    return null;
  }

  /** Returns the number of findings that are damage. */
  #recordAll(
    { blob, stripe, places }: StripeToCheck,
    findings: readonly FragmentFinding[],
  ): number {
    return findings.filter((finding) => {
      const { number } = finding;
      return this.#record({ blob, stripe, number }, finding, places[number] ?? null);
    }).length;
  }

  /** Returns false if the copy was moved or deleted during the read, which is not damage. */
  #record(name: FragmentName, finding: FragmentFinding, read: VolumeExtent | null): boolean {
    const { devices } = this.#deps;
    const place = devices.places(name).find((one) => {
      const { path, offset } = devices.readPlace(one);
      return path === read?.path && offset === read.offset;
    });
    if (place === undefined) return false;
    this.damaged.add(name, place.device);
    if (finding.kind === 'failed')
      devices.reportReadFailure(place.device, finding.code, finding.why);
    else devices.reportDamage(place.device, finding.why);
    return true;
  }
}

export function slotBytesOf({ manifest, stripe }: ValueStripe): number {
  return slotBytes(manifest, stripeLength(manifest, stripe));
}

export function stripeToCheck(
  manifest: Manifest,
  stripe: number,
  offset: number,
  deps: Pick<DeviceFragmentHostsDeps, 'devices' | 'clusterId'> & Pick<FragmentHosts, 'slab'>,
): StripeToCheck {
  const { devices, clusterId } = deps;
  const { blob, data, parity } = manifest;
  const width = data + parity;
  const places = Array.from({ length: width }, (_, number) => {
    const place = devices.locate(blob, stripe, number);
    return place === null ? null : devices.readPlace(place);
  });
  const length = stripeLength(manifest, stripe);
  const digests = manifest.digests.slice(stripe * width, (stripe + 1) * width);
  const slab = deps.slab.posted;
  return { slab, offset, clusterId, blob, stripe, data, parity, length, digests, places };
}

function lost({ blob, parity }: Manifest, stripe: number, why: string): ThemisError {
  const message = `Stripe ${stripe} of blob ${blob} has lost more than ${parity} fragments`;
  const detail = why === '' ? '' : ` (${why})`;
  return new ThemisError(
    'THEMIS_BLOB_LOST',
    `${message}${detail}. Bring missing devices back, or restore the value.`,
  );
}

/** Fragments that a read or the scrub found damaged, until they are rebuilt. */
class DamagedFragments {
  /** The device of each damaged fragment, keyed by blob and then by `stripe/number`. */
  readonly #byBlob = new Map<number, Map<string, number>>();
  #size = 0;

  /** Ignored beyond `damagedFragmentsMax`; the scrub finds the fragment again. */
  add({ blob, stripe, number }: FragmentName, device: number): void {
    if (this.#size >= limits.damagedFragmentsMax) return;
    const ofBlob = this.#byBlob.get(blob) ?? new Map<string, number>();
    this.#byBlob.set(blob, ofBlob);
    const name = `${stripe}/${number}`;
    if (!ofBlob.has(name)) this.#size += 1;
    ofBlob.set(name, device);
  }

  has({ blob, stripe, number }: FragmentName): boolean {
    return this.#byBlob.get(blob)?.has(`${stripe}/${number}`) ?? false;
  }

  remove({ blob, stripe, number }: FragmentName): void {
    const ofBlob = this.#byBlob.get(blob);
    if (ofBlob?.delete(`${stripe}/${number}`) !== true) return;
    this.#size -= 1;
    if (ofBlob.size === 0) this.#byBlob.delete(blob);
  }

  removeBlob(blob: number): void {
    this.#size -= this.#byBlob.get(blob)?.size ?? 0;
    this.#byBlob.delete(blob);
  }

  removeDevice(device: number): void {
    for (const [blob, ofBlob] of this.#byBlob) {
      for (const [name, at] of ofBlob) if (at === device && ofBlob.delete(name)) this.#size -= 1;
      if (ofBlob.size === 0) this.#byBlob.delete(blob);
    }
  }

  /** The stripes with the most damaged fragments, up to `notedStripesMax`. */
  worstStripes(): (readonly [blob: number, stripe: number])[] {
    const stripes = [...this.#byBlob].flatMap(([blob, ofBlob]) => {
      const groups = Map.groupBy(ofBlob.keys(), (name) => Number.parseInt(name, 10));
      return [...groups].map(([stripe, { length }]) => ({ blob, stripe, length }));
    });
    const worst = stripes.sort((a, b) => b.length - a.length).slice(0, limits.notedStripesMax);
    return worst.map(({ blob, stripe }) => [blob, stripe]);
  }

  /** Devices that hold a damaged fragment. */
  devices(): Set<number> {
    return new Set([...this.#byBlob.values()].flatMap((ofBlob) => [...ofBlob.values()]));
  }
}
