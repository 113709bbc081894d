/**
 * Repairs one blob, a stripe at a time: reads what is sound, computes what is missing, writes it to
 * devices that hold nothing of the stripe, reads it back, and only then lets go of the old copies.
 *
 *   survey -> rebuild in a thread -> append (durable) -> read back -> forget the old copies
 *             \-------- in a slot of the slab --------/   \-- without, while others have it --/
 *
 * It can be cut off anywhere: until the last step the old copies are where they were, and a copy
 * too many is as good as the other.
 */
import { type ErrorCode, isThemisError, must, ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import type {
  FragmentFailure,
  FragmentPlace,
  FragmentRead,
  ReadPlace,
  WrittenFragment,
} from '../device/index.js';
import type { BlobCompute } from './blob-tasks.js';
import type { DamagedFragments } from './damaged-fragments.js';
import type { Manifest } from './manifest.js';
import { type PlannedStripe, type StripeRebuild, stripesToRebuild } from './rebuild-stripes.js';
import { type StripeSurvey, surveyBlob } from './redundancy-survey.js';
import type { RepairDevices } from './repair-ports.js';
import type { StripeFinding, StripeToCheck } from './scrub-stripe.js';
import type { SharedSlab } from './shared-slab.js';
import { fragmentLength, slotBytes, strideOf, stripeLength } from './stripe-layout.js';
import { asThemisError } from './task-error.js';
import { TaskLine } from './task-line.js';

/** What a blob's repair is said to have failed with, when its stripes failed with several things. */
const gravestFirst: readonly ErrorCode[] = ['THEMIS_CLOSED', 'THEMIS_BLOB_LOST'];

export interface BlobRepairDeps {
  readonly devices: RepairDevices;
  readonly compute: BlobCompute;
  readonly slab: SharedSlab;
  readonly clusterId: Uint8Array;
  readonly damaged: DamagedFragments;
  /** Fragments that were made anew, and bytes that were read for that. */
  readonly rebuilt: (fragments: number, bytes: number) => void;
  /** Asked before each stripe: resolves when repair may go on, rejects when it must not. */
  readonly pace: () => Promise<void>;
}

/** Where a fragment is made anew, and where it is now. */
interface RepairTarget {
  readonly number: number;
  readonly device: number;
  readonly old: readonly FragmentPlace[];
}

/** Fragments of a stripe that were made anew, and what came of writing each. */
interface Made {
  readonly targets: readonly RepairTarget[];
  readonly answers: readonly PromiseSettledResult<void>[];
  /** That were read. */
  readonly bytes: number;
}

export class BlobRepair {
  readonly #deps: BlobRepairDeps;
  readonly #rebuilds: TaskLine<PlannedStripe, StripeRebuild>;
  readonly #checks: TaskLine<WrittenFragment, FragmentRead>;

  constructor(deps: BlobRepairDeps) {
    const { compute, clusterId, slab } = deps;
    this.#deps = deps;
    this.#rebuilds = new TaskLine<PlannedStripe, StripeRebuild>({
      tasksMax: compute.threads,
      bytesMax: limits.repairTaskBytes,
      bytesOf: ({ stripe }) => stripe.length,
      run: (planned) =>
        compute.run('rebuild-stripes', {
          slab: slab.posted,
          clusterId,
          ...stripesToRebuild(planned),
        }),
    });
    this.#checks = new TaskLine<WrittenFragment, FragmentRead>({
      // One at a time: what is written meanwhile is read with few long reads.
      tasksMax: 1,
      bytesMax: limits.repairTaskBytes,
      bytesOf: ({ place }) => place.bytes,
      run: (fragments) => compute.run('verify-fragments', { clusterId, fragments }),
    });
  }

  /**
   * Makes everything anew that is missing. Throws THEMIS_BLOB_LOST when too little is left,
   * THEMIS_DEVICES_TOO_FEW when there is no device to write to, and what devices refuse with.
   */
  async run(manifest: Manifest): Promise<void> {
    const { devices, damaged } = this.#deps;
    const surveys = surveyBlob(manifest, devices, damaged.has.bind(damaged));
    surveys.sort((a, b) => a.spare - b.spare);
    const errors: ThemisError[] = [];
    const remaining = surveys.values();
    // Stripes do not wait for each other, and one that cannot be repaired stops none.
    const work = async (): Promise<void> => {
      for (const survey of remaining) {
        try {
          await this.#repairStripe(manifest, survey);
        } catch (error) {
          errors.push(asThemisError(error, 'repairing a stripe'));
          if (isThemisError(error, 'THEMIS_CLOSED')) return;
        }
      }
    };
    const atOnce = Math.min(surveys.length, limits.stripesAtOnce);
    await Promise.all(Array.from({ length: atOnce }, work));
    const gravest = errors.find(({ code }) => gravestFirst.includes(code)) ?? errors[0];
    if (gravest !== undefined) throw gravest;
  }

  async #repairStripe(manifest: Manifest, survey: StripeSurvey): Promise<void> {
    const { targets, answers, bytes } = await this.#make(manifest, survey);
    const appended = targets.filter((_, i) => answers[i]?.status === 'fulfilled');
    await this.#readBack(manifest, survey.stripe, appended);
    this.#letGo(manifest.blob, survey.stripe, appended);
    for (const answer of answers) if (answer.status === 'rejected') throw answer.reason;
    if (targets.length > 0) this.#deps.rebuilt(targets.length, bytes);
    if (targets.length < survey.missing.length) throw tooFewDevices(manifest);
  }

  /** Rebuilds what is missing and writes it, as far as there are devices for it. */
  async #make(manifest: Manifest, survey: StripeSurvey): Promise<Made> {
    const { slab, pace } = this.#deps;
    const length = stripeLength(manifest, survey.stripe);
    const offset = await slab.slot(slotBytes(manifest, length));
    try {
      // With its memory, for which it may have waited since before the foreground was busy.
      await pace();
      const targets = this.#targets(manifest, survey);
      if (targets.length === 0) return { targets, answers: [], bytes: 0 };
      const stripe = stripeToCheck(manifest, survey.stripe, offset, this.#deps);
      const bytes = await this.#rebuild(manifest, stripe, targets);
      return { targets, answers: await this.#append(manifest, stripe, targets), bytes };
    } finally {
      slab.free(offset);
    }
  }

  /** Bytes that were read. */
  async #rebuild(
    manifest: Manifest,
    stripe: StripeToCheck,
    targets: readonly RepairTarget[],
  ): Promise<number> {
    const { blob, parity } = manifest;
    if (parity === 0) throw lost(manifest, stripe.stripe, 'it was kept without redundancy');
    const wanted = targets.map(({ number }) => number);
    const result = await this.#rebuilds.run({ stripe, wanted });
    this.#note(blob, stripe, result.findings);
    switch (result.kind) {
      case 'rebuilt':
        return result.bytes;
      case 'lost':
        throw lost(manifest, stripe.stripe, result.findings.map(({ why }) => why).join('; '));
      case 'inconsistent': {
        const message =
          `Fragment ${result.number} of stripe ${stripe.stripe} of blob ${blob} does not come ` +
          'out as it was written; nothing was changed. Please report this.';
        throw new ThemisError('THEMIS_BLOB_LOST', message);
      }
    }
  }

  /** Writes the fragments that lie in the slot. */
  #append(
    manifest: Manifest,
    { blob, stripe, offset, length }: StripeToCheck,
    targets: readonly RepairTarget[],
  ): Promise<PromiseSettledResult<void>[]> {
    const { devices, slab } = this.#deps;
    const stride = strideOf(fragmentLength(manifest, length));
    const appends = targets.map(({ number, device }) => {
      const name = { blob, stripe, number };
      return new Promise<void>((resolve, reject) => {
        devices.append(device, name, slab, offset + number * stride, stride, (error) => {
          if (error === null) resolve();
          else reject(error);
        });
      });
    });
    return Promise.allSettled(appends);
  }

  /** Throws unless every fragment that was just written is sound where it lies now. */
  async #readBack(
    { blob, data, parity, digests }: Manifest,
    stripe: number,
    appended: readonly RepairTarget[],
  ): Promise<void> {
    const { devices } = this.#deps;
    // One whose device was removed meanwhile is nowhere.
    const written = appended.flatMap(({ number, old }) => {
      const name = { blob, stripe, number };
      const fresh = devices.places(name).find((place) => !old.some((one) => isSame(one, place)));
      return fresh === undefined ? [] : [{ name, place: fresh }];
    });
    const checks = written.map(({ name, place }) => {
      const at = stripe * (data + parity) + name.number;
      const digest = must(digests[at], 'a digest for each fragment');
      return this.#checks.run({ place: devices.readPlace(place), expected: { ...name, digest } });
    });
    const bad = (await Promise.all(checks)).find(isFailure);
    const isGone = written.length < appended.length;
    const why = bad?.why ?? (isGone ? 'its device was removed' : null);
    if (why === null) return;
    for (const { name, place } of written) devices.forgetFragment(name, place);
    const message = `What was rebuilt of blob ${blob} does not read back: ${why}`;
    throw new ThemisError('THEMIS_DEVICE_FAILED', `${message}; the old copies were kept.`);
  }

  /** The fragments are where they belong: their old copies are not needed any more. */
  #letGo(blob: number, stripe: number, placed: readonly RepairTarget[]): void {
    const { devices, damaged } = this.#deps;
    for (const { number, old } of placed) {
      for (const place of old) devices.forgetFragment({ blob, stripe, number }, place);
      damaged.remove(blob, stripe, number);
    }
  }

  /** Devices that hold fragments of the stripe which stay as they are. */
  #holders({ blob, data, parity }: Manifest, stripe: number, leaving: readonly number[]) {
    const holders = new Set<number>();
    for (let number = 0; number < data + parity; number++) {
      if (leaving.includes(number)) continue;
      const place = this.#deps.devices.locate(blob, stripe, number);
      if (place !== null) holders.add(place.device);
    }
    return holders;
  }

  /** Where each missing fragment goes; those that no device can take are left out. */
  #targets(manifest: Manifest, { stripe, missing }: StripeSurvey): RepairTarget[] {
    const taken = this.#holders(manifest, stripe, missing);
    const targets: RepairTarget[] = [];
    for (const number of missing) {
      const old = this.#deps.devices.places({ blob: manifest.blob, stripe, number });
      const device = this.#target(taken, old);
      if (device === null) continue;
      taken.add(device);
      targets.push({ number, device, old });
    }
    return targets;
  }

  /** Where it was if that still takes writes, else one that is being rebuilt, else the emptiest. */
  #target(taken: ReadonlySet<number>, old: readonly FragmentPlace[]): number | null {
    const usable = this.#deps.devices.devices.filter(
      ({ number, role, isWritable }) => role === 'active' && isWritable && !taken.has(number),
    );
    const rank = ({ number, state }: (typeof usable)[number]): number => {
      if (old.some(({ device }) => device === number)) return 0;
      return state === 'rebuilding' ? 1 : 2;
    };
    const [best] = usable.sort((a, b) => rank(a) - rank(b) || a.liveBytes - b.liveBytes);
    return best?.number ?? null;
  }

  /** What a rebuild met is damage too. */
  #note(blob: number, { stripe, places }: StripeToCheck, findings: readonly StripeFinding[]): void {
    for (const finding of findings) {
      noteFinding(this.#deps, { blob, stripe }, finding, places[finding.number] ?? null);
    }
  }
}

