/**
 * How a client reaches a node: by a connection of its own, or through other nodes while none can be
 * made. Other nodes may reach a leader from which the client is cut off.
 */
import { limits } from '../config/index.js';
import type { Clock, FrameListener, FramePort } from '../io/index.js';

export interface NodeDialerDeps {
  readonly clock: Clock;
  readonly openDirect: () => FramePort;
  /** Connections through each of the other nodes that answer. */
  readonly relays: () => readonly (() => FramePort)[];
}

export class NodeDialer {
  readonly #deps: NodeDialerDeps;
  /** When the first of the attempts began that failed since the node answered last. */
  #failingSinceMs: number | null = null;
  #triedMs = Number.NEGATIVE_INFINITY;
  #failedRelays = 0;

  constructor(deps: NodeDialerDeps) {
    this.#deps = deps;
  }

  /** The node answered, and no attempt has failed since. */
  get isOpen(): boolean {
    return this.#failingSinceMs === null && this.#triedMs > Number.NEGATIVE_INFINITY;
  }

  connect(): FramePort {
    const nowMs = this.#deps.clock.monotonicMs();
    const relays = this.#isCutOff(nowMs) ? this.#deps.relays() : [];
    const open = relays[this.#failedRelays % (relays.length + 1)];
    if (open !== undefined) {
      return new WatchedPort(open(), (hasAnswered) => {
        if (!hasAnswered) this.#failedRelays += 1;
      });
    }
    this.#failedRelays = 0;
    this.#triedMs = nowMs;
    return new WatchedPort(this.#deps.openDirect(), (hasAnswered) => {
      if (hasAnswered) this.#failingSinceMs = null;
      else this.#failingSinceMs ??= nowMs;
    });
  }

  #isCutOff(nowMs: number): boolean {
    const sinceMs = this.#failingSinceMs;
    if (sinceMs === null || nowMs - sinceMs < limits.relayAfterMs) return false;
    return nowMs - this.#triedMs < limits.relayLastsMs;
  }
}

/** Reports once whether a frame arrived before the connection ended. */
class WatchedPort implements FramePort {
  readonly #port: FramePort;
  #report: ((hasAnswered: boolean) => void) | null;

  constructor(port: FramePort, report: (hasAnswered: boolean) => void) {
    this.#port = port;
    this.#report = report;
  }

  get listener(): FrameListener {
    return this.#port.listener;
  }

  set listener(listener: FrameListener) {
    this.#port.listener = {
      received: (frame) => {
        this.#reportOnce(true);
        listener.received(frame);
      },
      drained: () => listener.drained(),
      ended: (error) => {
        this.#reportOnce(false);
        listener.ended(error);
      },
    };
  }

  send(frame: Uint8Array): boolean {
    return this.#port.send(frame);
  }

  pause(): void {
    this.#port.pause();
  }

  resume(): void {
    this.#port.resume();
  }

  end(): void {
    this.#report = null;
    this.#port.end();
  }

  #reportOnce(hasAnswered: boolean): void {
    this.#report?.(hasAnswered);
    this.#report = null;
  }
}
