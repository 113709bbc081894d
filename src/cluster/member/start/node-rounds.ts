/**
 * The periodic work of a node: gossip, and the duties that use its results. A healthy cluster
 * without load needs little of it, so an idle (*calm*) node skips rounds. Any change ends the calm.
 */
import { assert } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { EventLog } from '../../../runtime/events/index.ts';
import type { TimerHandle, Timers } from '../../../runtime/io/index.ts';
import type { NodeObserver } from '../observe/node-observer.ts';

export interface NodeRoundsDeps {
  readonly timers: Timers;
  /** Each event ends the calm. */
  readonly events: Pick<EventLog, 'subscribe'>;
  readonly gossip: { round(count?: number): Promise<void> };
  readonly observer: Pick<
    NodeObserver,
    'isSettled' | 'leadsDirectory' | 'syncs' | 'signs' | 'skip'
  >;
}

/** Invariant: a calm node gossips every `calmGossipRounds`, and works every `calmDutyRounds`. */
export class NodeRounds {
  readonly #deps: NodeRoundsDeps;
  #timer: TimerHandle | null = null;
  #unsubscribe: (() => void) | null = null;
  #signs = '';
  #syncs = 0;
  #roundsWithWrites = 0;
  #roundsWithoutChange = 0;
  #roundsWithoutGossip = 0;

  constructor(deps: NodeRoundsDeps) {
    this.#deps = deps;
  }

  get isCalm(): boolean {
    return this.#roundsWithoutChange > limits.calmAfterRounds;
  }

  start(duties: () => void): void {
    assert(this.#timer === null, 'the rounds start once');
    this.#unsubscribe = this.#deps.events.subscribe(() => this.stir());
    this.#timer = this.#deps.timers.every(limits.gossipMs, () => this.#round(duties));
  }

  /** Ends the calm. */
  stir(): void {
    this.#roundsWithoutChange = 0;
  }

  close(): void {
    this.#timer?.cancel();
    this.#unsubscribe?.();
  }

  #round(duties: () => void): void {
    const { gossip, observer } = this.#deps;
    const [signs, { syncs, isSettled }] = [observer.signs(), observer];
    this.#roundsWithWrites = syncs === this.#syncs ? 0 : this.#roundsWithWrites + 1;
    const isQuiet =
      signs === this.#signs && this.#roundsWithWrites < limits.loadRounds && isSettled;
    this.#roundsWithoutChange = isQuiet ? this.#roundsWithoutChange + 1 : 0;
    [this.#signs, this.#syncs] = [signs, syncs];
    // Writes are gossiped at once: peers detect a stale copy of this folder by its record count.
    if (
      !this.isCalm ||
      this.#roundsWithWrites > 0 ||
      ++this.#roundsWithoutGossip >= limits.calmGossipRounds
    ) {
      this.#roundsWithoutGossip = 0;
      void gossip.round(observer.leadsDirectory ? undefined : limits.peersOfRoundMax);
    }
    if (!this.isCalm || this.#roundsWithoutChange % limits.calmDutyRounds === 0) duties();
    else observer.skip();
  }
}
