/**
 * Decides which copies of a stripe's fragments stay, which are surplus and which fragments must be
 * rebuilt. A fragment counts toward redundancy only if it is sound and no other counted fragment
 * shares its place: the two would be lost together.
 *
 * A whole stripe moves fragments to zones that have at least two fewer. Each move lowers the sum of
 * the squares of its fragments per zone, so moves end, and they end at the most even spread.
 */

import type { FragmentCopy, LocatedValue, PlaceZones } from './fragment-hosts.js';
import { crowdOf, leastCrowded, oneZone } from './fragment-placement.js';
import { stripeCount } from './stripe-layout.js';

export interface FragmentPlan {
  readonly number: number;
  /** The copy that stays; null if the fragment must be rebuilt. */
  readonly kept: FragmentCopy | null;
  /** Deleted after the kept or the rebuilt copy is verified. */
  readonly surplus: readonly FragmentCopy[];
  /** The new place of a sound fragment that leaves a crowded zone. */
  readonly movesTo?: number;
}

export interface StripePlan {
  readonly stripe: number;
  /** Fragments that the stripe can still lose; negative if it is lost. */
  readonly spare: number;
  readonly fragments: readonly FragmentPlan[];
}

type ValueCopies = Pick<LocatedValue, 'manifest' | 'copies' | 'targets' | 'zones'>;

const noZones: PlaceZones = { zoneOf: oneZone, refusing: new Set(), canMove: false };

/** Plans of the stripes that need work, least redundancy first. */
export function planValue(value: ValueCopies): StripePlan[] {
  const plans: StripePlan[] = [];
  for (let stripe = 0; stripe < stripeCount(value.manifest); stripe++) {
    const plan = planStripe(value, stripe);
    if (plan.fragments.some(needsWork)) plans.push(plan);
  }
  return plans.sort((a, b) => a.spare - b.spare);
}

export function planStripe(value: ValueCopies, stripe: number): StripePlan {
  const { blob, data, parity } = value.manifest;
  const { zones = noZones } = value;
  const all = Array.from({ length: data + parity }, (_, number) => {
    return { number, copies: value.copies({ blob, stripe, number }) };
  });
  // Fragments with one copy choose first: they have no alternative.
  all.sort((a, b) => a.copies.length - b.copies.length);
  const counted = new Set<number>();
  const fragments = all.map(({ number, copies }): FragmentPlan => {
    const usable = (state: FragmentCopy['state']) => {
      const able = copies.filter((copy) => copy.state === state && !counted.has(copy.place));
      const places = able.map(({ place }) => place);
      const best = leastCrowded(places, counted, zones.zoneOf);
      return able.find(({ place }) => place === best);
    };
    const kept = usable('sound') ?? null;
    const counting = kept ?? usable('leaving');
    if (counting !== undefined) counted.add(counting.place);
    // An offline copy stays, since its device may return. Without a kept copy, all are surplus.
    const surplus = copies.filter(
      (copy) => kept === null || (copy !== kept && copy.state !== 'offline'),
    );
    return { number, kept, surplus };
  });
  fragments.sort((a, b) => a.number - b.number);
  const plan = { stripe, spare: counted.size - data, fragments };
  if (!zones.canMove || fragments.some(needsWork)) return plan;
  return { ...plan, fragments: withMoves(fragments, value.targets(), zones, blob + stripe) };
}

function needsWork({ kept, surplus }: FragmentPlan): boolean {
  return kept === null || surplus.length > 0;
}

/** `turn` rotates the tie-break, so that moves spread evenly over the nodes of a zone. */
function withMoves(
  whole: readonly FragmentPlan[],
  targets: readonly number[],
  zones: PlaceZones,
  turn: number,
): FragmentPlan[] {
  const fragments = [...whole];
  const held = new Set(whole.flatMap(({ kept }) => kept?.place ?? []));
  let free = targets.filter((place) => !held.has(place));
  for (;;) {
    const crowd = crowdOf(held, zones.zoneOf);
    const most = Math.max(...[...held].map(crowd));
    const better = free.filter((place) => crowd(place) < most - 1);
    const movesTo = bestTarget(rotated(better, turn), held, zones);
    if (movesTo === undefined) return fragments;
    const crowded = fragments.filter(({ kept }) => kept !== null && crowd(kept.place) === most);
    const [moving] = rotated(crowded, turn);
    if (!moving?.kept) return fragments;
    const { number, kept } = moving;
    fragments[number] = { number, kept: null, surplus: [kept], movesTo };
    held.delete(kept.place);
    held.add(movesTo);
    free = free.filter((place) => place !== movesTo);
  }
}

function rotated<T>(items: readonly T[], turn: number): T[] {
  // Blob numbers in a cluster are mostly multiples of 16; a prime modulus spreads them.
  const start = (turn % 65_521) % items.length;
  return [...items.slice(start), ...items.slice(0, start)];
}

function bestTarget(
  free: readonly number[],
  held: Iterable<number>,
  { zoneOf, refusing }: PlaceZones,
): number | undefined {
  const willing = free.filter((place) => !refusing.has(place));
  return leastCrowded(willing.length > 0 ? willing : free, held, zoneOf);
}

/**
 * The target for each fragment to rebuild, by fragment number: its old place, or else the first
 * target in the emptiest zone that holds nothing of the stripe. Omits fragments without a target.
 */
export function chooseTargets(
  plan: StripePlan,
  targets: readonly number[],
  zones: PlaceZones = noZones,
): Map<number, number> {
  const taken = new Set(plan.fragments.flatMap(({ kept }) => kept?.place ?? []));
  const chosen = new Map<number, number>();
  for (const { number, kept, surplus, movesTo } of plan.fragments) {
    if (kept !== null) continue;
    const free = targets.filter((place) => !taken.has(place));
    const former = free.find((one) => surplus.some((copy) => copy.place === one));
    const place = movesTo ?? former ?? bestTarget(free, taken, zones);
    if (place === undefined) continue;
    taken.add(place);
    chosen.set(number, place);
  }
  return chosen;
}
