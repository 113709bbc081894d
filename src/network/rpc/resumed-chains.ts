/**
 * The chains that clients presented in full handshakes. A resumed session has the client's own
 * certificate only, and its CAs must be checked like those of a new connection.
 */
import type { X509Certificate } from 'node:crypto';
import { limits } from '../../runtime/config/index.ts';
import type { Chain } from '../security/index.ts';

export class ResumedChains {
  readonly #chains = new Map<string, Chain>();
  readonly #listeners = new Set<() => void>();

  /** `isAuthorized`: whether TLS accepted the chain. A session ticket preserves that result. */
  add(chain: Chain, isAuthorized: boolean): void {
    const key = keyOf(chain[0], isAuthorized);
    if (this.#chains.size >= limits.resumedPeersMax && !this.#chains.has(key)) {
      this.#chains.clear();
      for (const listener of this.#listeners) listener();
    }
    this.#chains.set(key, chain);
  }

  of(own: X509Certificate, isAuthorized: boolean): Chain | null {
    return this.#chains.get(keyOf(own, isAuthorized)) ?? null;
  }

  /**
   * Calls back when all chains are dropped, which must invalidate all session tickets. Returns a
   * function that unsubscribes.
   */
  onCleared(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

/** A chain that TLS refused must not stand in for one that it accepted. */
function keyOf({ fingerprint256 }: X509Certificate, isAuthorized: boolean): string {
  return `${isAuthorized} ${fingerprint256}`;
}
