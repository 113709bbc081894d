/**
 * One end of a connection like TCP's: bytes come in order, late, and cut anywhere. They wait while
 * the link is cut. Bytes of a killed process still arrive if its machine had accepted them.
 */
import { EventEmitter } from 'node:events';
import type { ByteSocket } from '../../../src/runtime/io/index.ts';
import type { SimLife } from './sim-life.ts';

/** Machines send again what nobody took, after pauses that grow from here to there. */
const retryMinMs = 50;
const retryMaxMs = 800;

/** The links that carry connections. */
export interface SocketLinks {
  readonly nowMs: number;
  /** Bytes that machines take before the other end has them. */
  readonly bufferBytes: number;
  at(atMs: number, task: () => void): void;
  delayMs(): number;
  lateMs(from: string, to: string): number;
  isBlocked(from: string, to: string): boolean;
  /** The other end of a connection that is asked for, or null when nobody listens there. */
  accepted(client: SimSocket, address: string): SimSocket | null;
  /** How a chunk arrives. */
  partsOf(bytes: Buffer): readonly Buffer[];
  arrived(from: string, to: string, bytes: Buffer): void;
  closed(socket: SimSocket): void;
}

interface Segment {
  /** Null: the end. */
  readonly bytes: Buffer | null;
  readonly dueMs: number;
}

export class SimSocket extends EventEmitter implements ByteSocket {
  readonly life: SimLife;
  readonly #links: SocketLinks;
  readonly #to: string;
  /** The other end; null before the connection was taken. */
  #peer: SimSocket | null;
  #segments: Segment[] = [];
  #bytes = 0;
  #batchDueMs: number | null = null;
  #isCorked = false;
  #isPumping = false;
  #retryMs = retryMinMs;
  #isAwaited = false;
  #isEnding = false;
  #isPaused = false;
  destroyed = false;

  constructor(links: SocketLinks, life: SimLife, to: string, peer: SimSocket | null) {
    super();
    this.#links = links;
    this.life = life;
    this.#to = to;
    this.#peer = peer;
    // Asks for the connection; it comes before everything else.
    if (peer === null) this.#push(Buffer.alloc(0));
  }

  get writableLength(): number {
    return Math.max(0, this.#bytes - this.#links.bufferBytes);
  }

  get remoteAddress(): string {
    return this.#to;
  }

  cork(): void {
    this.#isCorked = true;
    this.#batchDueMs = null;
  }

  uncork(): void {
    this.#isCorked = false;
    this.#batchDueMs = null;
  }

  write(chunk: Uint8Array): boolean {
    if (this.destroyed || this.#isEnding) return false;
    // A copy, because the reader may free it.
    this.#push(Buffer.from(chunk));
    this.#isAwaited ||= this.writableLength > 0;
    return !this.#isAwaited;
  }

  destroy(error?: Error): this {
    if (this.destroyed) return this;
    this.#closeNow(error ?? null);
    this.cutOff();
    return this;
  }

  end(): void {
    if (this.destroyed || this.#isEnding) return;
    this.#isEnding = true;
    this.#push(null);
    if (this.writableLength === 0) this.#closeNow(null);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    const peer = this.#peer;
    if (peer !== null && peer.#segments.length > 0) peer.#pumpAt(this.#links.nowMs);
  }

  setKeepAlive(): void {}
  ref(): void {}
  unref(): void {}

  /** The process is gone: its machine sends what it had taken, and the end. */
  cutOff(): void {
    this.resume();
    if (this.#isEnding) return;
    this.#isEnding = true;
    while (this.writableLength > 0) this.#bytes -= this.#segments.pop()?.bytes?.length ?? 0;
    this.#push(null);
  }

  /** The machine is gone, with all that was on its way. */
  lose(): void {
    this.#isEnding = true;
    this.#segments = [];
  }

  #push(bytes: Buffer | null): void {
    const { nowMs } = this.#links;
    const lateMs = this.#links.lateMs(this.life.host, this.#to);
    const dueMs = this.#batchDueMs ?? nowMs + this.#links.delayMs() + lateMs;
    if (this.#isCorked) this.#batchDueMs = dueMs;
    const lastMs = this.#segments.at(-1)?.dueMs ?? nowMs;
    this.#segments.push({ bytes, dueMs: Math.max(lastMs, dueMs) });
    this.#bytes += bytes?.length ?? 0;
    this.#pumpAt(this.#segments[0]?.dueMs ?? nowMs);
  }

  #pumpAt(atMs: number): void {
    if (this.#isPumping) return;
    this.#isPumping = true;
    this.#links.at(atMs, () => {
      this.#isPumping = false;
      this.#pump();
    });
  }

  #pump(): void {
    const { nowMs } = this.#links;
    if (this.#segments.length === 0) return;
    if (this.#links.isBlocked(this.life.host, this.#to)) {
      this.#pumpAt(nowMs + this.#retryMs);
      this.#retryMs = Math.min(2 * this.#retryMs, retryMaxMs);
      return;
    }
    this.#retryMs = retryMinMs;
    this.#peer ??= this.#links.accepted(this, this.#to);
    const peer = this.#peer;
    if (peer === null || !peer.life.isAlive) {
      this.#refused(peer === null ? 'ECONNREFUSED' : 'ECONNRESET');
      return;
    }
    const { pausedUntilMs } = peer.life.clock;
    if (pausedUntilMs > nowMs) this.#pumpAt(pausedUntilMs);
    else if (!peer.#isPaused || peer.destroyed) this.#deliver(peer);
  }

  #deliver(peer: SimSocket): void {
    const { nowMs } = this.#links;
    const count = this.#segments.findIndex(({ dueMs }) => dueMs > nowMs);
    const due = this.#segments.splice(0, count < 0 ? this.#segments.length : count);
    const next = this.#segments[0];
    if (next !== undefined) this.#pumpAt(next.dueMs);
    const bytes = Buffer.concat(due.flatMap((segment) => segment.bytes ?? []));
    this.#bytes -= bytes.length;
    this.#links.arrived(this.life.host, this.#to, bytes);
    for (const part of this.#links.partsOf(bytes)) if (!peer.destroyed) peer.emit('data', part);
    if (due.some((segment) => segment.bytes === null)) peer.#closeNow(null);
    this.#drain();
  }

  #drain(): void {
    if (this.writableLength > 0 || this.destroyed) return;
    if (this.#isEnding) this.#closeNow(null);
    else if (this.#isAwaited) {
      this.#isAwaited = false;
      this.life.timers.defer(() => {
        if (!this.destroyed) this.emit('drain');
      });
    }
  }

  /** The other machine runs, and nobody has this connection there. */
  #refused(code: 'ECONNREFUSED' | 'ECONNRESET'): void {
    this.#segments = [];
    this.#isEnding = true;
    const error = Object.assign(new Error(`${code} ${this.#to}`), { code });
    this.#links.at(this.#links.nowMs + this.#links.delayMs(), () => this.#closeNow(error));
  }

  #closeNow(error: Error | null): void {
    if (this.destroyed) return;
    this.destroyed = true;
    this.#links.closed(this);
    this.life.timers.defer(() => {
      if (error !== null) this.emit('error', error);
      this.emit('close');
    });
  }
}
