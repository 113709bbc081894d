/** One life of a process on a machine: nothing of it acts any more once it was killed. */
import type { Timers } from '../../../src/runtime/io/index.ts';
import type { SimClock } from '../sim-clock.ts';

export class SimLife {
  /** Name of the machine; that of a node is its address. */
  readonly host: string;
  readonly clock: SimClock;
  readonly timers: Timers;
  #isAlive = true;

  constructor(host: string, clock: SimClock) {
    this.host = host;
    this.clock = clock;
    this.timers = clock.timers(() => this.#isAlive);
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  end(): void {
    this.#isAlive = false;
  }
}
