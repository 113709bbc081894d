/** Healthy clusters of any size: the cost of a put, and that of an idle second. */

import type { ClientStore } from '../../../src/api/client/client-store.ts';
import { NodeProcess } from '../../../src/cluster/member/start/node-process.ts';
import type { Themis } from '../../../src/index.ts';
import { KiB, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import type { LoadedKernel } from '../../../src/runtime/kernel/index.ts';
import { seedOffset } from '../../fixtures/test-seed.ts';
import { location } from '../engine/engine-disk.ts';
import { SimulationRun } from '../simulation-run.ts';
import { publicStoreOf } from './isolation-user.ts';
import { nodesSwarmOf } from './nodes-swarm.ts';
import { SimClientProcess } from './sim-client-process.ts';
import { SimLand } from './sim-land.ts';
import { SimMachine } from './sim-machine.ts';
import { whyNotVoters } from './whole-nodes.ts';

/** Of all nodes together. */
export interface Cost {
  /** Writes to sockets that arrived. */
  readonly messages: number;
  /** Tasks of the scheduler: timers, arrivals, syncs and the tasks of threads. */
  readonly tasks: number;
}

export interface ScaleResult {
  /** With the heartbeats and the gossip that go on meanwhile. */
  readonly put: Cost;
  /** Of one node, in a second. */
  readonly idle: Cost;
  /** Folders of states, on all nodes. */
  readonly states: number;
}

export interface SimSite {
  readonly db: Themis;
  readonly store: ClientStore;
  readonly client: SimClientProcess;
  readonly machines: readonly SimMachine[];
  readonly land: SimLand;
  /** Lets time pass until the call has its result. */
  answer<Result>(call: () => Promise<Result>): Result;
  pass(ms: number): void;
}

const healthy = {
  ...{ delayMaxMs: 1, syncMaxMs: 1, computeMaxMs: 0.5, computeDeath: 0, drift: 0 },
  ...{ bufferBytes: 1024 * KiB, snapshotLogBytes: 1024 * KiB, nodeLostMs: 600_000 },
  // The journals of 256 groups fill several small segments, and would be written again forever.
  segmentBytes: 4096 * KiB,
  areBusy: false,
};
const livenessMs = 120_000;
/** A whole cycle of a calm node's duties. */
const idleMs = limits.calmDutyRounds * limits.gossipMs;
const loadMs = 1_000;
const placingMs = 4 * limits.gossipMs;

class CountingLand extends SimLand {
  messages = 0;

  override arrived(): void {
    this.messages++;
  }
}

export class ScaleSimulation {
  readonly #run = new SimulationRun({ seed: 1 + seedOffset, profile: 'nodes' });
  readonly #land: CountingLand;
  readonly #machines: readonly SimMachine[];
  readonly #client: SimClientProcess;
  readonly #shards: number;
  readonly #isObserved: boolean;

  /** Without `isObserved` the nodes collect no reports and write no probes. */
  constructor(nodes: number, shards: number, kernel: LoadedKernel, isObserved = true) {
    const { random, scheduler, trace, note, fail, seed } = this.#run;
    const swarm = { ...nodesSwarmOf(random.stream('swarm')), ...healthy, nodes, shards };
    const land = new CountingLand({ ...swarm, scheduler, trace, random: random.stream('net') });
    this.#land = land;
    this.#shards = shards;
    this.#isObserved = isObserved;
    const shared = { scheduler, land, note, fail };
    const ended = (_: SimMachine, error: unknown) => fail(error);
    const times = random.stream('times');
    const deps = { ...shared, swarm, kernel, seed, random, ended, times, isObserved };
    this.#machines = Array.from({ length: nodes }, (_, at) => new SimMachine(at + 1, deps));
    // Not all at one time, or their timers would be in phase.
    for (const one of this.#machines) scheduler.after(one.number * 1.37, () => one.start());
    const places = this.#machines.slice(0, 3).map(({ address }) => address);
    const own = { name: 'client', places, kernel: kernel.kernel, random: random.stream('client') };
    this.#client = new SimClientProcess({ ...shared, ...own, lost: () => undefined });
  }

  /** Each node gets `putsOfNode` puts in a second, on average. Throws the first failure. */
  run(putsOfNode: number): ScaleResult {
    const nodes = this.#machines.length;
    this.#found();
    const idle = this.#cost((nodes * idleMs) / 1000, () => this.#pass(idleMs));
    // Opens the sessions.
    this.#put(8 * this.#shards);
    const put = this.#cost(nodes * putsOfNode, () => this.#put(nodes * putsOfNode));
    const folders = this.#machines.flatMap(({ disk }) => disk.files.list(`${location}/shards`));
    for (const machine of this.#machines) machine.end('killed');
    return { put, idle, states: folders.length };
  }

  /** Gives `work` the settled cluster and a client that has written to every shard. */
  use<T>(work: (site: SimSite) => T): T {
    const { scheduler, fail } = this.#run;
    const answer = <Result>(call: () => Promise<Result>): Result => {
      const results: Result[] = [];
      scheduler.after(0, () => void call().then((result) => results.push(result), fail));
      scheduler.run(scheduler.nowMs + livenessMs, () => results.length > 0 || this.#run.hasFailed);
      if (results.length === 0) throw new Error(this.#run.failure ?? 'liveness: a call waits');
      return results[0] as Result;
    };
    try {
      this.#found();
      this.#put(8 * this.#shards);
      const [client, machines, land] = [this.#client, this.#machines, this.#land];
      const store = must(client.store, 'the client is connected');
      const db = answer(() => publicStoreOf(store, scheduler));
      const result = work({
        db,
        store,
        client,
        machines,
        land,
        answer,
        pass: (ms) => this.#pass(ms),
      });
      if (this.#run.failure !== null) throw new Error(this.#run.failure);
      return result;
    } finally {
      for (const machine of this.#machines) machine.end('killed');
    }
  }

  #found(): void {
    this.#until('a cluster is founded', () => {
      return this.#machines.every(({ isUsed }) => isUsed) ? whyNotVoters(this.#machines) : 'starts';
    });
    // They first move the leaders to their places. Only an observed node then becomes calm.
    if (!this.#isObserved) {
      this.#pass(placingMs);
      return;
    }
    this.#until('the nodes are calm', () => {
      const restless = this.#machines.find(
        ({ node }) => !(node instanceof NodeProcess && node.isCalm),
      );
      return restless === undefined ? null : `machine ${restless.number} is not`;
    });
  }

  #cost(count: number, work: () => void): Cost {
    const { scheduler } = this.#run;
    const [messages, tasks] = [this.#land.messages, scheduler.count];
    work();
    return {
      messages: (this.#land.messages - messages) / count,
      tasks: (scheduler.count - tasks) / count,
    };
  }

  /** At even intervals, whatever the answers take. */
  #put(count: number): void {
    const { scheduler, fail } = this.#run;
    const db = publicStoreOf(must(this.#client.store, 'the client is connected'), scheduler);
    let waiting = count;
    for (let at = 0; at < count; at++) {
      scheduler.after((at * loadMs) / count, () => {
        db.then((open) => open.put(`key/${at}`, 'value')).then(() => waiting--, fail);
      });
    }
    this.#pass(loadMs);
    this.#until('puts are answered', () => (waiting > 0 ? `${waiting} wait` : null));
  }

  /** Asks seldom: the answer takes long in a large cluster. */
  #until(what: string, whyNot: () => string | null): void {
    const endMs = this.#run.scheduler.nowMs + livenessMs;
    for (let why = whyNot(); why !== null; why = whyNot()) {
      if (this.#run.scheduler.nowMs > endMs) throw new Error(`liveness: ${what}: ${why}`);
      this.#pass(50);
    }
  }

  #pass(ms: number): void {
    const run = this.#run;
    run.scheduler.run(run.scheduler.nowMs + ms, () => run.hasFailed);
    if (run.failure !== null) throw new Error(run.failure);
  }
}
