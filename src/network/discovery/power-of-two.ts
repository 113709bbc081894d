/**
 * The better of two peers taken at random, by latency and calls in flight. Always taking the best
 * one would send all clients to the same peer at once (Mitzenmacher, 2001).
 */
import type { RandomStream } from '../../runtime/io/index.js';
import type { PeerView } from './peer-view.js';
import type { Strategy } from './strategy.js';

/** Added to latencies, so that calls in flight count for peers that were never asked. */
const leastMs = 0.1;

export function powerOfTwo(random: RandomStream): Strategy {
  return (peers) => {
    const at = random.below(peers.length);
    const first = peers[at] as PeerView;
    if (peers.length === 1) return first;
    const step = 1 + random.below(peers.length - 1);
    const second = peers[(at + step) % peers.length] as PeerView;
    return costOf(second) < costOf(first) ? second : first;
  };
}

function costOf({ latencyMs, inFlight }: PeerView): number {
  return (latencyMs + leastMs) * (inFlight + 1);
}
