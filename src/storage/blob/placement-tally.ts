/** Sums up where a survey finds the fragments of a shard's values on the nodes of a cluster. */
import { criticalZones } from '../../runtime/base/index.js';
import type { LocatedValue } from './fragment-hosts.js';
import { stripeCount } from './stripe-layout.js';

export class PlacementTally {
  /** By zone: the values of which it holds more fragments than a stripe can lose. */
  readonly valuesByCriticalZone = new Map<string, number>();

  add(value: Pick<LocatedValue, 'manifest' | 'copies' | 'zones'>): void {
    const { manifest, zones } = value;
    if (zones === undefined) return;
    const { blob, data, parity } = manifest;
    const critical = new Set<string>();
    for (let stripe = 0; stripe < stripeCount(manifest); stripe++) {
      const fragments = Array.from({ length: data + parity }, (_, number) => {
        return value.copies({ blob, stripe, number }).map(({ place }) => place);
      });
      const parts = fragments.map((places) => places.flatMap((one) => zones.zoneOf(one) ?? []));
      for (const zone of criticalZones(parts, parity)) critical.add(zone);
    }
    for (const zone of critical) increase(this.valuesByCriticalZone, zone, 1);
  }
}

function increase<Key>(sums: Map<Key, number>, key: Key, amount: number): void {
  sums.set(key, (sums.get(key) ?? 0) + amount);
}
