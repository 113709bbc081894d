/**
 * Healthy nodes, and one client in trouble while it scans and commits over all shards. A second
 * client uses the same keys, and so waits for the first one's locks. It also puts keys that nobody
 * else uses: the trouble may add little to those puts.
 */

import type { Themis } from '../../../src/index.ts';
import type { ProtocolName } from '../../../src/protocols/transaction/index.ts';
import { KiB, must } from '../../../src/runtime/base/index.ts';
import type { LoadedKernel } from '../../../src/runtime/kernel/index.ts';
import { SimulationRun } from '../simulation-run.ts';
import { IsolationHistory, IsolationUser, publicStoreOf } from './isolation-user.ts';
import { nodesSwarmOf } from './nodes-swarm.ts';
import { SimClientProcess } from './sim-client-process.ts';
import { SimLand } from './sim-land.ts';
import { SimMachine } from './sim-machine.ts';
import { whyNotVoters } from './whole-nodes.ts';

export const troubles = ['slow', 'far', 'stopped', 'dead'] as const;
export type Trouble = (typeof troubles)[number];

export interface BystanderResult {
  readonly failure: string | null;
  /** The longest put in each trouble, less the longest one while the cluster was idle. */
  readonly addedMs: ReadonlyMap<Trouble, number>;
}

const calm = {
  ...{ shards: 4, delayMaxMs: 2, syncMaxMs: 2, computeMaxMs: 0.5, computeDeath: 0, drift: 0 },
  ...{ bufferBytes: 1024 * KiB, snapshotLogBytes: 64 * KiB },
};
const livenessMs = 60_000;
/** Until the leaders are in their places: together or apart, as the seed says. */
const settleMs = 6_000;
const phaseMs = 2_000;
const putEveryMs = 25;
const farMs = 300;
const lockedKeys = Array.from({ length: 8 }, (_, at) => `locked/${at}`);

export class BystanderSimulation {
  readonly #run: SimulationRun;
  readonly #land: SimLand;
  readonly #machines: readonly SimMachine[];
  readonly #history: IsolationHistory;
  readonly #healthy: SimClientProcess;
  readonly #troubled: SimClientProcess;
  #user: IsolationUser | null = null;
  #puts = 0;

