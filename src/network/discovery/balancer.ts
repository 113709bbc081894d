/** Chooses among the current endpoints, by one strategy. */

import type { BalancerName } from '../../runtime/config/index.ts';
import type { Clock, RandomStream } from '../../runtime/io/index.ts';
import type { CallOutcome, PeerChoice } from '../resilience/index.ts';
import type { Endpoint } from './endpoint.ts';
import { PeerView } from './peer-view.ts';
import { type Strategy, strategies, zoneAware } from './strategies.ts';

export interface BalancerOptions {
  readonly name: BalancerName;
  /** Peers in this zone are preferred; null for clients without a zone. */
  readonly zone: string | null;
  readonly clock: Clock;
  readonly random: RandomStream;
}

export class Balancer implements PeerChoice {
  readonly #clock: Clock;
  readonly #strategy: Strategy;
  #peers: readonly PeerView[] = [];
  #byAddress: ReadonlyMap<string, PeerView> = new Map();
  #calls = 0;

  constructor({ name, zone, clock, random }: BalancerOptions) {
    this.#clock = clock;
    const strategy = strategies[name](random);
    this.#strategy = zone === null ? strategy : zoneAware(zone, strategy);
  }

  /** Replaces the endpoints. Peers that are still listed keep their statistics. */
  update(endpoints: readonly Endpoint[]): void {
    this.#peers = endpoints.map((endpoint) => {
      const known = this.#byAddress.get(endpoint.address);
      return known?.zone === endpoint.zone ? known : new PeerView(endpoint, this.#clock);
    });
    this.#byAddress = new Map(this.#peers.map((peer) => [peer.address, peer]));
  }

  choose(avoided: ReadonlySet<string>): string | null {
    const isFree = ({ address }: PeerView): boolean => !avoided.has(address);
    const peers = avoided.size === 0 ? this.#peers : this.#peers.filter(isFree);
    return peers.length === 0 ? null : this.#strategy(peers).address;
  }

  began(peer: string): void {
    const view = this.#byAddress.get(peer);
    if (view === undefined) return;
    view.inFlight++;
    view.lastCall = ++this.#calls;
  }

  ended(peer: string, tookMs: number, outcome: CallOutcome): void {
    const view = this.#byAddress.get(peer);
    if (view === undefined) return;
    // A peer that was removed and added again has not counted the start of this call.
    view.inFlight = Math.max(0, view.inFlight - 1);
    view.observe(tookMs, outcome);
  }
}
