/** Chooses the peer with the lowest weighted score of queue length and latency. */
import type { PeerView } from './peer-view.js';
import { cheapest, type Strategy } from './strategy.js';

const weights = { queue: 0.4, slowest: 0.3 };
/** The queue length and the latency that count as full load. */
const full = { queue: 200, slowestMs: 200 };

export function leastLoaded(): Strategy {
  return (peers) => cheapest(peers, scoreOf);
}

function scoreOf({ inFlight, slowestMs }: PeerView): number {
  const queue = Math.min(1, inFlight / full.queue);
  const slowest = Math.min(1, slowestMs / full.slowestMs);
  return weights.queue * queue + weights.slowest * slowest;
}
