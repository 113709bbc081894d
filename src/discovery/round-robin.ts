/** Round robin. For peers of equal capacity and calls of equal cost. */
import type { PeerView } from './peer-view.js';
import type { Strategy } from './strategy.js';

export function roundRobin(): Strategy {
  let next = 0;
  return (peers) => peers[next++ % peers.length] as PeerView;
}
