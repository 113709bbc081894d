/**
 * Decides which copies of a stripe's fragments stay, which are surplus and which fragments must be
 * rebuilt. A fragment counts toward redundancy only if it is sound and no other counted fragment
 * shares its place: the two would be lost together.
 */
import type { FragmentCopy, LocatedValue } from './fragment-places.js';
import { stripeCount } from './stripe-layout.js';

export interface FragmentPlan {
  readonly number: number;
  /** The copy that stays; null if the fragment must be rebuilt. */
  readonly kept: FragmentCopy | null;
  /** Deleted after the kept or the rebuilt copy is verified. */
  readonly surplus: readonly FragmentCopy[];
}

export interface StripePlan {
  readonly stripe: number;
  /** Fragments that the stripe can still lose; negative if it is lost. */
  readonly spare: number;
  readonly fragments: readonly FragmentPlan[];
}

type ValueCopies = Pick<LocatedValue, 'manifest' | 'copies'>;

/** Plans of the stripes that need work, least redundancy first. */
export function planValue(value: ValueCopies): StripePlan[] {
  const plans: StripePlan[] = [];
  for (let stripe = 0; stripe < stripeCount(value.manifest); stripe++) {
    const plan = planStripe(value, stripe);
    if (plan.fragments.some(({ kept, surplus }) => kept === null || surplus.length > 0)) {
      plans.push(plan);
    }
  }
  return plans.sort((a, b) => a.spare - b.spare);
}

export function planStripe(value: ValueCopies, stripe: number): StripePlan {
  const { blob, data, parity } = value.manifest;
  const all = Array.from({ length: data + parity }, (_, number) => {
    return { number, copies: value.copies({ blob, stripe, number }) };
  });
  // Fragments with one copy choose first: they have no alternative.
  all.sort((a, b) => a.copies.length - b.copies.length);
  const counted = new Set<number>();
  const fragments = all.map(({ number, copies }): FragmentPlan => {
    const usable = (state: FragmentCopy['state']) =>
      copies.find((copy) => copy.state === state && !counted.has(copy.place));
    const kept = usable('sound') ?? null;
    const counting = kept ?? usable('leaving');
    if (counting !== undefined) counted.add(counting.place);
    // An offline copy costs nothing, and helps if its device returns; only a rebuild replaces it.
    const surplus = copies.filter(
      (copy) => kept === null || (copy !== kept && copy.state !== 'offline'),
    );
    return { number, kept, surplus };
  });
  fragments.sort((a, b) => a.number - b.number);
  return { stripe, spare: counted.size - data, fragments };
}

/**
 * The place for each fragment to rebuild, by its number: where it was, or else the first target
 * that keeps nothing of the stripe. Fragments for which no target is left are absent.
 */
export function chooseTargets(plan: StripePlan, targets: readonly number[]): Map<number, number> {
  const taken = new Set(plan.fragments.map(({ kept }) => kept?.place));
  const chosen = new Map<number, number>();
  for (const { number, kept, surplus } of plan.fragments) {
    if (kept !== null) continue;
    const free = targets.filter((place) => !taken.has(place));
    const place = free.find((one) => surplus.some((copy) => copy.place === one)) ?? free[0];
    if (place === undefined) continue;
    taken.add(place);
    chosen.set(number, place);
  }
  return chosen;
}
