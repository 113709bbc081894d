/**
 * Prefers a peer in the client's zone while one accepts calls: traffic between zones costs more.
 */
import type { Strategy } from './strategy.js';

/** `among` chooses within the zone, and among all when the zone has no peer left. */
export function zoneAware(zone: string, among: Strategy): Strategy {
  return (peers) => {
    const near = peers.filter((peer) => peer.zone === zone);
    return among(near.length > 0 ? near : peers);
  };
}
