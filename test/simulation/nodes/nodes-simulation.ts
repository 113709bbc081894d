/**
 * Nodes and clients as people deploy them, each a process of its own: nodes from `startNodeOn` to
 * the bytes on disk, clients from `openClientStore` on, and all code of the calls between them.
 * Only sockets, disks, threads and time are simulated. engine/ has a whole cluster in one process.
 */
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import type { LoadedKernel } from '../../../src/runtime/kernel/index.ts';
import {
  ClientRecorder,
  type KeyValueInput,
  type KeyValueOutput,
} from '../../../src/tools/checker/index.ts';
import { checkHistory } from '../check-history.ts';
import { checkTwins, scanned, twins } from '../engine/engine-client.ts';
import { location } from '../engine/engine-disk.ts';
import type { SimulationOptions, SimulationResult } from '../simulation-result.ts';
import { SimulationRun } from '../simulation-run.ts';
import { AuditUser } from './audit-user.ts';
import { IsolationHistory } from './isolation-user.ts';
import { NodeTwin } from './node-twin.ts';
import { NodesFaults } from './nodes-faults.ts';
import { NodesOperator } from './nodes-operator.ts';
import {
  fiveSwarmOf,
  leadingLastOf,
  type NodesSwarm,
  nodesSwarmOf,
  oneRoundSwarmOf,
  quietSwarmOf,
  readsSwarmOf,
  twoAwaySwarmOf,
} from './nodes-swarm.ts';
import { type NodesUser, type UsersDeps, usersOf } from './nodes-users.ts';
import { QuietRounds } from './quiet-rounds.ts';
import { SimClientProcess } from './sim-client-process.ts';
import { SimLand } from './sim-land.ts';
import { addressOf, SimMachine } from './sim-machine.ts';
import { TwoAway } from './two-away.ts';
import { whyNotVoters, whyNotWhole } from './whole-nodes.ts';

const livenessMs = 60_000;
/** Enough for a node to hand over its replicas and the fragments of named values. */
const leaveMs = 10_000;
const restartMs = 200;
/** Errors with which a node may exit while its machine fails. */
const endings: ReadonlySet<string> = new Set([
  'THEMIS_TASK_FAILED',
  'THEMIS_DISK_FULL',
  'THEMIS_IO',
  'THEMIS_LOG_FAILED',
  'THEMIS_STATE_CORRUPT',
  'THEMIS_FOLDER_INVALID',
  'THEMIS_INCARNATION_STALE',
  'LEVEL_LOCKED',
]);

const swarms: Partial<Record<SimulationOptions['profile'], typeof nodesSwarmOf>> = {
  reads: readsSwarmOf,
  'one-round': oneRoundSwarmOf,
  five: fiveSwarmOf,
  'two-away': twoAwaySwarmOf,
  quiet: quietSwarmOf,
};

export class NodesSimulation {
  readonly #run: SimulationRun;
  readonly #swarm: NodesSwarm;
  readonly #faults: NodesFaults;
  readonly #operator: NodesOperator;
  /** Replaces the random faults. */
  readonly #script: TwoAway | QuietRounds | null;
  readonly #land: SimLand;
  readonly #machines: readonly SimMachine[];
  readonly #twin: NodeTwin;
  readonly #clients: readonly SimClientProcess[];
  readonly #users: readonly NodesUser[];
  readonly #keys: readonly string[];
  readonly #recorder: ClientRecorder<KeyValueInput, KeyValueOutput>;
  #answered = 0;
  #processes = 0;

