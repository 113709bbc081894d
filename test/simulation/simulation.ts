/**
 * A whole cluster in one thread and in virtual time, decided by one seed: a phase in which faults
 * happen and nothing may be broken, then one in which all is healed and everything must recover
 * (TigerBeetle's VOPR: safety, then liveness). docs/internals/SIMULATION.md says what is and is not
 * real.
 */

import type { RandomStream } from '../../src/runtime/io/index.ts';
import { type Kernel, type LoadedKernel, loadKernel } from '../../src/runtime/kernel/index.ts';
import {
  ClientRecorder,
  type KeyValueInput,
  type KeyValueOutput,
} from '../../src/tools/checker/index.ts';
import { ArchiveSimulation } from './archive/archive-simulation.ts';
import { checkHistory } from './check-history.ts';
import { Cluster } from './cluster.ts';
import { withoutMachine } from './determinism-guard.ts';
import { simulateEngine } from './engine/engine-simulation.ts';
import { Faults } from './faults.ts';
import { withInvariants } from './invariant-checks.ts';
import { NodesSimulation } from './nodes/nodes-simulation.ts';
import { Operator } from './operator.ts';
import { Oracles } from './oracles.ts';
import { excessOf, whyUnsettled } from './recovery.ts';
import { simulateSagas } from './sagas/saga-simulation.ts';
import { SimClient } from './sim-client.ts';
import type { SimulationOptions, SimulationResult } from './simulation-result.ts';
import { SimulationRun } from './simulation-run.ts';
import { type Swarm, swarmOf } from './swarm.ts';
import { simulateTransactions } from './transactions/transaction-simulation.ts';
import { ValuesSimulation } from './values/values-simulation.ts';

const livenessMs = 40_000;

let kernel: LoadedKernel | null = null;

export class Simulation {
  readonly #run: SimulationRun;
  readonly #swarm: Swarm;
  readonly #faults: Faults;
  readonly #oracles: Oracles;
  readonly #cluster: Cluster;
  readonly #recorder: ClientRecorder<KeyValueInput, KeyValueOutput>;
  readonly #clients: SimClient[];
  #isSafetyPhase = true;
  #answered = 0;
  #processes = 0;

  constructor(options: SimulationOptions, kernel: Kernel) {
    const run = new SimulationRun(options);
    this.#run = run;
    const { seed, random, scheduler, trace, plan, fail } = run;
    const swarm = swarmOf(random.stream('swarm'), options.profile);
    const oracles = new Oracles(swarm.groups);
    this.#swarm = swarm;
    this.#oracles = oracles;
    const around = { seed, random, swarm, scheduler, trace, kernel, oracles, fail };
    this.#cluster = new Cluster(around);
    this.#faults = new Faults(this.#cluster, scheduler, swarm, plan);
    new Operator(this.#cluster, scheduler, swarm).begin();
    this.#recorder = new ClientRecorder(() => Math.round(scheduler.nowMs * 1e6));
    this.#clients = Array.from({ length: swarm.clients }, (_, i) =>
      this.#newClient(random.stream(`client ${i}`)),
    );
  }

  run(): SimulationResult {
    const run = this.#run;
    const { safetyMs } = this.#swarm;
    run.guard(() => {
      run.scheduler.run(safetyMs, () => run.hasFailed);
      if (run.hasFailed) return;
      this.#heal();
      run.until(livenessMs, 'all recovers', () => this.#whyUnsettled());
      if (!run.hasFailed) this.#checkEnd();
    });
    this.#cluster.end();
    return run.result(this.#swarm, this.#answered);
  }

  #newClient(random: RandomStream): SimClient {
    const { thinkMs, keys, groups } = this.#swarm;
    return new SimClient({
      scheduler: this.#run.scheduler,
      random,
      recorder: this.#recorder,
      thinkMs,
      keys,
      groups,
      oracles: this.#oracles,
      check: (oracle) => this.#run.guard(oracle),
      nodes: () => this.#cluster.lives(),
      nextProcess: () => this.#processes++,
      answered: () => {
        this.#answered++;
      },
    });
  }

  #heal(): void {
    this.#isSafetyPhase = false;
    this.#run.plan.end();
    this.#cluster.note('all is healed');
    this.#faults.heal();
    for (const client of this.#clients) client.stop();
  }

  /** Why not everything has recovered, or null. */
  #whyUnsettled(): string | null {
    if (this.#isSafetyPhase) return 'faults still happen';
    if (this.#clients.some(({ isBusy }) => isBusy)) return 'a client waits';
    return whyUnsettled(this.#cluster, this.#swarm.groups);
  }

  /** The history is linearizable, and every acknowledged write is present at the end. */
  #checkEnd(): void {
    const excess = excessOf(this.#cluster, this.#swarm);
    if (excess !== null) throw new Error(`limits: ${excess}`);
    for (const { name, machines } of this.#cluster.lives()) {
      for (const [group, machine] of machines) {
        this.#oracles.recovered(name.node, group, machine.index);
        for (let key = 0; key < this.#swarm.keys; key++) {
          const input = { f: 'get', key: `${group}:k${key}` } as const;
          const id = this.#recorder.invoke(this.#processes++, input);
          this.#recorder.ok(id, machine.get(input.key));
        }
      }
    }
    this.#cluster.note(checkHistory(this.#recorder));
  }
}

/**
 * Runs a seed. Only from a task of the event loop (`atTask`): between two events of a simulation
 * all microtasks must run, which they do not while others are running.
 */
export function simulate(options: SimulationOptions): SimulationResult {
  kernel ??= loadKernel();
  const loaded = kernel;
  const run = (): SimulationResult => {
    if (['engine', 'percolator', 'restarts'].includes(options.profile)) {
      return simulateEngine(options, loaded);
    }
    if (['nodes', 'reads', 'one-round', 'five', 'two-away', 'quiet'].includes(options.profile)) {
      return new NodesSimulation(options, loaded).run();
    }
    if (options.profile === 'values') return new ValuesSimulation(options, loaded).run();
    if (options.profile === 'archive') return new ArchiveSimulation(options, loaded).run();
    if (options.profile === 'sagas') return simulateSagas(options, loaded);
    if (options.profile === 'transactions') return simulateTransactions(options, loaded);
    return new Simulation(options, loaded.kernel).run();
  };
  return withoutMachine(() => withInvariants(run), options.say !== undefined);
}

/** Does work in a task of its own, where simulations can run. */
export function atTask<T>(work: () => T): Promise<T> {
  return new Promise((resolve, reject) => {
    setImmediate(() => {
      try {
        resolve(work());
      } catch (error) {
        reject(error);
      }
    });
  });
}
