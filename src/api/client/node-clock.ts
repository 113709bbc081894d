/**
 * The wall clock of a cluster's nodes, as a client estimates it: their time at the last sample,
 * plus the client's monotonic time since. TTLs count from it, because the nodes expire values.
 */

import { harmless } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { pause, type Timing } from '../../runtime/io/index.ts';
import type { RemoteClock } from '../../store/contract/index.ts';

export interface NodeClockDeps extends Timing {
  /** Asks each node for its wall time. */
  readonly ask: () => readonly Promise<number>[];
}

/** The client's own clock is used if it is this close to the estimate. */
const roundingMs = 2;

/** Invariant: one sample runs at a time, and one is running whenever the estimate is invalid. */
export class NodeClock implements RemoteClock {
  readonly #deps: NodeClockDeps;
  /** The nodes' wall time minus the monotonic time; null while no node has answered. */
  #offsetMs: number | null = null;
  /** The client's wall time minus the monotonic time, at the last sample. */
  #ownOffsetMs = 0;
  #sampledMs = Number.NEGATIVE_INFINITY;
  #sampling: Promise<void> | null = null;
  /** The estimate cannot be trusted, so callers must wait for the running sample. */
  #isInvalid = false;

  constructor(deps: NodeClockDeps) {
    this.#deps = deps;
  }

  wallMs(): number {
    const { clock } = this.#deps;
    const ownMs = clock.wallMs();
    if (this.#offsetMs === null) return ownMs;
    const estimateMs = Math.round(clock.monotonicMs() + this.#offsetMs);
    return Math.abs(estimateMs - ownMs) <= roundingMs ? ownMs : estimateMs;
  }

  /**
   * Null if the estimate is valid; otherwise resolves after a new sample. A step of the wall clock
   * invalidates it, because monotonic time stops while a machine is suspended.
   */
  whenSet(): Promise<void> | null {
    const { clock } = this.#deps;
    const nowMs = clock.monotonicMs();
    const ageMs = nowMs - this.#sampledMs;
    const hasStepped = Math.abs(clock.wallMs() - nowMs - this.#ownOffsetMs) > limits.clockErrorMs;
    if (hasStepped || ageMs > limits.clockTrustMs) this.#isInvalid = true;
    if (this.#isInvalid || ageMs > limits.clockSampleMs) this.#sampling ??= this.#sample();
    return this.#isInvalid ? this.#sampling : null;
  }

  /** Estimates from one node's time, read after `askedMs`. `whenSet` still waits for a sample. */
  guess(wallMs: number, askedMs: number): void {
    this.#offsetMs ??= this.#offsetOf(wallMs, askedMs);
  }

  /** The node read its clock during the call, so the client's offset is clamped to that range. */
  #offsetOf(wallMs: number, sentMs: number): number {
    const { clock } = this.#deps;
    const nowMs = clock.monotonicMs();
    return Math.min(Math.max(clock.wallMs() - nowMs, wallMs - nowMs), wallMs + 1 - sentMs);
  }

  /** A slow round is imprecise and is repeated once. The first round usually opens connections. */
  async #sample(): Promise<void> {
    const { clock } = this.#deps;
    for (let round = 0; round < 2; round++) {
      const sentMs = clock.monotonicMs();
      // Before the answers: nodes on this machine may give their time from before a step.
      this.#ownOffsetMs = clock.wallMs() - sentMs;
      const isAnswered = await this.#round(sentMs);
      if (!isAnswered || clock.monotonicMs() - sentMs <= limits.clockErrorMs) break;
    }
    this.#sampledMs = clock.monotonicMs();
    this.#sampling = null;
    this.#isInvalid = false;
  }

  /** Resolves at the first answer. Later answers update the median, which ignores one bad clock. */
  #round(sentMs: number): Promise<boolean> {
    const { timers, ask } = this.#deps;
    const offsets: number[] = [];
    const answers = ask().map(async (asked) => {
      offsets.push(this.#offsetOf(await asked, sentMs));
      offsets.sort((a, b) => a - b);
      this.#offsetMs = offsets[offsets.length >> 1] ?? null;
      return true;
    });
    const late = pause(timers, limits.clockWaitMs).then(() => false);
    const first = Promise.any(answers).catch(harmless('the next call asks again'));
    return Promise.race([first, late]).then(Boolean);
  }
}
