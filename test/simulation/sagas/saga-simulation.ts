/**
 * Sagas over a process with a whole cluster in it, which is killed, damaged and starved like that
 * of the profile `engine`. In the end each saga has ended as its caller was told, with every effect
 * once.
 */
import type { ClusterStore } from '../../../src/cluster/member/embedded/cluster-store.ts';
import { Sagas, silentSagaMeter } from '../../../src/protocols/saga/index.ts';
import type { LoadedKernel } from '../../../src/runtime/kernel/index.ts';
import type { EngineProcess } from '../engine/engine-process.ts';
import type { EngineSwarm } from '../engine/engine-swarm.ts';
import { ProcessTrial, type StoreTrial, type StoreUser } from '../engine/process-trial.ts';
import type { SimulationOptions, SimulationResult } from '../simulation-result.ts';
import { SagaClient } from './saga-client.ts';
import {
  accounts,
  LedgerService,
  type LedgerTx,
  ledgerDatabase,
  startBalance,
  transferSaga,
} from './saga-ledger.ts';

const clientsMax = 3;
/** Most of a saga is writes; more of them show little more, and take long. */
const thinkMsMin = 20;

export function simulateSagas(options: SimulationOptions, kernel: LoadedKernel): SimulationResult {
  const adapt = (drawn: EngineSwarm): EngineSwarm => {
    const thinkMs = Math.max(drawn.thinkMs, thinkMsMin);
    return { ...drawn, thinkMs, safetyMs: drawn.safetyMs / 2 };
  };
  return new ProcessTrial(options, kernel, adapt, (trial) => new SagaUser(trial)).run();
}

class SagaUser implements StoreUser {
  readonly livenessMs = 120_000;
  readonly #trial: StoreTrial;
  readonly #service = new LedgerService();
  readonly #clients: readonly SagaClient[];
  /** How each saga ended, as its caller was told. */
  readonly #ended = new Map<string, boolean>();
  #life: { readonly process: EngineProcess; readonly sagas: Sagas<LedgerTx> } | null = null;

  constructor(trial: StoreTrial) {
    this.#trial = trial;
    const { swarm, random, scheduler, fail } = trial;
    this.#clients = Array.from({ length: Math.min(swarm.clients, clientsMax) }, (_, i) => {
      return new SagaClient({
        name: `client-${i}`,
        random: random.stream(`client ${i}`),
        scheduler,
        thinkMs: swarm.thinkMs,
        sagas: () => this.#sagasOfProcess(),
        ended: (id, isDone) => this.#ended.set(id, isDone),
        fail,
      });
    });
  }

  get operations(): number {
    return this.#ended.size;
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

  whyNotHealed(): null {
    return null;
  }

  whyNotWhole(): null {
    return null;
  }

  closing(): void {
    void this.#life?.sagas.close();
  }

  async check(store: ClusterStore): Promise<string> {
    const open = (await this.#sagasOfProcess()?.list()) ?? [];
    if (open.length > 0) throw new Error(`sagas: ${open[0]?.id} is ${open[0]?.state}`);
    const values = await store.getMany(accounts.map((account) => Buffer.from(account)));
    const sum = values.reduce((total, value) => total + Number(value ?? startBalance), 0);
    if (sum !== accounts.length * startBalance) throw new Error(`sagas: accounts have ${sum}`);
    for (const [id, isDone] of this.#ended) {
      const key = `${id}/book`;
      const isBooked = this.#service.booked.has(key) && !this.#service.cancelled.has(key);
      if (isBooked !== isDone)
        throw new Error(`sagas: ${id} is done: ${isDone}, not at the service`);
    }
    return `${this.#ended.size} sagas ended`;
  }

  /** An application registers its sagas when the store is open. */
  #sagasOfProcess(): Sagas<LedgerTx> | null {
    const { host, scheduler } = this.#trial;
    const { process, store, clock } = host;
    if (process === null || store === null) return null;
    if (this.#life?.process === process) return this.#life.sagas;
    const isAlive = (): boolean => process.isAlive;
    const sagas = new Sagas<LedgerTx>({
      database: ledgerDatabase(store),
      clock,
      timers: clock.timers(isAlive),
      runner: `process ${scheduler.nowMs}`,
      isAlone: true,
      keepAlive: () => () => undefined,
      meter: () => silentSagaMeter,
    });
    sagas.register('transfer', transferSaga(this.#service, isAlive));
    this.#life = { process, sagas };
    return sagas;
  }
}