  constructor(options: SimulationOptions, kernel: LoadedKernel) {
    const run = new SimulationRun(options);
    this.#run = run;
    const { seed, random, scheduler, trace, plan, note, fail } = run;
    const drawn = (swarms[options.profile] ?? nodesSwarmOf)(random.stream('swarm'));
    const swarm = { ...drawn, leadingLast: leadingLastOf(random.stream('leading last'), drawn) };
    this.#swarm = swarm;
    this.#keys = Array.from({ length: swarm.keys }, (_, i) => `k${i}`);
    this.#recorder = new ClientRecorder(() => Math.round(scheduler.nowMs * 1e6));
    const { delayMaxMs, bufferBytes } = swarm;
    const net = random.stream('net');
    this.#land = new SimLand({ scheduler, trace, random: net, delayMaxMs, bufferBytes });
    const times = random.stream('times');
    const shared = { scheduler, swarm, kernel, times, seed, land: this.#land, random, note };
    const ended = (machine: SimMachine, error: unknown) => this.#nodeEnded(machine, error);
    const [place, ...machines] = Array.from({ length: 1 + swarm.nodes + swarm.spares }, (_, at) => {
      return new SimMachine(at, { ...shared, ended, fail, hasLoopReader: seed % 3 !== 0 });
    }) as [SimMachine, ...SimMachine[]];
    this.#machines = machines;
    scheduler.afterStep = () => {
      for (const machine of machines) machine.checkInvariants();
    };
    this.#twin = new NodeTwin({ place, machines, land: this.#land, scheduler, note, fail });
    for (const machine of this.#machines.slice(0, swarm.nodes)) machine.start();
    const users: NodesUser[] = [];
    this.#users = users;
    const used: UsersDeps = {
      swarm,
      scheduler,
      random,
      recorder: this.#recorder,
      isolation: new IsolationHistory({ ...run, protocol: swarm.protocol ?? 'two-phase' }),
      increments: [],
      metered: [],
      keys: this.#keys,
      nextProcess: () => this.#processes++,
      answered: () => {
        this.#answered++;
      },
      fail,
    };
    this.#clients = Array.from({ length: swarm.clients }, (_, at) => {
      const own: NodesUser[] = [];
      const timeoutMs = at === swarm.clients - 1 ? swarm.timeoutMs : undefined;
      const client = this.#newClient(`client ${at + 1}`, own, kernel, timeoutMs);
      own.push(...usersOf(at, client, used));
      users.push(...own);
      return client;
    });
    if (swarm.hasAudits) {
      const audits = { processes: this.#clients, random: random.stream('audits') };
      users.push(new AuditUser({ ...used, ...audits }));
    }
    const cluster = { machines: this.#machines, land: this.#land, swarm, scheduler, note };
    const operator = new NodesOperator(cluster);
    this.#operator = operator;
    const scripted = { ...cluster, run, operator, clients: this.#clients };
    if (options.profile === 'quiet') this.#script = new QuietRounds(scripted, used.answered);
    else this.#script = options.profile === 'two-away' ? new TwoAway(scripted) : null;
    this.#faults = new NodesFaults({
      ...cluster,
      clients: this.#clients,
      plan,
      giveUp: (machine) => operator.giveUp(machine),
      twin: this.#twin,
    });
  }

  run(): SimulationResult {
    const run = this.#run;
    run.guard(() => {
      if (!this.#swarm.foundsInTrouble) {
        run.until(livenessMs, 'a cluster is founded', () => whyNotVoters(this.#machines));
      }
      if (this.#script === null) this.#runFaults();
      else this.#script.run();
      if (!run.hasFailed) this.#recover();
    });
    for (const machine of this.#machines) machine.end('killed');
    return run.result(this.#swarm, this.#answered);
  }

  #runFaults(): void {
    const run = this.#run;
    this.#faults.begin();
    this.#operator.begin(run.plan);
    run.scheduler.run(run.scheduler.nowMs + this.#swarm.safetyMs, () => run.hasFailed);
  }

  #nodeEnded(machine: SimMachine, error: unknown): void {
    const code = codeOf(error) ?? '';
    this.#run.note(`node ${machine.number} ended: ${error}`);
    if (error !== null && !endings.has(code)) this.#run.fail(error);
    if (this.#twin.ended(machine, error)) return;
    if (code === 'THEMIS_STATE_CORRUPT') {
      machine.healing.repaired({ needs: 'state', what: String(error) });
    }
    // As its message tells operators to.
    if (code === 'THEMIS_FOLDER_INVALID') {
      machine.healing.repaired({ needs: 'files', what: String(error) });
      machine.disk.remove(location);
    }
    this.#run.scheduler.after(restartMs, () => machine.restart());
  }

  #newClient(
    name: string,
    users: readonly NodesUser[],
    { kernel }: LoadedKernel,
    timeoutMs: number | undefined,
  ): SimClientProcess {
    const { seed, scheduler, note, fail } = this.#run;
    return new SimClientProcess({
      name,
      scheduler,
      land: this.#land,
      kernel,
      random: seededRandom(seed).stream(name),
      places: this.#machines.map(({ number }) => addressOf(number)),
      timeoutMs,
      note,
      lost: () => {
        for (const user of users) user.lost();
      },
      fail,
    });
  }

  /** All is healed; every call must be answered, and every node have everything. */
  #recover(): void {
    const run = this.#run;
    run.plan.end();
    this.#faults.end();
    run.note('all is healed');
    this.#land.heal();
    for (const machine of this.#machines) {
      machine.heal();
      // The operator who drains a node also stops it.
      if (machine.node?.phase === 'draining') machine.end('killed');
      machine.restart();
    }
    for (const client of this.#clients) client.heal();
    for (const user of this.#users) user.stop();
    run.until(livenessMs, 'clients are answered', () => {
      if (this.#clients.some(({ store }) => store === null)) return 'one is not connected';
      return this.#users.some(({ isBusy }) => isBusy) ? 'one waits' : null;
    });
    if (this.#swarm.hasLargeValues) this.#outwaitUnnamedValues();
    run.until(livenessMs, 'the cluster is whole', () => whyNotWhole(this.#machines));
    const checked = this.#checkEnd().catch((error: unknown) => {
      throw codeOf(error) === undefined ? error : new Error(`liveness: a read: ${error}`);
    });
    run.wait(livenessMs, 'everything is read', checked);
    if (!run.hasFailed) run.note(checkHistory(this.#recorder));
  }

  /**
   * A node leaves when it has no fragments, and it keeps those of an interrupted put for
   * `unnamedValueMs`. Simulating that time would take minutes, so all processes are paused for it.
   */
  #outwaitUnnamedValues(): void {
    const { scheduler, note } = this.#run;
    const isLeaving = () => whyNotWhole(this.#machines)?.endsWith('is DRAINING') === true;
    scheduler.run(scheduler.nowMs + leaveMs, () => whyNotWhole(this.#machines) === null);
    if (!isLeaving()) return;
    note('unnamed values expire');
    // Clocks may run slow.
    const untilMs = scheduler.nowMs + 1.1 * limits.unnamedValueMs;
    for (const { clock } of [...this.#machines, ...this.#clients]) {
      if (clock !== null) clock.pausedUntilMs = untilMs;
    }
    scheduler.run(untilMs);
  }

  /** The final reads must agree with the history. */
  async #checkEnd(): Promise<void> {
    for (const { store, timeoutMs } of this.#clients) {
      // Its deadline may pass before it has found a leader that has moved.
      if (timeoutMs !== undefined) continue;
      if (store === null) throw new Error('liveness: a client is not connected');
      const found = await scanned(store);
      checkTwins(found, 'the end');
      for (const key of [...this.#keys, ...twins]) {
        const id = this.#recorder.invoke(this.#processes++, { f: 'get', key });
        this.#recorder.ok(id, found.get(key)?.toString() ?? null);
      }
      for (const user of this.#users) await user.check?.(store);
    }
  }
}
