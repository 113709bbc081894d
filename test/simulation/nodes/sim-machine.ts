/** A machine with a node on it: its disk outlives the processes that run on it. */

import { SocketLinks } from '../../../src/api/server/socket-links.ts';
import type { NodeStoreOptions, RunningNode } from '../../../src/cluster/member/index.ts';
import { NodeProcess } from '../../../src/cluster/member/start/node-process.ts';
import { startNodeOn } from '../../../src/cluster/member/start/start-node-on.ts';
import type { NodeEngine, NodeMachine } from '../../../src/cluster/replica/index.ts';
import { type ThemisEvent, viewOf } from '../../../src/runtime/base/index.ts';
import { validateOptions } from '../../../src/runtime/config/index.ts';
import { EventLog } from '../../../src/runtime/events/index.ts';
import {
  backgroundFilesOver,
  type Network,
  type Random,
  seededRandom,
} from '../../../src/runtime/io/index.ts';
import type { Archiver } from '../../../src/store/backup/index.ts';
import type { FaultRule } from '../../doubles/index.ts';
import { EngineDisk, location } from '../engine/engine-disk.ts';
import { HealingOracle, type Repair } from '../engine/healing-oracle.ts';
import { NodeDrive } from '../engine/node-drive.ts';
import { type BackendsAround, SimBackends } from '../engine/sim-backends.ts';
import type { Scheduler } from '../scheduler.ts';
import { SimClock } from '../sim-clock.ts';
import type { NodesSwarm } from './nodes-swarm.ts';
import type { SimLand } from './sim-land.ts';
import { SimLife } from './sim-life.ts';

export interface MachineDeps extends Omit<BackendsAround, 'clock' | 'swarm' | 'repaired'> {
  readonly swarm: NodesSwarm;
  readonly land: SimLand;
  readonly random: Random;
  /** Its nodes collect each other's reports, as those of a server do. */
  readonly isObserved?: boolean;
  readonly engine?: NodeStoreOptions;
  /** Its states read short ranges on the event loop, as with the addon. */
  readonly hasLoopReader?: boolean;
  readonly archiverFor?: (life: SimLife, scheduler: Scheduler) => Promise<Archiver>;
  readonly note: (what: string) => void;
  /** The process of a node ended: null when it was asked to. */
  readonly ended: (machine: SimMachine, error: unknown) => void;
  readonly fail: (error: unknown) => void;
}

interface Running {
  readonly life: SimLife;
  readonly backends: SimBackends;
  readonly events: EventLog;
  node: RunningNode | null;
}

export function addressOf(node: number): string {
  return `127.0.0.1:${7100 + node}`;
}

export class SimMachine {
  readonly number: number;
  disk = new EngineDisk();
  readonly #deps: MachineDeps;
  /** The faults of its disk. */
  readonly drive: NodeDrive;
  readonly healing: HealingOracle;
  /** The format of the first message of each packet that its nodes have sent. */
  readonly packetVersions = new Set<number>();
  /** The packets of consensus that its nodes have sent, without heartbeats. */
  packets = 0;
  packetBytes = 0;
  #running: Running | null = null;
  #starts = 0;
  #isUsed = false;

  constructor(number: number, deps: MachineDeps) {
    this.number = number;
    this.#deps = deps;
    this.drive = new NodeDrive(() => this.disk, location, deps.swarm.shards + 1);
    this.healing = new HealingOracle(`node ${number}`, deps.fail);
    if (deps.swarm.computeDeath > 0) this.healing.suffered('state');
  }

  /** Whether somebody wants a node on it. */
  get isUsed(): boolean {
    return this.#isUsed;
  }

