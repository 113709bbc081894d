/**
 * Repairs one value, stripe by stripe.
 *
 *   plan -> rebuild -> append (durable) -> read back -> delete the other copies
 *   \------ holds a slot of the slab -/
 *
 * Invariant: a copy is deleted only after the copy that stays was read from its disk and verified.
 * An interrupted repair therefore leaves at worst a surplus copy, which the next one deletes.
 * A sound copy stays until its stripe is whole, because it may make up for a missing fragment.
 */
import type { WorkMeter } from '../../runtime/background/index.ts';
import {
  assert,
  type ErrorCode,
  isLeaderLost,
  isThemisError,
  ThemisError,
} from '../../runtime/base/index.ts';
import type { FragmentName } from '../device/index.ts';
import type { FragmentCopy, FragmentHosts, LocatedValue } from './fragment-hosts.ts';
import { fragmentLength, slotBytes, strideOf, stripeLength } from './stripe-layout.ts';
import { chooseTargets, planStripe, type StripePlan } from './stripe-plan.ts';
import { asThemisError } from './task-error.ts';

export interface BlobRepairDeps {
  readonly places: Pick<FragmentHosts, 'slab' | 'isSlabShared' | 'stripesAtOnce' | 'tooFew'>;
  /** Runs the work on a stripe when the budget allows it; rejects when repair has stopped. */
  readonly step: <T>(work: (meter: WorkMeter) => Promise<T>) => Promise<T>;
  /** Called for each rebuilt fragment, once it is verified. */
  readonly rebuilt: () => void;
}

/** When several stripes fail, these errors are reported first. */
const gravest: readonly ErrorCode[] = ['THEMIS_CLOSED', 'THEMIS_NOT_LEADER', 'THEMIS_BLOB_LOST'];

/**
 * Repairs as much of the stripes as possible, in their order. Throws THEMIS_BLOB_LOST,
 * THEMIS_DEVICES_TOO_FEW and the errors of the places.
 */
export async function repairStripes(
  deps: BlobRepairDeps,
  value: LocatedValue,
  stripes: readonly number[],
): Promise<void> {
  const errors: ThemisError[] = [];
  const remaining = stripes.values();
  const work = async (): Promise<void> => {
    for (const stripe of remaining) {
      try {
        await repairStripe(deps, value, stripe);
      } catch (error) {
        errors.push(asThemisError(error, 'repairing a stripe'));
        if (isThemisError(error, 'THEMIS_CLOSED') || isLeaderLost(error)) return;
      }
    }
  };
  const length = Math.min(stripes.length, deps.places.stripesAtOnce);
  await Promise.all(Array.from({ length }, work));
  const error = errors.find(({ code }) => gravest.includes(code)) ?? errors[0];
  if (error !== undefined) throw error;
}

async function repairStripe(
  deps: BlobRepairDeps,
  value: LocatedValue,
  stripe: number,
): Promise<void> {
  const { plan, appends } = await writeMissing(deps, value, stripe);
  const replaced: { readonly name: FragmentName; readonly copy: FragmentCopy }[] = [];
  const outcomes = await Promise.allSettled(
    plan.fragments.map(async ({ number, kept, surplus }) => {
      if (kept !== null && surplus.length === 0) return;
      const name = { blob: value.manifest.blob, stripe, number };
      const staying = kept ?? (await appends.get(number));
      if (staying === undefined) return;
      assert(!surplus.includes(staying), 'repair never deletes the copy that it verifies');
      const defect = await value.verify(name, staying);
      if (defect !== null) {
        if (kept === null) await value.drop(name, staying);
        throw notReadBack(name, defect);
      }
      if (kept === null) deps.rebuilt();
      replaced.push(...surplus.map((copy) => ({ name, copy })));
    }),
  );
  const lacksPlace = plan.fragments.some(
    ({ number, kept }) => kept === null && !appends.has(number),
  );
  const isWhole = !lacksPlace && outcomes.every(({ status }) => status === 'fulfilled');
  const dropped = replaced.filter(({ copy }) => isWhole || copy.state !== 'sound');
  const drops = await Promise.allSettled(dropped.map(({ name, copy }) => value.drop(name, copy)));
  for (const one of [...outcomes, ...drops]) if (one.status === 'rejected') throw one.reason;
  if (lacksPlace) throw deps.places.tooFew(value.manifest);
}

interface WrittenStripe {
  readonly plan: StripePlan;
  /** Keyed by fragment number; all have settled. */
  readonly appends: ReadonlyMap<number, Promise<FragmentCopy>>;
}

async function writeMissing(
  { places: { slab, isSlabShared }, step }: BlobRepairDeps,
  value: LocatedValue,
  stripe: number,
): Promise<WrittenStripe> {
  const { manifest } = value;
  const length = stripeLength(manifest, stripe);
  const bytes = slotBytes((value.stored ?? value).manifest, length);
  const write = async (offset: number, meter: WorkMeter): Promise<WrittenStripe> => {
    const plan = planStripe(value, stripe);
    const targets = chooseTargets(plan, value.targets(), value.zones);
    const wanted = [...targets.keys()];
    if (wanted.length > 0) await value.rebuild(stripe, wanted, offset, meter);
    const stride = strideOf(fragmentLength(manifest, length));
    const appends = new Map<number, Promise<FragmentCopy>>();
    for (const [number, place] of targets) {
      const name = { blob: manifest.blob, stripe, number };
      appends.set(number, value.append(name, place, offset + number * stride, stride));
    }
    await Promise.allSettled(appends.values());
    return { plan, appends };
  };
  // A resting stripe must not hold memory that other shards need.
  if (isSlabShared === true) return step((meter) => slab.withSlot(bytes, (at) => write(at, meter)));
  // The wait for memory can be long, and the load may change meanwhile.
  return slab.withSlot(bytes, (offset) => step((meter) => write(offset, meter)));
}

function notReadBack({ blob, stripe, number }: FragmentName, defect: string): ThemisError {
  const message =
    `Fragment ${number} of stripe ${stripe} of blob ${blob} does not read back: ${defect}; ` +
    'its other copies were kept.';
  return new ThemisError('THEMIS_DEVICE_FAILED', message);
}
