/**
 * Connections to peers, each of which carries many calls at once.
 *
 * A call leases capacity on the least used connection to its peer. When all are full, the pool
 * opens another one, evicting an idle one if it is at its limit. Otherwise the call waits.
 *
 * The pool drops a connection that has long been idle, or that hangs: the socket is open but the
 * peer does not answer. It checks connections periodically, and at once after an unanswered call.
 */
import { ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import type { Clock, TimerHandle, Timers } from '../io/index.js';
import type { Deadline } from './deadline.js';
import { LeaseQueue } from './lease-queue.js';
import type { PoolMetrics } from './pool-metrics.js';

/** Connects on demand, and reconnects after a loss. */
export interface PoolableConnection {
  /** Resolves when the peer answered an empty message; rejects after `timeoutMs` at the latest. */
  check(timeoutMs: number): Promise<void>;
  close(): void;
}

export interface Lease<C> {
  readonly connection: C;
  /** Call it once. `isSuspect`: the peer did not answer in time, so the connection may hang. */
  release(isSuspect?: boolean): void;
}

export interface ConnectionPoolOptions<C> {
  readonly open: (peer: string) => C;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly metrics: PoolMetrics;
}

interface Pooled<C> {
  readonly peer: string;
  readonly connection: C;
  /** Calls in flight. */
  calls: number;
  usedMs: number;
  isBeingChecked: boolean;
}

export class ConnectionPool<C extends PoolableConnection> {
  readonly #options: ConnectionPoolOptions<C>;
  readonly #connections = new Set<Pooled<C>>();
  readonly #queue: LeaseQueue<Pooled<C>>;
  readonly #rounds: TimerHandle;
  #isDraining = false;
  /** Resolves `drain`. */
  #drained: () => void = () => undefined;

  constructor(options: ConnectionPoolOptions<C>) {
    this.#options = options;
    this.#queue = new LeaseQueue(options.timers);
    this.#rounds = options.timers.every(limits.connectionCheckEveryMs, () => this.#checkAll());
  }

  /** While all are full it waits; rejects with THEMIS_OVERLOADED or THEMIS_DEADLINE_EXCEEDED. */
  async lease(peer: string, deadline: Deadline): Promise<Lease<C>> {
    if (this.#isDraining) throw closed();
    const pooled = this.#take(peer) ?? (await this.#queue.wait(peer, deadline));
    const release = (isSuspect = false): void => this.#release(pooled, isSuspect);
    return { connection: pooled.connection, release };
  }

  /** Refuses new calls; resolves when those in flight have ended, or at the deadline. */
  async drain(deadline: Deadline): Promise<void> {
    this.#isDraining = true;
    this.#rounds.cancel();
    this.#queue.refuseAll(closed());
    await new Promise<void>((resolve) => {
      const timer = this.#options.timers.after(Math.ceil(deadline.leftMs), resolve);
      this.#drained = () => {
        timer.cancel();
        resolve();
      };
      for (const pooled of this.#connections) if (pooled.calls === 0) this.#remove(pooled);
      if (this.#connections.size === 0) this.#drained();
    });
    for (const pooled of this.#connections) this.#remove(pooled);
  }

  /** Reserves capacity on a connection to the peer; null when all are full. */
  #take(peer: string): Pooled<C> | null {
    let best: Pooled<C> | null = null;
    let fewest: number = limits.connectionCallsMax;
    for (const pooled of this.#connections) {
      if (pooled.peer !== peer || pooled.calls >= fewest) continue;
      best = pooled;
      fewest = pooled.calls;
    }
    best ??= this.#open(peer);
    if (best === null) return null;
    best.calls++;
    if (best.calls === 1) this.#measure();
    return best;
  }

  #open(peer: string): Pooled<C> | null {
    const { clock, open } = this.#options;
    if (this.#connections.size >= limits.connectionsMax) {
      const idle = [...this.#connections].filter(({ calls }) => calls === 0);
      const oldest = idle.sort((a, b) => a.usedMs - b.usedMs)[0];
      if (oldest === undefined) return null;
      this.#close(oldest);
    }
    const usedMs = clock.monotonicMs();
    const pooled = { peer, connection: open(peer), calls: 0, usedMs, isBeingChecked: false };
    this.#connections.add(pooled);
    return pooled;
  }

  #release(pooled: Pooled<C>, isSuspect: boolean): void {
    pooled.calls--;
    pooled.usedMs = this.#options.clock.monotonicMs();
    if (!this.#connections.has(pooled)) return;
    if (pooled.calls === 0) this.#measure();
    if (this.#isDraining && pooled.calls === 0) this.#remove(pooled);
    else if (isSuspect) this.#check(pooled);
    this.#admitWaiting();
  }

  /** Admits one call for each freed slot, or several if a new connection was opened. */
  #admitWaiting(): void {
    let admitted: Pooled<C> | null;
    do admitted = this.#queue.admitNext((peer) => this.#take(peer));
    while (admitted !== null && admitted.calls < limits.connectionCallsMax);
  }

  #remove(pooled: Pooled<C>): void {
    if (!this.#connections.has(pooled)) return;
    this.#close(pooled);
    if (this.#connections.size === 0) this.#drained();
    this.#admitWaiting();
  }

  #close(pooled: Pooled<C>): void {
    this.#connections.delete(pooled);
    pooled.connection.close();
    this.#measure();
  }

  #checkAll(): void {
    const idleSinceMs = this.#options.clock.monotonicMs() - limits.connectionIdleMs;
    for (const pooled of this.#connections) {
      if (pooled.calls === 0 && pooled.usedMs <= idleSinceMs) this.#remove(pooled);
      else this.#check(pooled);
    }
  }

  async #check(pooled: Pooled<C>): Promise<void> {
    if (pooled.isBeingChecked) return;
    pooled.isBeingChecked = true;
    const isWell = await pooled.connection.check(limits.connectionCheckMs).then(
      () => true,
      () => false,
    );
    pooled.isBeingChecked = false;
    if (isWell || !this.#connections.has(pooled)) return;
    this.#options.metrics.hung.inc();
    this.#remove(pooled);
  }

  #measure(): void {
    const { busy, idle } = this.#options.metrics;
    let used = 0;
    for (const { calls } of this.#connections) if (calls > 0) used++;
    busy.set(used);
    idle.set(this.#connections.size - used);
  }
}

function closed(): ThemisError {
  return new ThemisError('THEMIS_CLOSED', 'The client is closed; connect again.');
}
