/** Sums up where a survey finds the fragments of a shard's values on the nodes of a cluster. */
import { criticalZones } from '../../runtime/base/index.ts';
import type { LocatedValue } from './fragment-hosts.ts';
import { fragmentStride, stripeCount } from './stripe-layout.ts';

export class PlacementTally {
  /** By zone: the values of which it holds more fragments than a stripe can lose. */
  readonly valuesByCriticalZone = new Map<string, number>();
  readonly bytesByPlace = new Map<number, number>();

  add(value: Pick<LocatedValue, 'manifest' | 'copies' | 'zones'>): void {
    const { manifest, zones } = value;
    if (zones === undefined) return;
    const { blob, data, parity } = manifest;
    const critical = new Set<string>();
    for (let stripe = 0; stripe < stripeCount(manifest); stripe++) {
      const bytes = fragmentStride(manifest, stripe);
      const parts: string[][] = [];
      for (let number = 0; number < data + parity; number++) {
        const copies = value.copies({ blob, stripe, number });
        for (const { place } of copies) increase(this.bytesByPlace, place, bytes);
        parts.push(
          copies.map(({ place }) => zones.zoneOf(place)).filter((one) => one !== undefined),
        );
      }
      for (const zone of criticalZones(parts, parity)) critical.add(zone);
    }
    for (const zone of critical) increase(this.valuesByCriticalZone, zone, 1);
  }
}

function increase<Key>(sums: Map<Key, number>, key: Key, amount: number): void {
  sums.set(key, (sums.get(key) ?? 0) + amount);
}
