/** Machines and the links between them, which may be cut one way or both. */

import type { Dial } from '../../../src/network/rpc/index.ts';
import type { ByteServer, RandomStream, ServeBytes } from '../../../src/runtime/io/index.ts';
import type { Scheduler } from '../scheduler.ts';
import type { Trace } from '../trace.ts';
import type { SimLife } from './sim-life.ts';
import { SimSocket, type SocketLinks } from './sim-socket.ts';

export interface LandDeps {
  readonly scheduler: Scheduler;
  readonly random: RandomStream;
  readonly trace: Trace;
  readonly delayMaxMs: number;
  readonly bufferBytes: number;
}

interface Listening {
  readonly life: SimLife;
  readonly accept: (socket: SimSocket) => void;
}

/** One chunk in so many arrives in two parts. */
const partsEvery = 20;

export class SimLand implements SocketLinks {
  readonly bufferBytes: number;
  readonly #deps: LandDeps;
  readonly #listening = new Map<string, Listening>();
  readonly #open = new Set<SimSocket>();
  /** Links that carry nothing. */
  readonly #cut = new Set<string>();
  /** Milliseconds that links take in addition. */
  readonly #late = new Map<string, number>();
  /** Machines without power. */
  readonly #dark = new Set<string>();

  constructor(deps: LandDeps) {
    this.#deps = deps;
    this.bufferBytes = deps.bufferBytes;
  }

  get nowMs(): number {
    return this.#deps.scheduler.nowMs;
  }

  at(atMs: number, task: () => void): void {
    this.#deps.scheduler.after(atMs - this.nowMs, task);
  }

  delayMs(): number {
    return this.#deps.random.float() * this.#deps.delayMaxMs;
  }

  lateMs(from: string, to: string): number {
    return this.#late.size === 0 ? 0 : (this.#late.get(linkOf(from, to)) ?? 0);
  }

  /** Everything that is sent from here to there takes so much longer. */
  delay(from: string, to: string, byMs: number): void {
    if (byMs === 0) this.#late.delete(linkOf(from, to));
    else this.#late.set(linkOf(from, to), byMs);
  }

  dialOf(life: SimLife): Dial {
    return (address) => this.#opened(new SimSocket(this, life, address, null));
  }

  serveOf(life: SimLife): ServeBytes {
    return (accept) => this.#server({ life, accept });
  }

  accepted(client: SimSocket, address: string): SimSocket | null {
    const listening = this.#listening.get(address);
    if (listening?.life.isAlive !== true) return null;
    const { life, accept } = listening;
    const socket = this.#opened(new SimSocket(this, life, client.life.host, client));
    accept(socket);
    return socket;
  }

  partsOf(bytes: Buffer): readonly Buffer[] {
    const { random } = this.#deps;
    if (bytes.length < 2) return bytes.length === 0 ? [] : [bytes];
    if (random.below(partsEvery) > 0) return [bytes];
    const at = 1 + random.below(bytes.length - 1);
    return [bytes.subarray(0, at), bytes.subarray(at)];
  }

  arrived(from: string, to: string, { length }: Buffer): void {
    this.#deps.trace.count(this.nowMs, [length], () => `${length} bytes from ${from} to ${to}`);
  }

  closed(socket: SimSocket): void {
    this.#open.delete(socket);
  }

  isBlocked(from: string, to: string): boolean {
    return this.#cut.has(linkOf(from, to)) || this.#dark.has(to) || this.#dark.has(from);
  }

  /** Nothing arrives that goes from here to there. */
  cut(from: string, to: string): void {
    this.#cut.add(linkOf(from, to));
  }

  heal(): void {
    this.#cut.clear();
  }

  get isCut(): boolean {
    return this.#cut.size > 0;
  }

  /** The process has ended. Without power its machine sends nothing more, until `lighten`. */
  ended(life: SimLife, how: 'killed' | 'power'): void {
    if (how === 'power') this.#dark.add(life.host);
    for (const [address, listening] of this.#listening) {
      if (listening.life === life) this.#listening.delete(address);
    }
    for (const socket of [...this.#open]) {
      if (socket.life !== life) continue;
      this.#open.delete(socket);
      if (how === 'power') socket.lose();
      else socket.cutOff();
    }
  }

  lighten(host: string): void {
    this.#dark.delete(host);
  }

  #opened(socket: SimSocket): SimSocket {
    this.#open.add(socket);
    return socket;
  }

  #server(listening: Listening): ByteServer {
    const { timers } = listening.life;
    let own = '';
    return {
      address: () => ({ port: Number(own.split(':')[1]) }),
      listen: ({ host, port }, done) => {
        own = `${host}:${port}`;
        this.#listening.set(own, listening);
        timers.defer(done);
      },
      on: () => undefined,
      close: (done) => {
        this.#listening.delete(own);
        timers.defer(done);
      },
    };
  }
}

function linkOf(from: string, to: string): string {
  return `${from} ${to}`;
}
