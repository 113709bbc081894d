/** Clients of all kinds over a process with a whole cluster in it: everything must be there. */

import type { ClusterStore } from '../../../src/cluster/member/embedded/cluster-store.ts';
import type { ProtocolName } from '../../../src/protocols/transaction/index.ts';
import type { LoadedKernel } from '../../../src/runtime/kernel/index.ts';
import {
  ClientRecorder,
  type KeyValueInput,
  type KeyValueOutput,
} from '../../../src/tools/checker/index.ts';
import { checkHistory } from '../check-history.ts';
import type { SimulationOptions, SimulationResult } from '../simulation-result.ts';
import { EngineClient, twins } from './engine-client.ts';
import { type EngineSwarm, withRestarts } from './engine-swarm.ts';
import { OneNodeOracle } from './one-node-oracle.ts';
import { ProcessTrial, type StoreTrial, type StoreUser } from './process-trial.ts';
import { checkReplicas, whyNotEven, whyNotWhole } from './whole-cluster.ts';

const momentMs = 50;

export function simulateEngine(options: SimulationOptions, kernel: LoadedKernel): SimulationResult {
  const protocol = options.profile === 'percolator' ? options.profile : null;
  const adapt = (drawn: EngineSwarm): EngineSwarm => {
    if (options.profile === 'restarts') return withRestarts(drawn);
    return protocol === null ? drawn : { ...drawn, shards: Math.max(2, drawn.shards) };
  };
  return new ProcessTrial(options, kernel, adapt, (trial) => {
    return new EngineClients(trial, kernel, protocol);
  }).run();
}

class EngineClients implements StoreUser {
  readonly livenessMs = 60_000;
  readonly whyNotWhole = whyNotWhole;
  readonly #trial: StoreTrial;
  readonly #kernel: LoadedKernel;
  readonly #keys: readonly string[];
  readonly #recorder: ClientRecorder<KeyValueInput, KeyValueOutput>;
  readonly #clients: readonly EngineClient[];
  operations = 0;
  #processes = 0;

  constructor(trial: StoreTrial, kernel: LoadedKernel, protocol: ProtocolName | null) {
    this.#trial = trial;
    this.#kernel = kernel;
    const { scheduler, swarm, random, host, fail } = trial;
    const keys = Array.from({ length: swarm.keys }, (_, i) => `k${i}`);
    const recorder = new ClientRecorder<KeyValueInput, KeyValueOutput>(() => {
      return Math.round(scheduler.nowMs * 1e6);
    });
    this.#keys = keys;
    this.#recorder = recorder;
    const { onlyNode: node, thinkMs, valueBytesMax } = swarm;
    const store = (): ClusterStore | null => host.store;
    if (node !== 0) new OneNodeOracle({ scheduler, store, node, fail });
    this.#clients = Array.from({ length: swarm.clients }, (_, i) => {
      return new EngineClient({
        ...{ scheduler, recorder, thinkMs, protocol, keys, valueBytesMax, store, fail },
        random: random.stream(`client ${i}`),
        nextProcess: () => this.#processes++,
        isStrict: node !== 0,
        answered: () => {
          this.operations++;
        },
      });
    });
  }

  get isBusy(): boolean {
    return this.#clients.some(({ isBusy }) => isBusy);
  }

  lost(): void {
    for (const client of this.#clients) client.lost();
  }

  stop(): void {
    for (const client of this.#clients) client.stop();
  }

  whyNotHealed(store: ClusterStore): string | null {
    return this.isBusy ? 'a client waits' : whyNotEven(store);
  }

  closing(): void {}

  /** Every replica has the same, and it is what the history says. */
  async check(store: ClusterStore): Promise<string> {
    const { scheduler, host } = this.#trial;
    const ports = { fileSystem: host.disk.files, kernel: this.#kernel.kernel };
    const moment = () => new Promise<void>((resolve) => scheduler.after(momentMs, resolve));
    const found = await checkReplicas(store, ports, moment);
    for (const key of [...this.#keys, ...twins]) {
      const id = this.#recorder.invoke(this.#processes++, { f: 'get', key });
      this.#recorder.ok(id, found.get(key)?.toString() ?? null);
    }
    return checkHistory(this.#recorder);
  }
}
