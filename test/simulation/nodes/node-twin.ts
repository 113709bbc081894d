/**
 * One identity started twice: a copy of a running node's folder starts at another address. The node
 * goes on, and the copy ends, as long as nothing else happens. If the node is away meanwhile, the
 * copy may take its place, until an operator ends it and starts the node again.
 */
import { codeOf } from '../../../src/runtime/base/index.ts';
import { type EngineDisk, location } from '../engine/engine-disk.ts';
import type { Scheduler } from '../scheduler.ts';
import type { SimClock } from '../sim-clock.ts';
import type { SimLand } from './sim-land.ts';
import type { SimMachine } from './sim-machine.ts';

export interface NodeTwinDeps {
  /** Where copies run. It is none of `machines`. */
  readonly place: SimMachine;
  readonly machines: readonly SimMachine[];
  readonly land: SimLand;
  readonly scheduler: Scheduler;
  readonly note: (what: string) => void;
  readonly fail: (error: Error) => void;
}

const lookMs = 50;

export class NodeTwin {
  readonly #deps: NodeTwinDeps;
  #original: SimMachine | null = null;
  /** Of all machines, since the copy started; null once something else has happened. */
  #lives: readonly (SimClock | null)[] | null = null;

  constructor(deps: NodeTwinDeps) {
    this.#deps = deps;
  }

  /** It runs, or the cluster has not met the node again at its own address. */
  get isKnown(): boolean {
    const { place, machines } = this.#deps;
    const known = machines.flatMap(({ node }) => node?.status().nodes ?? []);
    return this.#original !== null || known.some(({ address }) => address === place.address);
  }

  start(original: SimMachine, copy: EngineDisk): void {
    const { place, machines, note } = this.#deps;
    this.#original = original;
    this.#lives = machines.map(({ clock }) => clock);
    place.healing.suffered('files');
    place.disk.putBack(location, copy);
    note(`a copy of node ${original.number} starts beside it`);
    place.start();
    this.#look();
  }

  /** A process has ended by itself; returns whether it was the copy. */
  ended(machine: SimMachine, error: unknown): boolean {
    const code = codeOf(error);
    if (machine === this.#original && code === 'THEMIS_INCARNATION_STALE') this.#replaced();
    if (machine !== this.#deps.place) return false;
    if (code === 'LEVEL_LOCKED') this.#forget();
    else this.stop();
    return true;
  }

  /** An operator stops the copy. Its work as the node is lost with it. */
  stop(): void {
    const original = this.#original;
    if (original === null) return;
    this.#deps.note(`the copy of node ${original.number} is removed`);
    this.#forget();
    original.healing.suffered('files');
    original.end('killed');
    original.restart();
  }

  #forget(): void {
    this.#original = null;
    this.#deps.place.retire();
  }

  #look(): void {
    const { place, scheduler } = this.#deps;
    if (this.#original === null) return;
    if (!this.#isCalm()) this.#lives = null;
    // The copy may have taken its name, or even one after that.
    if (this.#lives === null) this.#original.healing.suffered('files');
    if (place.node?.phase === 'ready') this.#replaced();
    scheduler.after(lookMs, () => this.#look());
  }

  #replaced(): void {
    const { fail } = this.#deps;
    const { number, healing } = this.#original as SimMachine;
    if (this.#lives !== null) fail(new Error(`twin: a copy took the place of node ${number}`));
    healing.suffered('files');
  }

  /** The node could always be heard, and the others asked. */
  #isCalm(): boolean {
    const { machines, land, scheduler } = this.#deps;
    return (
      machines.every(({ clock }, at) => {
        const isSame = clock === this.#lives?.[at];
        return isSame && (clock === null || clock.pausedUntilMs <= scheduler.nowMs);
      }) && !land.isCut
    );
  }
}
