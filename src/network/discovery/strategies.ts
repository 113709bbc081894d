/** The strategies of load balancing. */
import type { BalancerName } from '../../runtime/config/index.ts';
import type { RandomStream } from '../../runtime/io/index.ts';
import type { PeerView } from './peer-view.ts';

/** `peers` is never empty. */
export type Strategy = (peers: readonly PeerView[]) => PeerView;

export const strategies: Readonly<Record<BalancerName, (random: RandomStream) => Strategy>> = {
  'power-of-two': powerOfTwo,
  'round-robin': () => roundRobin,
  'least-loaded': () => leastLoaded,
  sticky: (random) => sticky(powerOfTwo(random)),
};

/** Chooses the peer with the lowest cost; on a tie, the first. */
function cheapest(costOf: (peer: PeerView) => number): Strategy {
  return (peers) => peers.reduce((best, peer) => (costOf(peer) < costOf(best) ? peer : best));
}

/**
 * For peers of equal capacity and calls of equal cost. Chooses the least recently called peer, so a
 * peer that was chosen but not called stays next.
 */
const roundRobin = cheapest(({ lastCall }) => lastCall);

const weights = { queue: 0.4, slowest: 0.3 };
/** The queue length and the latency that count as full load. */
const full = { queue: 200, slowestMs: 200 };

/** Chooses the peer with the lowest weighted score of queue length and latency. */
const leastLoaded = cheapest(({ inFlight, slowestMs }) => {
  const queue = Math.min(1, inFlight / full.queue);
  const slowest = Math.min(1, slowestMs / full.slowestMs);
  return weights.queue * queue + weights.slowest * slowest;
});

/** Added to latencies, so that calls in flight count for peers that were never asked. */
const leastMs = 0.1;

/**
 * The better of two peers taken at random, by latency and calls in flight. Always taking the best
 * one would send all clients to the same peer at once (Mitzenmacher, 2001).
 */
function powerOfTwo(random: RandomStream): Strategy {
  const costOf = ({ latencyMs, inFlight }: PeerView) => (latencyMs + leastMs) * (inFlight + 1);
  return (peers) => {
    const at = random.below(peers.length);
    const first = peers[at] as PeerView;
    if (peers.length === 1) return first;
    const step = 1 + random.below(peers.length - 1);
    const second = peers[(at + step) % peers.length] as PeerView;
    return costOf(second) < costOf(first) ? second : first;
  };
}

/**
 * Uses one peer as long as it accepts calls: its caches stay warm, and reads stay in order. `among`
 * chooses the next one.
 */
function sticky(among: Strategy): Strategy {
  let kept: PeerView | null = null;
  return (peers) => {
    if (kept === null || !peers.includes(kept)) kept = among(peers);
    return kept;
  };
}

/**
 * Prefers a peer in the client's zone while one accepts calls: traffic between zones costs more.
 * `among` chooses within the zone, and among all when the zone has no peer left.
 */
export function zoneAware(zone: string, among: Strategy): Strategy {
  return (peers) => {
    const near = peers.filter((peer) => peer.zone === zone);
    return among(near.length > 0 ? near : peers);
  };
}
