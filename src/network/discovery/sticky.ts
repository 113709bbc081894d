/** Uses one peer as long as it accepts calls: its caches stay warm, and reads stay in order. */
import type { PeerView } from './peer-view.js';
import type { Strategy } from './strategy.js';

/** `among` chooses a new peer when the current peer is unavailable. */
export function sticky(among: Strategy): Strategy {
  let kept: PeerView | null = null;
  return (peers) => {
    if (kept === null || !peers.includes(kept)) kept = among(peers);
    return kept;
  };
}