/**
 * Remembers a fragment that is not what was written, and tells its device. `read` is where it was
 * looked for: what was moved or let go meanwhile is no damage. Returns whether it is some.
 */
export function noteFinding(
  { devices, damaged }: Pick<BlobRepairDeps, 'devices' | 'damaged'>,
  { blob, stripe }: { readonly blob: number; readonly stripe: number },
  finding: StripeFinding,
  read: ReadPlace | null,
): boolean {
  const { number, why } = finding;
  const place = devices.places({ blob, stripe, number }).find((one) => {
    const { path, offset } = devices.readPlace(one);
    return path === read?.path && offset === read.offset;
  });
  if (place === undefined) return false;
  damaged.add(blob, stripe, number, place);
  if (finding.kind === 'failed') devices.reportReadFailure(place.device, finding.code, why);
  else devices.reportDamage(place.device, why);
  return true;
}

/** What threads need to know of a stripe. */
export function stripeToCheck(
  manifest: Manifest,
  stripe: number,
  offset: number,
  parts: Pick<BlobRepairDeps, 'devices' | 'slab' | 'clusterId'>,
): StripeToCheck {
  const { devices, slab, clusterId } = parts;
  const { blob, data, parity, digests } = manifest;
  const width = data + parity;
  const places = Array.from({ length: width }, (_, number) => {
    const place = devices.locate(blob, stripe, number);
    return place === null ? null : devices.readPlace(place);
  });
  return {
    slab: slab.posted,
    offset,
    clusterId,
    blob,
    stripe,
    data,
    parity,
    length: stripeLength(manifest, stripe),
    digests: digests.slice(stripe * width, (stripe + 1) * width),
    places,
  };
}

function isFailure(read: FragmentRead): read is FragmentFailure {
  return read.kind !== 'ok';
}

function isSame(a: FragmentPlace, b: FragmentPlace): boolean {
  return a.device === b.device && a.volume === b.volume && a.offset === b.offset;
}

function tooFewDevices({ blob, data, parity }: Manifest): ThemisError {
  const message =
    `Blob ${blob} needs ${data + parity} devices that take writes, one for each fragment. ` +
    'Replace the ones that failed, or add some.';
  return new ThemisError('THEMIS_DEVICES_TOO_FEW', message);
}

function lost({ blob, parity }: Manifest, stripe: number, why: string): ThemisError {
  const message = `Stripe ${stripe} of blob ${blob} has lost more than ${parity} fragments`;
  const detail = why === '' ? '' : ` (${why})`;
  return new ThemisError(
    'THEMIS_BLOB_LOST',
    `${message}${detail}. Bring missing devices back, or restore the value.`,
  );
}
