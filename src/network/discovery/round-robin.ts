/** Round robin. For peers of equal capacity and calls of equal cost. */
import type { Strategy } from './strategy.js';

/** Takes the peer whose last call is the oldest, so a choice that is passed over costs no turn. */
export function roundRobin(): Strategy {
  return (peers) => peers.reduce((next, peer) => (peer.lastCall < next.lastCall ? peer : next));
}
