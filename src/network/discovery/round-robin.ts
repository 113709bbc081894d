/** Round robin. For peers of equal capacity and calls of equal cost. */
import type { Strategy } from './strategy.js';

/** Chooses the least recently called peer, so a peer that was chosen but not called stays next. */
export function roundRobin(): Strategy {
  return (peers) => peers.reduce((next, peer) => (peer.lastCall < next.lastCall ? peer : next));
}
