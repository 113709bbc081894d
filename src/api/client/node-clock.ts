/**
 * The wall clock of a cluster's nodes, as a client estimates it: their time at the last sample,
 * plus the client's monotonic time since. Times to live count from it: nodes expire the values.
 */
import { limits } from '../../runtime/config/index.js';
import { pause, type Timing } from '../../runtime/io/index.js';
import type { RemoteClock } from '../../store/contract/index.js';

export interface NodeClockDeps extends Timing {
  /** Asks each node for its wall time. */
  readonly ask: () => readonly Promise<number>[];
}

/** A clock that differs by no more than this is right. */
const roundingMs = 2;

export class NodeClock implements RemoteClock {
  readonly #deps: NodeClockDeps;
  /** The nodes' wall time minus the monotonic time; null while no node has answered. */
  #offsetMs: number | null = null;
  /** The same for the client's wall time, at the last sample. */
  #ownOffsetMs = 0;
  #sampledMs = Number.NEGATIVE_INFINITY;
  #sampling: Promise<void> | null = null;
  /** Calls wait for the sample under way. */
  #isUnset = false;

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

  /** Monotonic time stands still while a machine sleeps, which looks like a step of its clock. */
  whenSet(): Promise<void> | null {
    const { clock } = this.#deps;
    const nowMs = clock.monotonicMs();
    const ageMs = nowMs - this.#sampledMs;
    const hasStepped = Math.abs(clock.wallMs() - nowMs - this.#ownOffsetMs) > limits.clockErrorMs;
    if (hasStepped || ageMs > limits.clockTrustMs) this.#isUnset = true;
    if (this.#isUnset || ageMs > limits.clockSampleMs) this.#sampling ??= this.#sample();
    return this.#isUnset ? this.#sampling : null;
  }

  /** A round is repeated if it was slow, as one is that opens connections. */
  async #sample(): Promise<void> {
    const { clock } = this.#deps;
    for (let round = 0; round < 2; round++) {
      const sentMs = clock.monotonicMs();
      const isAnswered = await this.#round(sentMs);
      if (!isAnswered || clock.monotonicMs() - sentMs <= limits.clockErrorMs) break;
    }
    this.#sampledMs = clock.monotonicMs();
    this.#ownOffsetMs = clock.wallMs() - this.#sampledMs;
    this.#sampling = null;
    this.#isUnset = false;
  }

  /** Resolves with the first answer. The median of all counts, so one wrong node does not. */
  #round(sentMs: number): Promise<boolean> {
    const { clock, timers, ask } = this.#deps;
    const offsets: number[] = [];
    const answers = ask().map(async (asked) => {
      const wallMs = await asked;
      const nowMs = clock.monotonicMs();
      // The node read its clock during the call; the client's own counts if it agrees with that.
      offsets.push(Math.min(Math.max(clock.wallMs() - nowMs, wallMs - nowMs), wallMs + 1 - sentMs));
      offsets.sort((a, b) => a - b);
      this.#offsetMs = offsets[offsets.length >> 1] ?? null;
      return true;
    });
    const late = pause(timers, limits.clockWaitMs).then(() => false);
    return Promise.race([Promise.any(answers).catch(() => false), late]);
  }
}
