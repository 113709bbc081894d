/**
 * The periodic work of a node: gossip, and the duties that rest on it. Most of it finds nothing to
 * do in a healthy cluster without load, so a *calm* node skips rounds. Any change ends the calm.
 */
import { limits } from '../../../runtime/config/index.js';
import type { EventLog } from '../../../runtime/events/index.js';
import type { TimerHandle, Timers } from '../../../runtime/io/index.js';

export interface NodeRoundsDeps {
  readonly timers: Timers;
  /** Each event ends the calm. */
  readonly events: Pick<EventLog, 'subscribe'>;
  readonly gossip: { round(count?: number): Promise<void> };
  readonly observer: {
    /** Whether the last verdict leaves nothing to do or to watch. */
    readonly isSettled: boolean;
    readonly leadsDirectory: boolean;
    /** Rises when the node's journals grow. */
    readonly syncs: number;
    /** A summary of the node's state that is cheap to make; a different one ends the calm. */
    signs(): string;
    /** Called for each round without duties. */
    skip(): void;
  };
}

export class NodeRounds {
  readonly #deps: NodeRoundsDeps;
  #timer: TimerHandle | null = null;
  #unsubscribe: (() => void) | null = null;
  #signs = '';
  #syncs = 0;
  /** Consecutive rounds: with writes, without a change, and without gossip. */
  #writing = 0;
  #quiet = 0;
  #silent = 0;

  constructor(deps: NodeRoundsDeps) {
    this.#deps = deps;
  }

  get isCalm(): boolean {
    return this.#quiet > limits.calmAfterRounds;
  }

  start(duties: () => void): void {
    this.#unsubscribe = this.#deps.events.subscribe(() => this.stir());
    this.#timer = this.#deps.timers.every(limits.gossipMs, () => this.#round(duties));
  }

  /** Ends the calm. */
  stir(): void {
    this.#quiet = 0;
  }

  close(): void {
    this.#timer?.cancel();
    this.#unsubscribe?.();
  }

  #round(duties: () => void): void {
    const { gossip, observer } = this.#deps;
    const [signs, { syncs, isSettled }] = [observer.signs(), observer];
    this.#writing = syncs === this.#syncs ? 0 : this.#writing + 1;
    const isQuiet = signs === this.#signs && this.#writing < limits.loadRounds && isSettled;
    this.#quiet = isQuiet ? this.#quiet + 1 : 0;
    [this.#signs, this.#syncs] = [signs, syncs];
    // Others detect a copy of this folder by the length of its journals (known-journals.ts).
    if (!this.isCalm || this.#writing > 0 || ++this.#silent >= limits.calmGossipRounds) {
      this.#silent = 0;
      void gossip.round(observer.leadsDirectory ? undefined : limits.peersOfRoundMax);
    }
    if (!this.isCalm || this.#quiet % limits.calmDutyRounds === 0) duties();
    else observer.skip();
  }
}
