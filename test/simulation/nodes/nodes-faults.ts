/** Faults of machines, of the links between them, and of clients. */
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import { damage } from '../disk-damage.ts';
import { type EngineDisk, location } from '../engine/engine-disk.ts';
import type { FaultPlan } from '../fault-plan.ts';
import type { Scheduler } from '../scheduler.ts';
import type { NodeTwin } from './node-twin.ts';
import type { NodesSwarm } from './nodes-swarm.ts';
import type { SimClientProcess } from './sim-client-process.ts';
import type { SimLand } from './sim-land.ts';
import type { SimMachine } from './sim-machine.ts';
import { whyNotVoters } from './whole-nodes.ts';

export interface NodesFaultsDeps {
  readonly machines: readonly SimMachine[];
  readonly clients: readonly SimClientProcess[];
  readonly land: SimLand;
  readonly swarm: NodesSwarm;
  readonly scheduler: Scheduler;
  readonly plan: FaultPlan;
  readonly note: (what: string) => void;
  /** A machine is gone for good; false when the cluster could not do without it. */
  readonly giveUp: (machine: SimMachine) => boolean;
  readonly twin: NodeTwin;
}

/** A node says so often how far it is, and a bit more. */
const sayingMs = 2_000;
/** Time for a transfer of leadership, and for clients to find the new leader. */
const handOverMs = 50;
const operations = ['write', 'write', 'sync', 'rename', 'open', 'read'] as const;

export class NodesFaults {
  readonly #deps: NodesFaultsDeps;
  /** The machine that may lack what the others have; null: all have to be whole first. */
  #weak: SimMachine | null = null;
  /** A disk as it was when a node ended, by the node. */
  readonly #older = new Map<SimMachine, EngineDisk>();
  #isOver = false;

  constructor(deps: NodesFaultsDeps) {
    this.#deps = deps;
  }

  begin(): void {
    this.#planMachines();
    this.#planDisks();
    this.#planLinks();
    this.#planClients();
  }

  /** Skips the remaining steps of running faults: everything was healed. */
  end(): void {
    this.#isOver = true;
    const { twin, land, clients, machines } = this.#deps;
    twin.stop();
    const senders = [...clients.map(({ name }) => name), ...machines.map(({ address }) => address)];
    for (const from of senders) for (const { address } of machines) land.delay(from, address, 0);
  }

  #planMachines(): void {
    const { plan, swarm, machines, note } = this.#deps;
    plan.every('kill', swarm.killMs, (draw) => this.#kill(this.#victim(draw), draw));
    plan.every('power cut', swarm.powerCutMs, (draw) => {
      for (const machine of machines) this.#kill(machine, draw, 'power');
    });
    plan.every('pause', swarm.pauseMs, (draw) => {
      const { number, clock } = this.#victim(draw);
      if (clock === null) return;
      clock.pausedUntilMs = this.#deps.scheduler.nowMs + draw.below(4_000);
      note(`node ${number} stands still`);
    });
    plan.every('clock step', swarm.clockStepMs, (draw) => {
      this.#victim(draw).clock?.stepWall((draw.float() * 2 - 1) * 3_600_000);
    });
    plan.every('drain', swarm.drainMs, (draw) => {
      const { number, node } = this.#victim(draw);
      note(`node ${number} is drained`);
      const stops = draw.chance(0.7);
      const drained = node?.drain().then(() => (stops ? node.stop() : undefined));
      // It may fail or be killed meanwhile; then it starts again anyway.
      drained?.catch(() => undefined);
    });
  }

