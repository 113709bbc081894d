/**
 * Chooses the routes of a client or a node to one node. Its own address comes first. The others
 * are used when that has failed or been silent for `relayAfterMs`, or has never worked and there
 * are forwarded ones:
 *
 *   forwarded  an address given to `connect` that the cluster does not list, and that leads there
 *   relayed    through another node, reached by either kind of address
 *
 * A detour that works comes first until the own address answers a probe, which no call waits for.
 */
import { limits } from '../config/index.js';
import type { Clock, FramePort, Timers } from '../io/index.js';
import { CheckedPort, type NodeRoute } from './checked-port.js';

export interface NamedRoute extends NodeRoute {
  readonly kind: 'own' | 'forwarded' | 'relayed';
  /** The address, or the node, that it goes through. */
  readonly through: string;
}

export interface NodeDialerDeps {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly own: NamedRoute;
  /** Further time for a probe over a slow link. */
  readonly slackMs?: (() => number) | undefined;
  /** Routes through forwarded addresses. */
  readonly entrances: () => readonly NamedRoute[];
  /** Routes through the other nodes that answer. */
  readonly relays: () => readonly NamedRoute[];
}

export class NodeDialer {
  readonly #deps: NodeDialerDeps;
  /** The route of the newest connection; null if that failed. */
  #used: NamedRoute | null = null;
  #attempt: CheckedPort<NamedRoute> | null = null;
  #hasOwnWorked = false;
  /** When the first of the attempts began that failed since the node's own address worked. */
  #failingSinceMs: number | null = null;
  #probe: CheckedPort<NamedRoute> | null = null;
  #probedMs = 0;
  #nextProbeMs = 0;
  #attempts = 0;

  constructor(deps: NodeDialerDeps) {
    this.#deps = deps;
  }

  /** The newest connection reached the node without a relay, so it can relay for others. */
  get canRelay(): boolean {
    return this.#used !== null && !this.isRelayed && !this.isDialling;
  }

  /** Such a node must not be chosen as a relay: two attempts could wait for each other for good. */
  get isDialling(): boolean {
    return this.#attempt?.isSettled === false;
  }

  get isRelayed(): boolean {
    return this.#used?.kind === 'relayed';
  }

  connect(): FramePort {
    const { clock, timers, own, entrances, relays } = this.#deps;
    const nowMs = clock.monotonicMs();
    const forwarded = entrances();
    const isCutOff = nowMs - (this.#failingSinceMs ?? nowMs) >= limits.relayAfterMs;
    // A node that restarts refuses connections for a moment; that is no reason for a detour.
    const isFirstFinal = !isCutOff && (this.#hasOwnWorked || forwarded.length === 0);
    const detours = this.#detours([...forwarded, ...relays()]);
    const isOwnFirst = this.#failingSinceMs === null || !this.#isUsed(detours[0]);
    const routes = isOwnFirst
      ? [own, ...detours]
      : [...detours.slice(0, 1), own, ...detours.slice(1)];
    const settled = (route: NamedRoute | null): void => {
      this.#used = route;
      if (route === own) this.#ownWorked();
      else this.#failingSinceMs ??= nowMs;
    };
    this.#attempt = new CheckedPort({ timers, routes, isFirstFinal, settled });
    return this.#attempt;
  }

  /**
   * Whether the connection is relayed and the node's own address answers again. To be called at
   * intervals while there is a connection: a probe has the time from one call to the next, and
   * `slackMs`.
   */
  checkDetour(): boolean {
    const { clock, timers, own, slackMs } = this.#deps;
    const nowMs = clock.monotonicMs();
    const moreMs = this.#probe?.isSettled === false ? (slackMs?.() ?? 0) : 0;
    if (moreMs > 0 && nowMs < this.#probedMs + limits.clientIdleMs + moreMs) return false;
    this.endProbe();
    if (this.isDialling) return false;
    if (this.#failingSinceMs === null) return this.isRelayed;
    if (nowMs < this.#nextProbeMs) return false;
    const pauseMs = (nowMs - this.#failingSinceMs) / limits.probePauseDivisor;
    this.#nextProbeMs = nowMs + Math.min(pauseMs, limits.probePauseMsMax);
    const settled = (route: NamedRoute | null): void => {
      if (route !== null) this.#ownWorked();
    };
    this.#probedMs = nowMs;
    this.#probe = new CheckedPort({ timers, routes: [own], settled });
    return false;
  }

  endProbe(): void {
    this.#probe?.end();
    this.#probe = null;
  }

  /** The one that was used last comes first; the others rotate. */
  #detours(all: readonly NamedRoute[]): NamedRoute[] {
    const others = all.filter((route) => !this.#isUsed(route));
    const from = others.length > limits.detoursMax ? this.#attempts++ % others.length : 0;
    const rotated = [...others.slice(from), ...others.slice(0, from)];
    return [...all.filter((route) => this.#isUsed(route)), ...rotated.slice(0, limits.detoursMax)];
  }

  #isUsed(route: NamedRoute | undefined): boolean {
    const used = this.#used;
    return used !== null && route?.kind === used.kind && route.through === used.through;
  }

  #ownWorked(): void {
    this.#hasOwnWorked = true;
    this.#failingSinceMs = null;
    this.#nextProbeMs = 0;
  }
}
