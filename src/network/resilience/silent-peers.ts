/** Peers that have open calls and answer none of them. */
import { must } from '../../runtime/base/index.js';

interface Awaited {
  calls: number;
  /** Time of the peer's last answer, or of its oldest open call if that is later. */
  heardMs: number;
}

export class SilentPeers {
  readonly #awaited = new Map<string, Awaited>();

  began(peer: string, nowMs: number): void {
    const awaited = this.#awaited.get(peer);
    if (awaited === undefined) this.#awaited.set(peer, { calls: 1, heardMs: nowMs });
    else awaited.calls++;
  }

  ended(peer: string, nowMs: number, hasAnswered: boolean): void {
    const awaited = must(this.#awaited.get(peer), 'a call that ends has begun');
    if (hasAnswered) awaited.heardMs = nowMs;
    if (--awaited.calls === 0) this.#awaited.delete(peer);
  }

  /** Returns the peers that have been silent since `atMs` or longer. */
  since(atMs: number): Set<string> {
    const silent = new Set<string>();
    for (const [peer, { heardMs }] of this.#awaited) if (heardMs <= atMs) silent.add(peer);
    return silent;
  }
}