  #planDisks(): void {
    const { plan, swarm, note, twin } = this.#deps;
    plan.every('disk error', swarm.diskErrorMs, (draw) => {
      const machine = this.#victim(draw);
      const operation = operations[draw.below(operations.length)] ?? 'write';
      machine.failNext({ operation, path: '/', nth: 1 + draw.below(20), error: 'EIO' });
      note(`a ${operation} of node ${machine.number} will fail`);
    });
    plan.every('full disk', swarm.fullDiskMs, (draw) => {
      const { drive, number } = this.#victim(draw);
      drive.fill();
      note(`the disk of node ${number} is full`);
      this.#later(100 + draw.below(2_500), () => drive.empty());
    });
    plan.every('slow disk', swarm.slowDiskMs, (draw) => {
      const machine = this.#victim(draw);
      machine.slowDown(1 + draw.below(200));
      note(`the disk of node ${machine.number} is slow`);
      this.#later(100 + draw.below(2_500), () => machine.slowDown(1));
    });
    plan.every('state', swarm.stateFaultMs, (draw) => {
      const { drive, number, healing } = this.#victim(draw);
      healing.suffered('state');
      const { text, mend } = drive.failState(draw);
      note(`node ${number}: ${text}`);
      this.#later(draw.below(1_500), mend);
    });
    plan.every('damaged record', swarm.damageMs, (draw) => {
      const { drive, number, healing } = this.#victim(draw);
      healing.suffered('state');
      const text = drive.damageRecord(swarm.keys, draw);
      if (text !== null) note(`node ${number}: ${text}`);
    });
    plan.every('misfortune', swarm.misfortuneMs, (draw) => this.#befall(draw));
    plan.every('copy', swarm.copyMs, (draw) => this.#copy(draw));
    plan.every('twin', swarm.twinMs, (draw) => {
      const isFree = this.#weak === null || !swarm.hasLargeValues;
      if (!isFree || !this.#isWhole()) return;
      const machine = this.#victim(draw);
      this.#weak = machine;
      twin.start(machine, machine.disk.crashed('killed', draw));
      this.#later(1_000 + draw.below(7_000), () => twin.stop());
    });
  }

  #planLinks(): void {
    const { plan, swarm, land, note } = this.#deps;
    plan.every('partition', swarm.partitionMs, (draw) => {
      note(this.#part(draw));
      this.#later(300 + draw.below(6_000), () => land.heal());
    });
    plan.every('lag', swarm.lagMs, (draw) => this.#lag(draw));
    if (swarm.gatherMs !== undefined)
      plan.every('gather', swarm.gatherMs, (draw) => this.#gather(draw));
  }

  /** The successor's messages are late, so its recovery of a restored part takes a while. */
  #gather(draw: RandomStream): void {
    const { machines, swarm, land, note } = this.#deps;
    const leads = (machine: SimMachine) => machine.replicaOf(1)?.role.kind === 'leader';
    const leader = machines.find(leads);
    if (leader === undefined) return;
    const others = machines.filter((one) => one !== leader);
    const successor = others[draw.below(others.length)] as SimMachine;
    const [moved, lateMs] = [1 + draw.below(swarm.shards), draw.below(60)];
    const gather = (): void => {
      for (let shard = 1; shard <= swarm.shards; shard++) {
        for (const other of others) other.handOver(shard, leader);
      }
    };
    note(`node ${leader.number} hands shard ${moved} to node ${successor.number}, then gets all`);
    leader.handOver(moved, successor);
    land.delay(successor.address, leader.address, lateMs);
    this.#later(handOverMs + lateMs, () => {
      land.delay(successor.address, leader.address, 0);
      gather();
    });
  }

  /**
   * The proposals of one node reach the others late, and then wait for their disks. Meanwhile other
   * leaders commit, and the node confirms its leadership, which needs no disk.
   */
  #lag(draw: RandomStream): void {
    const { machines, land, note } = this.#deps;
    const late = machines[draw.below(machines.length)] as SimMachine;
    const others = machines.filter((one) => one !== late);
    // The node must lead one shard and not another, wherever the cluster keeps its leaders.
    for (const other of others) other.handOver(1, late);
    late.handOver(2, others[0] as SimMachine);
    // Shorter than an election.
    const byMs = 40 + draw.below(140);
    const set = (lateMs: number, slowness: number): void => {
      for (const other of others) {
        land.delay(late.address, other.address, lateMs);
        other.slowDown(slowness);
      }
    };
    note(`messages of node ${late.number} will be ${byMs} ms late, and then other disks are slow`);
    this.#later(handOverMs, () => set(byMs, 1));
    this.#later(handOverMs + byMs, () => set(0, 1 + draw.below(200)));
    this.#later(handOverMs + 2 * byMs, () => set(0, 1));
  }

