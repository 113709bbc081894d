/**
 * The machine that processes run on, one after the other: starts them, kills them, and says what
 * befalls their disk in between.
 */

import type { ClusterStore } from '../../../src/cluster/member/embedded/cluster-store.ts';
import { codeOf, messageOf } from '../../../src/runtime/base/index.ts';
import type { Random, RandomStream } from '../../../src/runtime/io/index.ts';
import type { LoadedKernel } from '../../../src/runtime/kernel/index.ts';
import type { Scheduler } from '../scheduler.ts';
import { SimClock } from '../sim-clock.ts';
import { SimNetwork } from '../sim-network.ts';
import type { Trace } from '../trace.ts';
import { EngineDisk } from './engine-disk.ts';
import { EngineProcess } from './engine-process.ts';
import type { EngineSwarm } from './engine-swarm.ts';
import { HealingOracle, type Repair } from './healing-oracle.ts';
import { befall, forget } from './misfortune.ts';
import { whyNotAgreed, whyNotVoters } from './whole-cluster.ts';

export interface HostAround {
  readonly seed: number;
  readonly random: Random;
  readonly swarm: EngineSwarm;
  readonly scheduler: Scheduler;
  readonly trace: Trace;
  readonly kernel: LoadedKernel;
  /** The process has ended: whoever waits for it never hears. */
  readonly lost: () => void;
  readonly fail: (error: unknown) => void;
}

/** Errors with which an open may fail during faults. */
const refusals: ReadonlySet<string> = new Set([
  'THEMIS_UNAVAILABLE',
  'THEMIS_OVERLOADED',
  'THEMIS_OUTCOME_UNKNOWN',
  'THEMIS_TASK_FAILED',
  'THEMIS_DISK_FULL',
  'THEMIS_IO',
  'THEMIS_LOG_FAILED',
  'THEMIS_STATE_CORRUPT',
]);
const restartMs = 200;

export class EngineHost {
  readonly network: SimNetwork;
  disk = new EngineDisk();
  process: EngineProcess | null = null;
  clock: SimClock;
  readonly #around: HostAround;
  /** By the number of the node, from 1. */
  readonly #healing: readonly HealingOracle[];
  readonly #times: RandomStream;
  readonly #crashes: RandomStream;
  #older: EngineDisk | null = null;
  /** No fault happens any more. */
  isHealed = false;
  #isStartPlanned = false;
  #wasOpen = false;
  /** The node that may lack what the others have; null: all have to be whole first. */
  #weak: number | null = null;

  constructor(around: HostAround) {
    const { random, scheduler, swarm } = around;
    this.#around = around;
    this.#times = random.stream('times');
    this.#crashes = random.stream('crashes');
    this.network = new SimNetwork(scheduler, random.stream('net'), swarm);
    this.#healing = Array.from({ length: swarm.replicas + 1 }, (_, node) => {
      const oracle = new HealingOracle(`node ${node}`, around.fail);
      if (swarm.computeDeath > 0) oracle.suffered('state');
      return oracle;
    });
    this.clock = this.#newClock();
    this.start();
  }

  get store(): ClusterStore | null {
    return this.process?.store ?? null;
  }

  /** The node of which this folder is. */
  healingOf(directory: string): HealingOracle {
    const node = Number(/node-(\d+)/.exec(directory)?.[1] ?? 0);
    return this.#healing[node] as HealingOracle;
  }

  note(what: string): void {
    this.#around.trace.note(this.#around.scheduler.nowMs, what);
  }

  start(): void {
    if (this.process !== null) return;
    const { scheduler, swarm, kernel, seed } = this.#around;
    this.clock = this.#newClock();
    const { network, clock } = this;
    const repaired = (directory: string, repair: Repair) => {
      this.healingOf(directory).repaired(repair);
    };
    const times = this.#times;
    const around = { scheduler, network, swarm, kernel, clock, times, seed, repaired };
    const process = new EngineProcess(this.disk, around);
    const isWell = this.isHealed;
    if (isWell) process.heal();
    this.process = process;
    this.note('a process starts');
    process.open().then(
      () => {
        this.#wasOpen = true;
        for (const node of this.store?.cluster.nodes ?? []) {
          if (node !== null) this.#healing[node.self.node]?.lives(node.self.incarnation);
        }
        this.note('it is open');
      },
      (error: unknown) => this.#refused(process, error, isWell),
    );
  }

  startAfter(delayMs: number): void {
    if (this.#isStartPlanned) return;
    this.#isStartPlanned = true;
    this.#around.scheduler.after(delayMs, () => {
      this.#isStartPlanned = false;
      this.start();
    });
  }

  /** Ends the process. Now and then something befalls a node's folder then; `forgets`: surely. */
  kill(how: 'killed' | 'power', draw: RandomStream, forgets = false): void {
    if (this.process === null) return;
    this.#checkAgreement();
    const areVoters = this.store !== null && whyNotVoters(this.store) === null;
    this.process.kill();
    this.process = null;
    this.note(how === 'killed' ? 'the process is killed' : 'the power is cut');
    this.disk = this.disk.crashed(how, this.#crashes);
    this.#around.lost();
    const { replicas, shards, misfortune, onlyNode } = this.#around.swarm;
    const older = this.#older;
    if (older === null || forgets || draw.chance(0.5)) {
      this.#older = this.disk.crashed('killed', draw);
    }
    // Never those of a majority (the fault atlas): the others hold everything.
    const breakable = (replicas - 1) / 2;
    if (this.isHealed || breakable === 0 || (!forgets && !draw.chance(misfortune))) return;
    const drawn = forgets ? 1 : 1 + draw.below(breakable);
    const weak = areVoters ? drawn : this.#weak;
    const node = onlyNode === 0 ? weak : onlyNode;
    if (node === null) return;
    this.#weak = node;
    // Damaging a folder needs free space.
    this.disk.unfill();
    this.#healing[node]?.suffered('files');
    const befallen = { disk: this.disk, older, node, nodes: replicas, groups: shards + 1 };
    this.note(forgets ? forget(befallen, draw) : befall(befallen, draw));
  }

  /** Everything is well from now on, and for those that start later. */
  heal(): void {
    this.isHealed = true;
    this.network.isHealthy = true;
    this.network.heal();
    this.clock.pausedUntilMs = 0;
    this.disk.mend();
    this.process?.heal();
    this.start();
  }

  /** Closes the store as its user would, and starts anew. */
  async restart(): Promise<void> {
    const { process } = this;
    this.#checkAgreement();
    await process?.store?.close();
    this.note('it is closed');
    process?.kill();
    this.process = null;
    this.start();
  }

  /** No fault makes a state wrong without a trace. */
  #checkAgreement(): void {
    const why = this.store === null ? null : whyNotAgreed(this.store);
    if (why !== null) this.#around.fail(new Error(`state: ${why}`));
  }

  #newClock(): SimClock {
    return new SimClock(this.#around.scheduler, 1, 0);
  }

  #refused(process: EngineProcess, error: unknown, isWell: boolean): void {
    if (this.process !== process) return;
    this.note(`it does not open: ${messageOf(error)}`);
    const code = codeOf(error) ?? '';
    // A new cluster needs all its nodes.
    const isStrict = this.#around.swarm.onlyNode !== 0 && this.#wasOpen;
    if (isWell || isStrict || !refusals.has(code)) {
      this.#around.fail(new Error(`open: refused with ${code}: ${messageOf(error)}`));
      return;
    }
    process.kill();
    this.process = null;
    this.startAfter(restartMs);
  }
}
