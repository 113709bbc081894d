/**
 * Chooses the route for each new connection of one session. The node's listed ("own") address comes
 * first. Detours are tried once that address has failed or been silent for `relayAfterMs`. They are
 * tried at once if it has never worked and forwarded addresses exist. There are two kinds:
 *
 *   forwarded  an address given to `connect` that reaches the node, but is not listed
 *   relayed    through another node, reached by either kind of address
 *
 * A working detour stays first until the own address answers a probe. No call waits for a probe.
 *
 * A route may connect and then lose long messages, as with a wrong MTU; a probe cannot detect that.
 * After two of its connections in a row have timed out, the route comes last for `avoidedRouteMs`.
 */
import { assert, fellSilent } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { FramePort, Timing } from '../../../runtime/io/index.ts';
import { CheckedPort, type NodeRoute } from './checked-port.ts';

export interface NamedRoute extends NodeRoute {
  readonly kind: 'own' | 'forwarded' | 'relayed';
  /** The address or relay that the route uses. With `kind`, it identifies the route. */
  readonly through: string;
}

export interface NodeDialerDeps extends Timing {
  readonly own: NamedRoute;
  /** Extra time for a probe over a slow link. */
  readonly slackMs?: (() => number) | undefined;
  /** Routes through forwarded addresses. */
  readonly entrances: () => readonly NamedRoute[];
  /** Routes relayed by listed nodes. */
  readonly relays: () => readonly NamedRoute[];
}

/** The latest connection that timed out. */
interface Silence {
  readonly route: NamedRoute;
  readonly atMs: number;
  readonly isRepeated: boolean;
}

/**
 * Invariants:
 * - Every attempt includes the own address, so a node is never unreachable by choice of routes.
 * - At most one probe is open, and none starts during an attempt.
 */
export class NodeDialer {
  readonly #deps: NodeDialerDeps;
  /** The route of the newest connection; null if that failed. */
  #used: NamedRoute | null = null;
  #attempt: CheckedPort<NamedRoute> | null = null;
  #hasOwnWorked = false;
  /** Since when the own address has failed without interruption; null while it works. */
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

  /** A node being dialled must not relay: two attempts could wait for each other forever. */
  get isDialling(): boolean {
    return this.#attempt?.isSettled === false;
  }

  get isRelayed(): boolean {
    return this.#used?.kind === 'relayed';
  }

  /** The route that comes last because its connections time out; null if there is none. */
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
      // All routes failed, so the earlier timeout was the node's fault and not the route's.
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

  /** Call it when a connection has failed. */
  lost(error: unknown): void {
    const route = this.#used;
    // The dialer of the relaying node tracks the timeouts of a relay.
    if (route === null || route.kind === 'relayed' || !fellSilent(error)) return;
    const [last, atMs] = [this.#silence, this.#deps.clock.monotonicMs()];
    const isRecent = last !== null && atMs - last.atMs < 2 * limits.avoidedRouteMs;
    this.#silence = { route, atMs, isRepeated: isRecent && isSame(last.route, route) };
  }

  /**
   * Probes the own address when due. Returns true if the session is relayed although that address
   * works again. Call it periodically while connected: a probe may last one period plus `slackMs`.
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
    assert(this.#probe === null, 'at most one probe is open');
    this.#probedMs = nowMs;
    this.#probe = new CheckedPort({ timers, routes: [own], settled });
    return false;
  }

  endProbe(): void {
    this.#probe?.end();
    this.#probe = null;
  }

  /** The detour that was used last comes first; the others rotate between attempts. */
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