  constructor(seed: number, protocol: ProtocolName, kernel: LoadedKernel) {
    const run = new SimulationRun({ seed, profile: 'nodes' });
    this.#run = run;
    const { random, scheduler, trace, note, fail } = run;
    const swarm = { ...nodesSwarmOf(random.stream('swarm')), ...calm };
    const land = new SimLand({ ...swarm, scheduler, trace, random: random.stream('net') });
    this.#land = land;
    const shared = { scheduler, land, note, fail };
    const ended = (_: SimMachine, error: unknown) => fail(error);
    const deps = { ...shared, swarm, kernel, seed, random, ended, times: random.stream('times') };
    this.#machines = [1, 2, 3].map((number) => new SimMachine(number, deps));
    for (const machine of this.#machines) machine.start();
    const places = this.#machines.map(({ address }) => address);
    const clientOf = (name: string, lost: () => void) => {
      const own = { name, places, lost, kernel: kernel.kernel, random: random.stream(name) };
      return new SimClientProcess({ ...shared, ...own });
    };
    this.#healthy = clientOf('healthy', () => undefined);
    this.#troubled = clientOf('troubled', () => this.#user?.lost());
    this.#history = new IsolationHistory({ scheduler, random, protocol, fail });
  }

  run(): BystanderResult {
    const run = this.#run;
    const { scheduler } = run;
    const addedMs = new Map<Trouble, number>();
    run.guard(() => {
      run.until(livenessMs, 'a cluster is founded', () => whyNotVoters(this.#machines));
      scheduler.run(scheduler.nowMs + settleMs);
      const store = must(this.#healthy.store, 'the client is connected');
      const db = publicStoreOf(store, scheduler);
      // Opens the sessions.
      this.#longestPutMs(db, 300);
      const idleMs = this.#longestPutMs(db, 1_000);
      const neighbour = new IsolationUser(this.#history, this.#healthy, [0, 1]);
      const user = new IsolationUser(this.#history, this.#troubled, [2, 3, 4]);
      this.#user = user;
      const endLocking = this.#lock(db);
      for (const trouble of troubles) {
        const end = this.#begin(trouble, user);
        addedMs.set(trouble, this.#longestPutMs(db, phaseMs) - idleMs);
        end();
      }
      endLocking();
      for (const one of [neighbour, user]) one.stop();
      const whyBusy = () => (neighbour.isBusy || user.isBusy ? 'one waits' : null);
      run.until(livenessMs, 'clients are answered', whyBusy);
      run.wait(livenessMs, 'everything is read', this.#history.check(store));
    });
    for (const machine of this.#machines) machine.end('killed');
    return { failure: run.failure, addedMs };
  }

  /**
   * The troubled client writes one batch over all shards after the other, and the healthy one puts
   * keys of that batch. Returns the function that ends both.
   */
  #lock(healthy: Promise<Themis>): () => void {
    const { scheduler, fail } = this.#run;
    const batch = lockedKeys.map((key) => ({ type: 'put', key, value: 'batch' }) as const);
    let [writing, puts] = [null as object | null, 0];
    const endBatches = this.#every(20, () => {
      const { store } = this.#troubled;
      if (store === null || writing === store) return;
      writing = store;
      void publicStoreOf(store, scheduler)
        .then((db) => db.batch(batch))
        // A client in trouble may miss its deadline.
        .catch(() => undefined)
        .then(() => {
          if (writing === store) writing = null;
        });
    });
    const endPuts = this.#every(90, () => {
      const key = must(lockedKeys[puts++ % lockedKeys.length], 'a key');
      healthy.then((db) => db.put(key, 'put')).catch(fail);
    });
    return () => {
      endBatches();
      endPuts();
    };
  }

  /** Returns the function that ends the trouble. */
  #begin(trouble: Trouble, user: IsolationUser): () => void {
    const client = this.#troubled;
    const { scheduler } = this.#run;
    switch (trouble) {
      case 'slow': {
        const usual = user.pauseMsMax;
        user.pauseMsMax = 600;
        return () => {
          user.pauseMsMax = usual;
        };
      }
      case 'far':
        this.#moveAway(farMs);
        return () => this.#moveAway(0);
      case 'stopped':
        return this.#every(470, () => {
          if (client.clock !== null) client.clock.pausedUntilMs = scheduler.nowMs + 400;
        });
      case 'dead':
        return this.#every(310, () => {
          client.vanish();
          client.start();
        });
    }
  }

  #moveAway(byMs: number): void {
    const { name } = this.#troubled;
    for (const { address } of this.#machines) {
      this.#land.delay(name, address, byMs);
      this.#land.delay(address, name, byMs);
    }
  }

  #every(periodMs: number, task: () => void): () => void {
    const { scheduler } = this.#run;
    const ring = (): void => {
      next = scheduler.after(periodMs, ring);
      task();
    };
    let next = scheduler.after(periodMs, ring);
    return () => {
      next.isCancelled = true;
    };
  }

  /** Puts new keys at a fixed rate, whatever the answers take, and waits for all of them. */
  #longestPutMs(db: Promise<Themis>, forMs: number): number {
    const run = this.#run;
    const { scheduler } = run;
    let [longestMs, waiting] = [0, 0];
    const put = async (): Promise<void> => {
      const beganMs = scheduler.nowMs;
      waiting++;
      await (await db).put(`free/${this.#puts++}`, 'value');
      waiting--;
      longestMs = Math.max(longestMs, scheduler.nowMs - beganMs);
    };
    const end = this.#every(putEveryMs, () => void put().catch(run.fail));
    scheduler.run(scheduler.nowMs + forMs, () => run.hasFailed);
    end();
    run.until(livenessMs, 'puts are answered', () => (waiting > 0 ? 'one waits' : null));
    return longestMs;
  }
}
