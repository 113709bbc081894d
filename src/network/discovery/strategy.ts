/** The interface of load-balancing strategies. */
import type { PeerView } from './peer-view.js';

/** `peers` is never empty. */
export type Strategy = (peers: readonly PeerView[]) => PeerView;

/** The peer with the lowest cost; on a tie, the first. */
export function cheapest(peers: readonly PeerView[], costOf: (peer: PeerView) => number): PeerView {
  let best = peers[0] as PeerView;
  let lowest = costOf(best);
  for (const peer of peers) {
    const cost = costOf(peer);
    if (cost >= lowest) continue;
    best = peer;
    lowest = cost;
  }
  return best;
}
