/**
 * Something that uses the store of a process with a whole cluster in it, in virtual time, while the
 * process is killed, its nodes are stopped, and what it stands on fails. In the end all is healed,
 * and what the store has must be right. Beside simulation.ts, which has nodes of their own and less
 * below them.
 */
import type { ClusterStore } from '../../../src/cluster/member/embedded/cluster-store.ts';
import type { Random } from '../../../src/runtime/io/index.ts';
import type { LoadedKernel } from '../../../src/runtime/kernel/index.ts';
import type { Scheduler } from '../scheduler.ts';
import type { SimulationOptions, SimulationResult } from '../simulation-result.ts';
import { SimulationRun } from '../simulation-run.ts';
import { EngineFaults } from './engine-faults.ts';
import { EngineHost } from './engine-host.ts';
import { type EngineSwarm, engineSwarmOf, survivable } from './engine-swarm.ts';

export interface StoreUser {
  /** Operations so far. */
  readonly operations: number;
  readonly isBusy: boolean;
  /** How long each part of the recovery may take once all is healed. */
  readonly livenessMs: number;
  /** The process was killed: nobody answers. */
  lost(): void;
  /** Begins nothing any more. */
  stop(): void;
  /** Why the store must not be closed yet, although all is healed, or null. */
  whyNotHealed(store: ClusterStore): string | null;
  /** The store is closed, and opened again. */
  closing(): void;
  /** Why the store must not be checked yet, or null. */
  whyNotWhole(store: ClusterStore): string | null;
  /** Throws what is wrong; resolves to what there was to see. */
  check(store: ClusterStore): Promise<string>;
}

export interface StoreTrial {
  readonly random: Random;
  readonly scheduler: Scheduler;
  readonly swarm: EngineSwarm;
  readonly host: EngineHost;
  readonly fail: (error: unknown) => void;
}

export class ProcessTrial {
  readonly #run: SimulationRun;
  readonly #swarm: EngineSwarm;
  readonly #host: EngineHost;
  readonly #user: StoreUser;

  constructor(
    options: SimulationOptions,
    kernel: LoadedKernel,
    adapt: (swarm: EngineSwarm) => EngineSwarm,
    userOf: (trial: StoreTrial) => StoreUser,
  ) {
    const run = new SimulationRun(options);
    this.#run = run;
    const { seed, random, scheduler, trace, plan, fail } = run;
    const swarm = survivable(adapt(engineSwarmOf(random.stream('swarm'))));
    this.#swarm = swarm;
    const lost = (): void => this.#user.lost();
    this.#host = new EngineHost({ seed, random, swarm, scheduler, trace, kernel, lost, fail });
    scheduler.afterStep = () => this.#host.process?.checkInvariants();
    new EngineFaults(this.#host, swarm, scheduler, plan);
    this.#user = userOf({ random, scheduler, swarm, host: this.#host, fail });
  }

  run(): SimulationResult {
    const run = this.#run;
    run.guard(() => {
      run.scheduler.run(this.#swarm.safetyMs, () => run.hasFailed);
      if (!run.hasFailed) this.#recover();
    });
    this.#host.process?.kill();
    return run.result(this.#swarm, this.#user.operations);
  }

  #recover(): void {
    const run = this.#run;
    const user = this.#user;
    run.plan.end();
    this.#host.note('all is healed');
    this.#host.heal();
    user.stop();
    this.#until('all heals without a restart', (store) => user.whyNotHealed(store));
    // A node whose log has failed comes back with the next process.
    user.closing();
    run.wait(user.livenessMs, 'the store closes', this.#host.restart());
    this.#until('all is whole', (store) => {
      return user.isBusy ? 'a client waits' : user.whyNotWhole(store);
    });
    run.wait(user.livenessMs, 'everything is read', this.#check());
  }

  #until(what: string, whyNot: (store: ClusterStore) => string | null): void {
    this.#run.until(this.#user.livenessMs, what, () => {
      const { store } = this.#host;
      return store === null ? 'the store is not open' : whyNot(store);
    });
  }

  async #check(): Promise<void> {
    const { store } = this.#host;
    if (store === null) throw new Error('liveness: the store ended by itself');
    this.#host.note(await this.#user.check(store));
  }
}
