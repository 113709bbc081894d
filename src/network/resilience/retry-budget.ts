/**
 * Retries and hedges share a budget, so that they cannot multiply the load on struggling peers: at
 * most a tenth of the calls within ten seconds, plus a reserve for clients that call rarely.
 */
import { limits } from '../../runtime/config/index.js';
import type { Clock } from '../../runtime/io/index.js';

const slotMs = limits.retryWindowMs / limits.retryWindowSlots;

/** The clock is read once per this many calls. At worst, calls leave the window early. */
const callsPerReading = 16;

interface Slot {
  calls: number;
  extras: number;
}

export class RetryBudget {
  readonly #clock: Clock;
  readonly #slots: readonly Slot[] = Array.from({ length: limits.retryWindowSlots }, () => ({
    calls: 0,
    extras: 0,
  }));
  #calls = 0;
  #extras = 0;
  #newest = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts a call, not its retries. */
  countCall(): void {
    const isDue = this.#calls % callsPerReading === 0;
    (isDue ? this.#slot() : (this.#slots[this.#newest % this.#slots.length] as Slot)).calls++;
    this.#calls++;
  }

  /** Takes one retry or hedge from the budget; false when it is used up. */
  take(): boolean {
    const slot = this.#slot();
    const most = limits.retryReserve + (limits.retryPercent * this.#calls) / 100;
    if (this.#extras + 1 > most) return false;
    slot.extras++;
    this.#extras++;
    return true;
  }

  /** Returns the current slot, and clears those that left the window. */
  #slot(): Slot {
    const slots = this.#slots;
    const now = Math.floor(this.#clock.monotonicMs() / slotMs);
    const passed = Math.min(now - this.#newest, slots.length);
    for (let i = 0; i < passed; i++) {
      const slot = slots[(now - i) % slots.length] as Slot;
      this.#calls -= slot.calls;
      this.#extras -= slot.extras;
      slot.calls = 0;
      slot.extras = 0;
    }
    this.#newest = now;
    return slots[now % slots.length] as Slot;
  }
}
