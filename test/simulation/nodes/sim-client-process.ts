/** A process of users: a client of the cluster with a router of its own, which may vanish. */

import type { ClientStore } from '../../../src/api/client/client-store.ts';
import { openClientStore } from '../../../src/api/client/open-client-store.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import {
  backgroundFilesOver,
  nodeJsonCalls,
  type RandomStream,
  seededRandom,
  systemNames,
} from '../../../src/runtime/io/index.ts';
import type { Kernel } from '../../../src/runtime/kernel/index.ts';
import { MemoryFileSystem } from '../../doubles/index.ts';
import type { Scheduler } from '../scheduler.ts';
import { SimClock } from '../sim-clock.ts';
import type { SimLand } from './sim-land.ts';
import { SimLife } from './sim-life.ts';

export interface ClientProcessDeps {
  readonly name: string;
  readonly scheduler: Scheduler;
  readonly land: SimLand;
  readonly kernel: Kernel;
  readonly random: RandomStream;
  readonly places: readonly string[];
  /** The option of `connect`. */
  readonly timeoutMs?: number | undefined;
  readonly readPreference?: 'nearest' | undefined;
  readonly note: (what: string) => void;
  /** Nobody answers the users of the process any more. */
  readonly lost: () => void;
  readonly fail: (error: unknown) => void;
}

/** How long a client tries to connect before it says why it cannot. */
const connectMs = 20_000;
const openMs = 100;

export class SimClientProcess {
  readonly #deps: ClientProcessDeps;
  #life: SimLife | null = null;
  #store: ClientStore | null = null;

  constructor(deps: ClientProcessDeps) {
    this.#deps = deps;
    this.start();
  }

  get name(): string {
    return this.#deps.name;
  }

  get timeoutMs(): number | undefined {
    return this.#deps.timeoutMs;
  }

  get clock(): SimClock | null {
    return this.#life?.clock ?? null;
  }

  /** Null before it is connected. */
  get store(): ClientStore | null {
    return this.#store;
  }

  start(): void {
    if (this.#life !== null) return;
    const { scheduler, name } = this.#deps;
    const life = new SimLife(name, new SimClock(scheduler, 1, 0));
    this.#life = life;
    this.#open(life);
  }

  /** The process ends without a word. */
  vanish(): void {
    if (this.#life === null) return;
    this.#deps.note(`${this.name} vanishes`);
    this.#life.end();
    this.#deps.land.ended(this.#life, 'killed');
    this.#life = null;
    this.#store = null;
    this.#deps.lost();
  }

  heal(): void {
    this.start();
    if (this.clock !== null) this.clock.pausedUntilMs = 0;
  }

  #open(life: SimLife): void {
    const { places, kernel, random, land, timeoutMs, readPreference, note, fail } = this.#deps;
    const { clock, timers } = life;
    const machine = {
      kernel,
      clock,
      timers,
      random: seededRandom(random.u32()),
      keepAlive: () => () => undefined,
      files: backgroundFilesOver(new MemoryFileSystem()),
      // Asked for names only, and the places are addresses.
      names: systemNames(),
      calls: nodeJsonCalls(),
      dial: land.dialOf(life),
    };
    const options = { insecure: true, timeoutMs, readPreference };
    openClientStore(places, options, connectMs, machine).then(
      (store) => {
        if (this.#life !== life) return;
        note(`${this.name} is connected`);
        this.#store = store;
      },
      (error: unknown) => {
        if (this.#life !== life) return;
        note(`${this.name} cannot connect: ${error}`);
        if (codeOf(error) !== 'THEMIS_UNAVAILABLE') fail(error);
        timers.after(openMs, () => this.#open(life));
      },
    );
  }
}
