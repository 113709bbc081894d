/** Healthy nodes, three by default, and one client in virtual time, for tests that choose their own faults. */

import type { Themis } from '../../../src/index.ts';
import { MetadataClient, RpcClient } from '../../../src/network/rpc/index.ts';
import type { ClusterChange } from '../../../src/protocols/metadata/index.ts';
import { KiB, must } from '../../../src/runtime/base/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import { seedOffset } from '../../fixtures/test-seed.ts';
import { withoutMachine } from '../determinism-guard.ts';
import { SimClock } from '../sim-clock.ts';
import { atTask } from '../simulation.ts';
import { SimulationRun } from '../simulation-run.ts';
import { publicStoreOf } from './isolation-user.ts';
import { nodesSwarmOf } from './nodes-swarm.ts';
import { SimClientProcess } from './sim-client-process.ts';
import { SimLand } from './sim-land.ts';
import { SimLife } from './sim-life.ts';
import { type MachineDeps, SimMachine } from './sim-machine.ts';
import { whyNotVoters } from './whole-nodes.ts';

const healthy = {
  ...{ nodes: 3, shards: 4, delayMaxMs: 2, syncMaxMs: 2, computeMaxMs: 0.5, computeDeath: 0 },
  ...{ drift: 0, bufferBytes: 1024 * KiB, snapshotLogBytes: 1024 * KiB, nodeLostMs: 600_000 },
};
const livenessMs = 60_000;
/** Until the nodes have placed their leaders. */
const settleMs = 6_000;
const kernel = loadKernel();

interface Chosen extends Partial<MachineDeps> {
  /** Busy nodes spread their leaders. */
  readonly layout?: Partial<
    Pick<MachineDeps['swarm'], 'shards' | 'areBusy' | 'segmentBytes' | 'ringBytes'> &
      Pick<
        MachineDeps['swarm'],
        'nodes' | 'zones' | 'nodeLostMs' | 'leadingLast' | 'snapshotLogBytes'
      > &
      Pick<MachineDeps['swarm'], 'delayMaxMs' | 'syncMaxMs' | 'computeMaxMs'>
  >;
}

export class DirectedCluster {
  readonly run: SimulationRun;
  readonly land: SimLand;
  readonly machines: SimMachine[] = [];
  readonly client: SimClientProcess;
  readonly db: Themis;
  readonly #deps: MachineDeps;

  /** Runs `script` on a new cluster. Rejects with its failure, or that of a node, and the seed. */
  static async with(
    seed: number,
    script: (cluster: DirectedCluster) => void,
    engine: MachineDeps['engine'] = {},
    more: Pick<Chosen, 'isObserved' | 'archiverFor' | 'layout' | 'hasLoopReader'> = {},
  ): Promise<void> {
    const run = new SimulationRun({ seed: seed + seedOffset, profile: 'nodes' });
    const simulate = (): void => {
      const cluster = new DirectedCluster(run, { engine, ...more });
      script(cluster);
      for (const machine of cluster.machines) machine.end('killed');
    };
    await atTask(() => withoutMachine(() => run.guard(simulate)));
    if (run.failure !== null) throw new Error(`seed ${run.seed}: ${run.failure}`);
  }

  private constructor(run: SimulationRun, { layout, ...chosen }: Chosen) {
    const { random, scheduler, trace, note, fail, seed } = run;
    const swarm = { ...nodesSwarmOf(random.stream('swarm')), ...healthy, ...layout };
    this.run = run;
    this.land = new SimLand({ ...swarm, scheduler, trace, random: random.stream('net') });
    const shared = { scheduler, land: this.land, note, fail };
    const ended = (_: SimMachine, error: unknown) => (error === null ? undefined : fail(error));
    const times = random.stream('times');
    this.#deps = { ...shared, swarm, kernel, seed, random, ended, times, ...chosen };
    while (this.machines.length < swarm.nodes) this.addMachine();
    const places = this.machines.map(({ address }) => address);
    const own = { name: 'client', places, kernel: kernel.kernel, random: random.stream('client') };
    this.client = new SimClientProcess({ ...shared, ...own, lost: () => undefined });
    this.whenWhole();
    this.pass(settleMs);
    this.db = this.wait(publicStoreOf(must(this.client.store, 'it is connected'), scheduler));
  }

  get nowMs(): number {
    return this.run.scheduler.nowMs;
  }

  /** Starts a node on a new machine. After the founders, it joins the cluster. */
  addMachine(): SimMachine {
    const machine = new SimMachine(this.machines.length + 1, this.#deps);
    this.machines.push(machine);
    machine.start();
    return machine;
  }

  pass(ms: number): void {
    this.run.scheduler.run(this.nowMs + ms, () => this.run.hasFailed);
  }

  /** Lets time pass until the promise settles, and returns or throws its result. */
  wait<T>(work: Promise<T>): T {
    const ends: (() => T)[] = [];
    work.then(
      (value) => ends.push(() => value),
      (error: unknown) =>
        ends.push(() => {
          throw error;
        }),
    );
    this.run.until(livenessMs, 'a call ends', () => (ends.length > 0 ? null : 'it waits'));
    return must(ends[0], 'no node has failed')();
  }

  whenWhole(): void {
    this.run.until(livenessMs, 'all nodes vote', () => whyNotVoters(this.machines));
  }

  leaderOf(shard: number): SimMachine {
    const leads = ({ node }: SimMachine) =>
      node?.status().groups.some(({ group, role }) => group === shard && role === 'leader');
    this.run.until(livenessMs, 'an election', () => (this.machines.some(leads) ? null : 'none'));
    return must(this.machines.find(leads), 'a node leads');
  }

  /** Asks the leader of the metadata shard, as an operator does. */
  change(change: ClusterChange): Promise<void> {
    const life = new SimLife('operator', new SimClock(this.run.scheduler, 1, 0));
    const dial = this.land.dialOf(life);
    const rpc = new RpcClient({ certificates: null, timers: life.timers, dial });
    return new MetadataClient(rpc.channel(this.leaderOf(0).address)).change(change);
  }

  /** Stops a process, as SIGSTOP does. */
  pause({ clock }: SimMachine, ms: number): void {
    must(clock, 'the node runs').pausedUntilMs = this.nowMs + ms;
  }

  /** Calls `work` in `count` loops. The result ends them, and returns the number of calls. */
  repeat(count: number, work: (loop: number) => Promise<unknown>): () => number {
    let [isOver, calls] = [false, 0];
    const loops = Array.from({ length: count }, async (_, loop) => {
      for (; !isOver; calls++) await work(loop);
    });
    const ended = Promise.all(loops).catch(this.run.fail);
    return () => {
      isOver = true;
      this.wait(ended);
      return calls;
    };
  }
}
