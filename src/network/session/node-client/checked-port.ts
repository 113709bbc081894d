/**
 * A session's connection, by the first of several routes that leads to the right node. Nothing is
 * sent until the hello of the other end has passed the check of its route.
 *
 * Routes are tried in order: the next route begins when the previous route fails, or beside it
 * after `relayAfterMs` without an answer.
 */
import { assert, isThemisError, messageOf, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  type FramePort,
  noListener,
  RunDeadline,
  type TimerHandle,
  type Timers,
} from '../../../runtime/io/index.ts';
import { foreignCause } from '../../../store/contract/index.ts';

export interface NodeRoute {
  readonly open: () => FramePort;
  /** Gets the first frame. Throws for the wrong node, or the wrong release. */
  readonly check: (hello: Buffer) => void;
  /** Connections to try while this end's certificate is refused, as behind a load balancer. */
  readonly tries?: number;
}

export interface CheckedPortDeps<Route> {
  readonly timers: Timers;
  readonly routes: readonly Route[];
  /**
   * Stop if the first route fails before the second has begun. A refused certificate still leads
   * to the other routes.
   */
  readonly isFirstFinal?: boolean;
  /** Called with the route that is used, or with null when all have failed. */
  readonly settled?: (route: Route | null) => void;
}

/** Invariants: at most one route is used. Once settled, every other port that was tried is ended. */
export class CheckedPort<Route extends NodeRoute> implements FramePort {
  readonly #deps: CheckedPortDeps<Route>;
  readonly #tried = new Set<FramePort>();
  /** The error of each failed route, at the route's index. */
  readonly #failures: unknown[] = [];
  readonly #unsent: Uint8Array[] = [];
  #begun = 0;
  #nextRoute: TimerHandle | null = null;
  #port: FramePort | null = null;
  #isSettled = false;
  listener = noListener;

  constructor(deps: CheckedPortDeps<Route>) {
    this.#deps = deps;
    this.#tryNext();
  }

  /** False while routes are being tried. */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  send(frame: Uint8Array): boolean {
    if (this.#port !== null) return this.#port.send(frame);
    if (!this.#isSettled) this.#unsent.push(frame);
    return false;
  }

  pause(): void {
    this.#port?.pause();
  }

  resume(): void {
    this.#port?.resume();
  }

  setIdle(isIdle: boolean): void {
    this.#port?.setIdle?.(isIdle);
  }

  end(): void {
    this.#settle();
    this.#port?.end();
  }

  #tryNext(): void {
    const { routes, timers } = this.#deps;
    const at = this.#begun++;
    this.#nextRoute?.cancel();
    const isLast = this.#begun === routes.length;
    this.#nextRoute = isLast
      ? null
      : new RunDeadline(timers, limits.relayAfterMs, () => this.#tryNext());
    try {
      const route = routes[at] as Route;
      this.#try(at, route, route.open());
    } catch (error) {
      // Deferred, because the listener is set after the constructor.
      timers.defer(() => this.#failed(at, error));
    }
  }

  #try(at: number, route: Route, port: FramePort, tries = route.tries ?? 1): void {
    const frames: Buffer[] = [];
    const use = (): void => {
      if (this.#tried.delete(port)) this.#use(route, port, frames);
    };
    const fail = (error: unknown): void => {
      if (!this.#tried.delete(port)) return;
      port.end();
      const isRepeated = tries > 1 && isThemisError(error, 'THEMIS_UNAUTHENTICATED');
      if (isRepeated) this.#try(at, route, route.open(), tries - 1);
      else this.#failed(at, error);
    };
    const check = async (hello: Buffer): Promise<void> => route.check(hello);
    this.#tried.add(port);
    port.listener = {
      received: (bytes) => {
        if (!this.#tried.has(port)) return;
        const frame = Buffer.from(bytes);
        if (frames.push(frame) === 1) check(frame).then(use, fail);
      },
      drained: () => undefined,
      ended: (error) => fail(error ?? closedEarly()),
    };
  }

  #use(route: Route, port: FramePort, frames: readonly Buffer[]): void {
    assert(this.#port === null, 'one route is used');
    this.#settle();
    this.#port = port;
    port.listener = this.listener;
    this.#deps.settled?.(route);
    let hasRoom = true;
    for (const frame of this.#unsent.splice(0)) hasRoom = port.send(frame);
    for (const frame of frames) this.listener.received(frame);
    if (hasRoom) this.listener.drained();
  }

  #failed(at: number, error: unknown): void {
    if (this.#isSettled) return;
    const { routes, isFirstFinal = false, settled } = this.#deps;
    this.#failures[at] = error;
    const isFinal = isFirstFinal && !isThemisError(error, 'THEMIS_UNAUTHENTICATED');
    const isLast = this.#begun === routes.length || (isFinal && this.#begun === 1);
    if (!isLast) this.#tryNext();
    else if (Object.keys(this.#failures).length === this.#begun) {
      this.#settle();
      settled?.(null);
      this.listener.ended(unreached(this.#failures));
    }
  }

  #settle(): void {
    this.#isSettled = true;
    this.#nextRoute?.cancel();
    const others = [...this.#tried];
    this.#tried.clear();
    for (const port of others) port.end();
  }
}

function closedEarly(): ThemisError {
  return new ThemisError('THEMIS_UNAVAILABLE', 'The node closed the connection before its hello.');
}

/** Codes that say what is wrong with this end, whichever node is asked. */
const ownFaults: ReadonlySet<string> = new Set([
  'THEMIS_CERTIFICATE_INVALID',
  'THEMIS_CONFIG_INVALID',
  'THEMIS_PERMISSION_DENIED',
  'THEMIS_UNAUTHENTICATED',
]);

/**
 * Picks the most useful of the routes' errors. A refused certificate comes first. A foreign cluster
 * is the cause only if all detours lead there, since a node's listed address may be another host's
 * in this network.
 */
function unreached(failures: readonly unknown[]): ThemisError {
  const detours = failures.slice(failures.length > 1 ? 1 : 0);
  const foreign = failures.map(foreignCause).find((one) => one !== null);
  const cause =
    failures.find((one) => isThemisError(one, 'THEMIS_UNAUTHENTICATED')) ??
    (detours.every((one) => foreignCause(one) !== null) ? detours[0] : undefined) ??
    failures.find((one) => foreignCause(one) === null);
  const code =
    isThemisError(cause) && ownFaults.has(cause.code) ? cause.code : 'THEMIS_UNAVAILABLE';
  const also = foreign && foreignCause(cause) === null ? ` ${foreign.message}` : '';
  return new ThemisError(code, `${messageOf(cause)}${also}`, cause, { wasSent: false });
}

/** The failure of an audited call that was not sent, since no address leads to its node. */
export function notRelayed(node: number, cause: unknown): ThemisError {
  const message =
    `No address leads to node ${node}, and no other node relays a call that is audited. If the ` +
    `node runs, forward a port to it and add that to the endpoints. ${messageOf(cause)}`;
  return new ThemisError('THEMIS_UNAVAILABLE', message, cause, { wasSent: false });
}
