/**
 * Decides which copies of a stripe's fragments stay, which are surplus and which fragments must be
 * rebuilt. A fragment counts toward redundancy only if it is sound and no other counted fragment
 * shares its place: the two would be lost together.
 *
 * A whole stripe moves fragments to zones that have at least two fewer. Each move lowers the sum of
 * the squares of its fragments per zone, so moves end, and they end at the most even spread.
 *
 * A stripe with that spread moves a fragment to a much emptier place, if the spread stays as even.
 */

import { assert, must } from '../../runtime/base/index.ts';
import type { FragmentCopy, LocatedValue, PlaceZones } from './fragment-hosts.ts';
import { crowdOf, leastCrowded, oneZone } from './fragment-placement.ts';
import { fragmentStride, stripeCount } from './stripe-layout.ts';

export interface FragmentPlan {
  readonly number: number;
  /** The copy that stays; null if the fragment must be rebuilt. */
  readonly kept: FragmentCopy | null;
  /** Deleted after the kept or the rebuilt copy is verified. */
  readonly surplus: readonly FragmentCopy[];
  /** The new place of a sound fragment that leaves a crowded zone or a full place. */
  readonly movesTo?: number;
}

export interface StripePlan {
  readonly stripe: number;
  /** Fragments that the stripe can still lose; negative if it is lost. */
  readonly spare: number;
  readonly fragments: readonly FragmentPlan[];
  /** The plan only evens out the space of the places, and adds no redundancy. */
  readonly isBalancing?: true;
}

type ValueCopies = Pick<LocatedValue, 'manifest' | 'stored' | 'copies' | 'targets' | 'zones'>;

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
    const stays = ({ state }: FragmentCopy): boolean => {
      return state === 'offline' || (state === 'sound' && zones.isForeign === true);
    };
    const surplus = copies.filter((copy) => kept === null || (copy !== kept && !stays(copy)));
    return { number, kept, surplus };
  });
  fragments.sort((a, b) => a.number - b.number);
  let spare = counted.size - data;
  // Until a stripe has all its whole copies, it lacks some, and its stored code protects it too.
  if (value.stored !== undefined && spare < parity) {
    spare = Math.max(spare, Math.min(planStripe(value.stored, stripe).spare, parity - 1));
  }
  const plan = { stripe, spare, fragments };
  if (!zones.canMove || fragments.some(needsWork)) return plan;
  const targets = value.targets();
  const spread = withMoves(fragments, targets, zones, blob + stripe);
  if (spread.some(needsWork)) return { ...plan, fragments: spread };
  const move = balancingMove(fragments, targets, zones, fragmentStride(value.manifest, stripe));
  if (move === null) return plan;
  return { ...plan, fragments: fragments.with(move.number, move), isBalancing: true };
}

function needsWork({ kept, surplus }: FragmentPlan): boolean {
  return kept === null || surplus.length > 0;
}

/** `turn` rotates the source, so that the nodes of a crowded zone give equally often. */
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
    const movesTo = bestTarget(better, held, zones);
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

/** Prefers the fullest source and the emptiest target; `targets` begins with the emptiest. */
function balancingMove(
  whole: readonly FragmentPlan[],
  targets: readonly number[],
  zones: PlaceZones,
  bytes: number,
): FragmentPlan | null {
  const { zoneOf } = zones;
  const places = whole.map(({ kept }) => must(kept, 'the stripe is whole').place);
  const free = targets.filter((place) => !places.includes(place));
  const crowd = crowdOf(places, zoneOf);
  for (const from of targets.toReversed()) {
    const number = places.indexOf(from);
    const kept = whole[number]?.kept;
    if (!kept) continue;
    const movesTo = free.find((to) => {
      const keepsSpread = zoneOf(to) === zoneOf(from) || crowd(to) < crowd(from);
      return keepsSpread && zones.evens?.(from, to, bytes) === true;
    });
    if (movesTo !== undefined) return { number, kept: null, surplus: [kept], movesTo };
  }
  return null;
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
    assert(!taken.has(place), 'a rebuilt fragment shares no place with another of its stripe');
    taken.add(place);
    chosen.set(number, place);
  }
  return chosen;
}
