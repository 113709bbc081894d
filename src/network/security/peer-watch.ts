/** The peers of open connections, checked again when the rules change or a certificate expires. */
import { messageOf, ThemisError } from '../../runtime/base/index.ts';
import type { Chain } from './authorities.ts';
import { identityText, urisOf } from './identity.ts';
import type { VerifiedPeer } from './peer-check.ts';

/** Called once, with the reason why a connection must end. */
export type PeerLost = (why: ThemisError) => void;

/** Connections that presented the same certificates share one check. */
interface WatchedPeer {
  readonly presented: Chain;
  readonly listeners: Set<PeerLost>;
  verified: VerifiedPeer;
}

export class PeerWatch {
  readonly #check: (presented: Chain) => VerifiedPeer;
  readonly #peers = new Map<string, WatchedPeer>();

  constructor(check: (presented: Chain) => VerifiedPeer) {
    this.#check = check;
  }

  /** Returns a function that ends the watch. */
  add(presented: Chain, verified: VerifiedPeer, lost: PeerLost): () => void {
    const key = presented.map(({ fingerprint256 }) => fingerprint256).join();
    const peer = this.#peers.getOrInsertComputed(key, () => ({
      presented,
      verified,
      listeners: new Set(),
    }));
    peer.listeners.add(lost);
    return () => {
      peer.listeners.delete(lost);
      if (peer.listeners.size === 0 && this.#peers.get(key) === peer) this.#peers.delete(key);
    };
  }

  chains(): Chain[] {
    return [...this.#peers.values()].map(({ verified }) => verified.chain);
  }

  checkAll(): void {
    this.checkExpired(Number.POSITIVE_INFINITY);
  }

  /** A peer stays if its CA was renewed with the same key. */
  checkExpired(nowMs: number): void {
    for (const [key, peer] of this.#peers) {
      const why = peer.verified.expiresMs <= nowMs ? this.#whyLost(peer) : null;
      if (why === null) continue;
      this.#peers.delete(key);
      for (const lost of peer.listeners) lost(why);
    }
  }

  #whyLost(peer: WatchedPeer): ThemisError | null {
    const before = peer.verified.identity;
    try {
      peer.verified = this.#check(peer.presented);
    } catch (error) {
      return new ThemisError('THEMIS_UNAUTHENTICATED', messageOf(error), error);
    }
    // A session keeps the rights that it had, so it must end when they change.
    if (urisOf(peer.verified.identity).join() === urisOf(before).join()) return null;
    const message = `The identity or the roles of ${identityText(before)} changed; connect again.`;
    return new ThemisError('THEMIS_UNAUTHENTICATED', message);
  }
}