  get address(): string {
    return addressOf(this.number);
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** Null before it listens. */
  get node(): RunningNode | null {
    return this.#running?.node ?? null;
  }

  /** Those of its present process. */
  get events(): readonly ThemisEvent[] {
    return this.#running?.events.all ?? [];
  }

  get clock(): SimClock | null {
    return this.#running?.life.clock ?? null;
  }

  /** Its node starts again, as systemd does it. */
  restart(): void {
    if (this.#isUsed) this.start();
  }

  /** Its node has left the cluster. */
  retire(): void {
    this.end('killed');
    this.disk.remove(location);
    this.healing.retired();
    this.#isUsed = false;
  }

  start(): void {
    this.#isUsed = true;
    if (this.#running !== null) return;
    const { scheduler, land, swarm, note } = this.#deps;
    const rate = 1 + (this.#deps.times.float() * 2 - 1) * swarm.drift;
    const life = new SimLife(this.address, new SimClock(scheduler, rate, 0));
    const repaired = (_: string, repair: Repair) => this.healing.repaired(repair);
    const around = { ...this.#deps, clock: life.clock, repaired };
    if (this.#deps.hasLoopReader) this.disk.stores.readerKernel = this.#deps.kernel.kernel;
    const backends = new SimBackends(this.disk, around, () => life.isAlive);
    const running: Running = { life, backends, events: new EventLog(life.clock), node: null };
    this.#running = running;
    land.lighten(this.address);
    note(`node ${this.number} starts`);
    this.#open(running).catch((error: unknown) => this.#ended(running, error));
  }

  /** Its process is gone; without power, what was not synced is too. */
  end(how: 'killed' | 'power'): void {
    const running = this.#running;
    if (running === null) return;
    const { land, times, note } = this.#deps;
    this.#look(running);
    running.life.end();
    this.#running = null;
    land.ended(running.life, how);
    this.disk = this.disk.crashed(how, times);
    note(`node ${this.number} ${how === 'killed' ? 'is killed' : 'has no power'}`);
  }

  /** A call to its disk fails soon. */
  failNext(rule: FaultRule): void {
    this.healing.suffered('state');
    this.#running?.backends.fileSystem.inject(rule);
  }

  /** The names of its compute tasks since the last call. */
  takeTasks(): string[] {
    const tasks = this.#running?.backends.tasks;
    const names = [...(tasks ?? [])];
    tasks?.clear();
    return names;
  }

  slowDown(times: number): void {
    if (this.#running !== null) this.#running.backends.slowness = times;
  }

  /** Transfers the leadership of a group, if this node has it. */
  handOver(group: number, to: SimMachine): void {
    const [engine, target] = [this.#engine, to.#engine];
    if (engine === null || target === null) return;
    // A transfer may fail; the group then keeps its leader or elects one.
    engine.handOver(group, target.node.self.node).catch(() => undefined);
  }

  get copies() {
    return this.#engine?.node.copies ?? [];
  }

  /** A node has them before it is ready. */
  get fragments() {
    return this.node instanceof NodeProcess ? this.node.engine?.largeValues.fragments : undefined;
  }

  checkInvariants(): void {
    const node = this.node instanceof NodeProcess ? this.node.startedEngine?.node : null;
    if (node?.isRunning === true) for (const host of node.hosts) host.replica?.checkInvariants();
  }

  /** The first replica that still holds a version or a write for a call, or null. */
  whyNotIdle(): string | null {
    for (const { group, replica } of this.#engine?.node.hosts ?? []) {
      const { liveSnapshots = 0, openWriters = 0 } = replica ?? {};
      if (liveSnapshots + openWriters === 0) continue;
      return `node ${this.number} has ${liveSnapshots} readers and ${openWriters} writers of shard ${group}`;
    }
    return null;
  }

  replicaOf(group: number) {
    return this.#engine?.node.driver?.replica(group);
  }

  /** The groups of which its node has no replica. */
  get dormantGroups(): number[] {
    return this.#engine?.node.hosts.flatMap((host) => (host.isDormant ? host.group : [])) ?? [];
  }

  get #engine(): NodeEngine | null {
    return this.node instanceof NodeProcess ? this.node.readyEngine : null;
  }

  heal(): void {
    this.disk.mend();
    if (this.clock !== null) this.clock.pausedUntilMs = 0;
    this.#running?.backends.heal();
  }

  async #open(running: Running): Promise<void> {
    const { land, swarm, seed } = this.#deps;
    const { life } = running;
    const { clock, timers } = life;
    const machine = this.#machineOf(running);
    const links = await SocketLinks.open({
      auditPath: `${location}-audit`,
      // Busy enough for a long write to rest.
      busyMs: () => clock.monotonicMs() / 4,
      certificates: null,
      callFailed: () => undefined,
      clock,
      timers,
      files: machine.files,
      dial: land.dialOf(life),
      serve: land.serveOf(life),
    });
    this.#countPackets(links);
    const { archiverFor, scheduler } = this.#deps;
    const archiver = archiverFor === undefined ? null : await archiverFor(life, scheduler);
    const peers = Array.from({ length: swarm.nodes }, (_, at) => addressOf(at + 1));
    const random = seededRandom(seed * 1_000_000 + this.number * 1_000 + this.#starts++);
    const node = await startNodeOn(
      {
        directory: location,
        listen: this.address,
        peers,
        certificates: null,
        shards: swarm.shards,
        replicas: swarm.replicas,
        zone: swarm.zones?.at(this.number - 1),
        leadLast: swarm.leadingLast?.includes(this.number),
      },
      {
        links,
        machine,
        clock,
        timers,
        random,
        archiver,
        events: running.events,
        nodeLostMs: swarm.nodeLostMs,
        loop: { percent: 0, isBusy: swarm.areBusy, sample: () => undefined },
        isObserved: this.#deps.isObserved === true,
      },
    );
    running.node = node;
    node.whenReady().then(
      () => {
        this.#look(running);
        this.#deps.note(`node ${this.number} is ready`);
      },
      () => undefined, // It has stopped.
    );
    node.whenStopped().then((error) => this.#ended(running, error));
  }

  #countPackets(links: SocketLinks): void {
    const networkOf = links.network.bind(links);
    const counted = (network: Network): Network => ({
      connect: (node) => {
        const transport = network.connect(node);
        const send = transport.send.bind(transport);
        transport.send = (to, packet, isUrgent) => {
          if (isUrgent !== true) this.packets++;
          if (isUrgent !== true) this.packetBytes += packet.length;
          this.packetVersions.add(viewOf(packet).getUint16(8, true));
          send(to, packet, isUrgent);
        };
        return transport;
      },
    });
    links.network = (places) => counted(networkOf(places));
  }

  #look({ node }: Running): void {
    const incarnation = node?.status().incarnation ?? null;
    if (incarnation !== null && this.healing.lives(incarnation)) this.healing.renewed();
  }

  #machineOf({ life, backends }: Running): NodeMachine {
    const { kernel, random, swarm } = this.#deps;
    const { segmentBytes, ringBytes, snapshotLogBytes } = swarm;
    const create = () => backends.create();
    return {
      fileSystem: backends.fileSystem,
      files: backgroundFilesOver(backends.fileSystem),
      kernel,
      clock: life.clock,
      random,
      lock: async () => async () => undefined,
      engine: (directory) => ({
        own: create(),
        member: create,
        // Smaller than options may be, so that wrap-around and truncation happen all the time.
        options: {
          ...validateOptions(directory, this.#deps.engine),
          ...{ segmentBytes, ringBytes, snapshotLogBytes },
        },
      }),
    };
  }

  #ended(running: Running, error: unknown): void {
    if (this.#running !== running) return;
    this.end('killed');
    this.#deps.ended(this, error);
  }
}
