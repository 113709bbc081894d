/**
 * Chooses the routes of a client or a node to one node. Its own address comes first. The others
 * are used when that has failed or been silent for `relayAfterMs`, or has never worked and there
 * are forwarded ones:
 *
 *   forwarded  an address given to `connect` that the cluster does not list, and that leads there
 *   relayed    through another node, reached by either kind of address
 *
 * A detour that works comes first until the own address answers a probe, which no call waits for.
 *
 * A route may connect and then lose long messages, as with a wrong MTU, which no probe shows. When
 * two of its connections in a row have fallen silent, it comes last for `avoidedRouteMs`.
 */
import { fellSilent } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { FramePort, Timing } from '../../runtime/io/index.js';
import { CheckedPort, type NodeRoute } from './checked-port.js';

export interface NamedRoute extends NodeRoute {
  readonly kind: 'own' | 'forwarded' | 'relayed';
  /** The address, or the node, that it goes through. */
  readonly through: string;
}

export interface NodeDialerDeps extends Timing {
  readonly own: NamedRoute;
  /** Further time for a probe over a slow link. */
  readonly slackMs?: (() => number) | undefined;
  /** Routes through forwarded addresses. */
  readonly entrances: () => readonly NamedRoute[];
  /** Routes through the other nodes that answer. */
  readonly relays: () => readonly NamedRoute[];
}

/** The last connection that fell silent. */
interface Silence {
  readonly route: NamedRoute;
  readonly atMs: number;
  readonly isRepeated: boolean;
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
  #silence: Silence | null = null;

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

  /** The route that comes last, because its connections fall silent. */
  get avoided(): NamedRoute | null {
    if (this.#silence?.isRepeated !== true) return null;
    const { route, atMs } = this.#silence;
    return this.#deps.clock.monotonicMs() - atMs < limits.avoidedRouteMs ? route : null;
  }

  connect(): FramePort {
    const { clock, timers, own, entrances, relays } = this.#deps;
    const nowMs = clock.monotonicMs();
    const forwarded = entrances();
    const isCutOff = nowMs - (this.#failingSinceMs ?? nowMs) >= limits.relayAfterMs;
    // A node that restarts refuses connections for a moment; that is no reason for a detour.
    const isAwaited = !isCutOff && (this.#hasOwnWorked || forwarded.length === 0);
    const detours = this.#detours([...forwarded, ...relays()]);
    const isOwnFirst = this.#failingSinceMs === null || !isSame(detours[0], this.#used);
    const { avoided } = this;
    const routes = detours
      .toSpliced(isOwnFirst ? 0 : 1, 0, own)
      .sort((a, b) => Number(isSame(a, avoided)) - Number(isSame(b, avoided)));
    const isFirstFinal = isAwaited && avoided === null;
    const settled = (route: NamedRoute | null): void => {
      this.#used = route;
      // The node itself is silent or down, so the route is not to blame.
      if (route === null) this.#silence = null;
      if (route === own) this.#ownWorked();
      else this.#failingSinceMs ??= nowMs;
    };
    this.#attempt = new CheckedPort({ timers, routes, isFirstFinal, settled });
    return this.#attempt;
  }

  /** Connects without a relay. The outcome does not affect the routes that `connect` chooses. */
  connectDirect(): FramePort {
    const { timers, own, entrances } = this.#deps;
    const forwarded = entrances().filter(({ kind }) => kind === 'forwarded');
    return new CheckedPort({ timers, routes: [own, ...forwarded] });
  }

  /** To be called when a connection has ended by a failure. */
  lost(error: unknown): void {
    const route = this.#used;
    // A relay is judged by the dialer of its own node.
    if (route === null || route.kind === 'relayed' || !fellSilent(error)) return;
    const [last, atMs] = [this.#silence, this.#deps.clock.monotonicMs()];
    const isRecent = last !== null && atMs - last.atMs < 2 * limits.avoidedRouteMs;
    this.#silence = { route, atMs, isRepeated: isRecent && isSame(last.route, route) };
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
    if (this.isDialling || this.avoided === own) return false;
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
    const others = all.filter((route) => !isSame(route, this.#used));
    const from = others.length > limits.detoursMax ? this.#attempts++ % others.length : 0;
    const rotated = [...others.slice(from), ...others.slice(0, from)];
    const used = all.filter((route) => isSame(route, this.#used));
    return [...used, ...rotated.slice(0, limits.detoursMax)];
  }

  #ownWorked(): void {
    this.#hasOwnWorked = true;
    this.#failingSinceMs = null;
    this.#nextProbeMs = 0;
  }
}

function isSame(route: NamedRoute | undefined, other: NamedRoute | null): boolean {
  return other !== null && route?.kind === other.kind && route.through === other.through;
}
