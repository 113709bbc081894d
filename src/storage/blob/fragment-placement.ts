/** Assigns the fragments of a stripe to devices. The manifest does not record the placement. */
import type { DurableCode } from './redundancy.ts';

/** Device number for a fragment that is not written. */
export const nowhere = -1;

/** The zone of a device or node; those of one zone may fail together. */
export type ZoneOf = (place: number) => string | undefined;

/** For the devices of one machine. */
export const oneZone: ZoneOf = () => undefined;

/**
 * The device of each fragment, all distinct, or null if fewer than data + spare are usable. With
 * fewer devices than fragments, parity is omitted first: such a stripe is read without decoding,
 * and repaired when a device returns.
 *
 * Zones take one fragment each in turn, so that none has more than it must. The first zone and the
 * first device of each rotate with every stripe and blob, so that data and parity spread evenly.
 */
export function placeFragments(
  code: DurableCode,
  usable: readonly number[],
  blob: number,
  stripe: number,
  zoneOf: ZoneOf = oneZone,
): Int32Array | null {
  const width = code.data + code.parity;
  const count = Math.min(width, usable.length);
  if (count < code.data + code.spare) return null;
  const devices = new Int32Array(width).fill(nowhere);
  const zones = [...Map.groupBy(usable, zoneOf).values()];
  const turn = blob + stripe;
  const start = Math.floor(turn / zones.length);
  for (let step = 0, number = 0; number < count; step++) {
    const zone = zones[(turn + step) % zones.length] as number[];
    const round = Math.floor(step / zones.length);
    if (round < zone.length) devices[number++] = zone[(start + round) % zone.length] as number;
  }
  return devices;
}

/** Returns a function that counts how many of `held` share a given place's zone. */
export function crowdOf(held: Iterable<number>, zoneOf: ZoneOf): (place: number) => number {
  const zones = Map.groupBy(held, zoneOf);
  return (place) => zones.get(zoneOf(place))?.length ?? 0;
}

/** The first of the candidates whose zone has the fewest places of `held`. */
export function leastCrowded(
  candidates: readonly number[],
  held: Iterable<number>,
  zoneOf: ZoneOf,
): number | undefined {
  if (candidates.length < 2) return candidates[0];
  const crowd = crowdOf(held, zoneOf);
  return candidates.reduce((best, place) => (crowd(place) < crowd(best) ? place : best));
}