  #planClients(): void {
    const { plan, swarm, clients, scheduler, land, note } = this.#deps;
    plan.every('vanish', swarm.vanishMs, (draw) => {
      const client = clients[draw.below(clients.length)];
      client?.vanish();
      this.#later(draw.below(500), () => client?.start());
    });
    plan.every('client pause', swarm.clientPauseMs, (draw) => {
      const clock = clients[draw.below(clients.length)]?.clock ?? null;
      if (clock !== null) clock.pausedUntilMs = scheduler.nowMs + draw.below(3_000);
    });
    plan.every('late', swarm.lateMs, (draw) => {
      const name = clients[draw.below(clients.length)]?.name ?? '';
      const { address, number } = this.#victim(draw);
      const byMs = 20 + draw.below(600);
      land.delay(name, address, byMs);
      note(`messages of ${name} to node ${number} are ${byMs} ms late`);
      this.#later(draw.below(1_000), () => land.delay(name, address, 0));
    });
  }

  #later(ms: number, task: () => void): void {
    this.#deps.scheduler.after(ms, () => {
      if (!this.#isOver) task();
    });
  }

  #kill(machine: SimMachine, draw: RandomStream, how?: 'killed' | 'power'): void {
    machine.end(how ?? (draw.chance(0.5) ? 'killed' : 'power'));
    if (draw.chance(0.5)) this.#older.set(machine, machine.disk.crashed('killed', draw));
    this.#later(draw.below(draw.chance(0.3) ? 5_000 : 500), () => machine.restart());
  }

  /** Its disk is not what it was: only one at a time, as the others hold everything. */
  #befall(draw: RandomStream): void {
    const { swarm, giveUp, note, twin } = this.#deps;
    // Under the address of its copy the cluster would not know a node with an empty folder.
    if (twin.isKnown) return;
    // Large values may lack fragments for longer than a group lacks a voter.
    const isFree = this.#weak === null || !swarm.hasLargeValues;
    const isWhole = isFree && this.#isWhole();
    const machine = isWhole ? this.#victim(draw) : this.#weak;
    if (machine === null) return;
    this.#weak = machine;
    if (isWhole && draw.chance(0.3) && giveUp(machine)) return;
    machine.end('killed');
    machine.healing.suffered('files');
    note(`the disk of node ${machine.number} ${this.#spoil(machine, draw)}`);
    this.#later(draw.below(500), () => machine.restart());
  }

  /**
   * The folder of a running node is copied, and the copy starts in its place after it died. Others
   * know that it went on, if it did, from what it said of itself meanwhile.
   */
  #copy(draw: RandomStream): void {
    const { machines, note, swarm, twin } = this.#deps;
    if (!this.#isWhole() || (this.#weak !== null && swarm.hasLargeValues)) return;
    const machine = this.#victim(draw);
    this.#weak = machine;
    const lives = machines.map(({ clock }) => clock);
    const copy = machine.disk.crashed('killed', draw);
    note(`the folder of node ${machine.number} is copied`);
    this.#later(sayingMs + draw.below(2_000), () => {
      // A node that received the original's messages must be running, or none could detect it.
      if (twin.isKnown || machines.some(({ clock }, at) => clock !== lives[at])) return;
      // Only one disk at a time loses what it had.
      if (this.#weak !== machine) return;
      machine.end('killed');
      machine.healing.suffered('files');
      machine.disk.putBack(location, copy);
      note(`a copy starts as node ${machine.number}`);
      machine.restart();
    });
  }

  #isWhole(): boolean {
    return !this.#deps.twin.isKnown && whyNotVoters(this.#deps.machines) === null;
  }

  #spoil({ disk }: SimMachine, draw: RandomStream): string {
    const older = this.#older.get(this.#weak as SimMachine) ?? null;
    switch (draw.below(4)) {
      case 0:
        disk.remove(location);
        return 'is another one';
      case 1:
        if (older?.files.stat(location) == null) return 'has no older copy';
        disk.putBack(location, older);
        return 'is as it was before';
      case 2:
        if (disk.files.stat(`${location}/log`) === null) return 'has no log';
        disk.remove(`${location}/log`);
        return 'has lost its log';
      default:
        return damage(disk.files, older?.files ?? null, draw, location) ?? 'is whole';
    }
  }

  /** Cuts links in one of the shapes that have stalled other systems; returns its name. */
  #part(draw: RandomStream): string {
    const { land, machines, clients } = this.#deps;
    const { address, number } = this.#victim(draw);
    const nodes = machines.flatMap((one) => (one.address === address ? [] : [one.address]));
    const users = clients.map(({ name }) => name);
    const cutFrom = (others: readonly string[]): void => {
      for (const other of others) land.cut(other, address);
    };
    const cutTo = (others: readonly string[]): void => {
      for (const other of others) land.cut(address, other);
    };
    switch (draw.below(6)) {
      case 0:
        cutFrom([...nodes, ...users]);
        cutTo([...nodes, ...users]);
        return `node ${number} is alone`;
      case 1:
        cutFrom(nodes);
        cutTo(nodes);
        return `node ${number} has only clients`;
      case 2:
        cutFrom(users);
        cutTo(users);
        return `no client reaches node ${number}`;
      case 3:
        cutTo([...nodes, ...users]);
        return `nobody hears node ${number}`;
      case 4:
        cutFrom([...nodes, ...users]);
        return `node ${number} hears nobody`;
      default: {
        const user = users[draw.below(users.length)] ?? '';
        cutFrom([user]);
        cutTo([user]);
        return `${user} does not reach node ${number}`;
      }
    }
  }

  /** A node that leads, most of the time: there most can go wrong. */
  #victim(draw: RandomStream): SimMachine {
    const { machines, swarm } = this.#deps;
    const { onlyNode } = swarm;
    const used = machines.filter(({ isUsed }) => isUsed);
    const drawn = used[draw.below(used.length)] as SimMachine;
    if (onlyNode > 0) return machines[onlyNode - 1] ?? drawn;
    if (draw.chance(0.3)) return drawn;
    const leads = machines.filter(({ node }) => {
      return node?.status().groups.some(({ role }) => role === 'leader') === true;
    });
    return leads[draw.below(Math.max(1, leads.length))] ?? drawn;
  }
}
