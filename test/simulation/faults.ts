/**
 * The faults of a simulation: what happens to nodes, disks, clocks and links, and what an operator
 * does meanwhile. Half of them look for a leader: there most can go wrong.
 */
import type { RandomStream } from '../../src/runtime/io/index.ts';
import type { Cluster, Place } from './cluster.ts';
import { damage, damageRecent } from './disk-damage.ts';
import type { FaultPlan } from './fault-plan.ts';
import type { Scheduler } from './scheduler.ts';
import { type Moment, moments } from './sim-node.ts';
import type { Swarm } from './swarm.ts';

export class Faults {
  readonly #cluster: Cluster;
  readonly #scheduler: Scheduler;
  readonly #swarm: Swarm;
  #isOver = false;
  /** A voter is silent: see `#silence`. */
  #isSilent = false;

  constructor(cluster: Cluster, scheduler: Scheduler, swarm: Swarm, plan: FaultPlan) {
    this.#cluster = cluster;
    this.#scheduler = scheduler;
    this.#swarm = swarm;
    this.#planNodes(plan);
    this.#planLinks(plan);
    this.#planDisks(plan);
    this.#planOperations(plan);
  }

  /** Everything is well again, and stays so. */
  heal(): void {
    this.#isOver = true;
    const { network, places } = this.#cluster;
    network.isHealthy = true;
    network.heal();
    for (const place of places) {
      network.echo(place.node, false);
      place.clock.pausedUntilMs = 0;
      this.#cluster.unfill(place);
      place.life?.heal();
      this.#cluster.restart(place);
    }
  }

  #planNodes(plan: FaultPlan): void {
    const { crashMs, powerCutMs, pauseMs, clockStepMs } = this.#swarm;
    const cluster = this.#cluster;
    plan.every('crash', crashMs, (draw) => {
      const place = this.#victim(draw);
      const downMs = this.#span(draw, 20, 1_500);
      this.#crashAt(place, this.#moment(draw), downMs);
    });
    plan.every('power cut', powerCutMs, (draw) => {
      const isWhole = draw.chance(0.5);
      const quorum = Math.floor(cluster.places.length / 2) + 1;
      const places = [...cluster.places].sort(() => draw.float() - 0.5);
      for (const place of isWhole ? places : places.slice(0, quorum)) {
        cluster.crash(place);
        cluster.restartAfter(place, this.#span(draw, 10, 500));
      }
    });
    plan.every('pause', pauseMs, (draw) => {
      const place = this.#victim(draw);
      place.clock.pausedUntilMs = this.#scheduler.nowMs + this.#span(draw, 0, 1_500);
      cluster.note(`node ${place.node} pauses`);
    });
    plan.every('clock step', clockStepMs, (draw) => {
      const place = this.#victim(draw);
      place.clock.stepWall((draw.float() * 2 - 1) * 3_600_000);
      cluster.note(`the wall clock of node ${place.node} steps`);
    });
  }

  #planLinks(plan: FaultPlan): void {
    const { partitionMs, shiftMs, clogMs, nodes } = this.#swarm;
    const { network } = this.#cluster;
    plan.every('partition', partitionMs, (draw) => {
      this.#cluster.note(network.part(nodes, this.#victim(draw).node, draw));
      this.#scheduler.after(this.#span(draw, 100, 2_000), () => network.heal());
    });
    plan.every('shift', shiftMs, (draw) => this.#shift(draw));
    plan.every('clog', clogMs, (draw) => {
      const [from, to] = [this.#victim(draw).node, this.#anyPlace(draw).node];
      network.clog(from, to, this.#span(draw, 0, 1_500));
    });
  }

  #planDisks(plan: FaultPlan): void {
    const { damageMs, diskLossMs, slowDiskMs, diskErrorMs, fullDiskMs, silenceMs } = this.#swarm;
    const cluster = this.#cluster;
    plan.every('damage', damageMs, (draw) => {
      const place = this.#anyPlace(draw);
      if (!place.mayBreak || place.life === null) return;
      cluster.crash(place);
      const what = damage(place.fileSystem, place.older, draw);
      cluster.note(`node ${place.node} was damaged: ${what}`);
      cluster.restartAfter(place, this.#span(draw, 50, 800));
    });
    plan.every('disk loss', diskLossMs, (draw) => {
      const place = this.#anyPlace(draw);
      if (!place.mayBreak) return;
      cluster.crash(place);
      cluster.loseDisk(place);
      cluster.restartAfter(place, this.#span(draw, 100, 800));
    });
    plan.every('silence', silenceMs, (draw) => this.#silence(draw));
    plan.every('slow disk', slowDiskMs, (draw) => {
      const { life } = this.#victim(draw);
      if (life === null) return;
      life.slowness = 5 + draw.below(200);
      this.#scheduler.after(this.#span(draw, 0, 1_500), () => {
        life.slowness = 1;
      });
    });
    plan.every('disk error', diskErrorMs, (draw) => {
      const place = this.#victim(draw);
      if (place.life === null) return;
      place.isFailing = true;
      place.life.failDisk(draw);
      cluster.note(`the disk of node ${place.node} has an error`);
    });
    plan.every('full disk', fullDiskMs, (draw) => {
      const place = this.#victim(draw);
      cluster.fill(place, draw.below(400_000));
      this.#scheduler.after(this.#span(draw, 100, 1_500), () => cluster.unfill(place));
    });
  }

  /** Plans the operations of an operator or the engine on a healthy cluster. */
  #planOperations(plan: FaultPlan): void {
    const { transferMs, compactionMs, groups } = this.#swarm;
    plan.every('transfer', transferMs, (draw) => {
      const { life } = this.#anyPlace(draw);
      const group = draw.below(groups);
      if (life?.replica.replica(group)?.role.kind !== 'leader') return;
      // It may come to nothing; clients must not notice either way.
      life.replica.transfer(group, this.#anyPlace(draw).node).catch(() => undefined);
    });
    plan.every('compaction', compactionMs, (draw) => {
      const { life } = this.#anyPlace(draw);
      life?.machines.get(draw.below(groups))?.compactionWanted();
    });
  }

  /**
   * One quorum works, then another one that has a single node in common with it, and that node
   * crashes in between: all that holds the two together is what its disk remembers.
   */
  #shift(draw: RandomStream): void {
    const { network, places } = this.#cluster;
    const nodes = [...places].sort(() => draw.float() - 0.5);
    const [pivot] = nodes;
    const rest = nodes.slice(1).map(({ node }) => node);
    const left = rest.slice(0, rest.length / 2);
    const right = rest.slice(rest.length / 2);
    if (pivot === undefined || left.length === 0) return;
    const moment = draw.chance(0.6) ? 'said' : this.#moment(draw);
    const downMs = this.#span(draw, 0, 50);
    const lateMs = draw.float() * 2 * this.#swarm.delayMaxMs;
    network.heal();
    network.separate(right, [pivot.node, ...left]);
    this.#cluster.note(`the quorum shifts from ${left} over ${pivot.node} to ${right}`);
    this.#scheduler.after(this.#span(draw, 20, 800), () => {
      this.#crashAt(pivot, moment, downMs, () => {
        // The last messages may still arrive.
        this.#scheduler.after(lateMs, () => {
          if (this.#isOver) return;
          network.heal();
          network.separate(left, [pivot.node, ...right]);
        });
      });
    });
    this.#scheduler.after(this.#span(draw, 1_200, 2_500), () => network.heal());
  }

  /**
   * Two of three voters commit entries that the third and a learner lack. Then one of the two finds
   * a hole in its log, and the other, who has the entries, is not heard: a learner that certainly
   * lacks them must not help to give them up.
   */
  #silence(draw: RandomStream): void {
    const { network, places } = this.#cluster;
    const group = draw.below(this.#swarm.groups);
    const leader = places.find(({ life }) => life?.replica.replica(group)?.role.kind === 'leader');
    const members = leader?.life?.replica.replica(group)?.membership.members ?? [];
    const voters = members.filter(({ role }) => role === 'voter').map(({ node }) => node);
    const holed = places.find(({ node, mayBreak }) => mayBreak && voters.includes(node));
    if (this.#isSilent || leader === undefined || holed === undefined || holed.life === null)
      return;
    if (voters.length !== 3 || members.length === voters.length) return;
    const silent = leader === holed ? voters.find((node) => node !== holed.node) : leader.node;
    if (silent === undefined) return;
    const holders = [holed.node, silent];
    const others = places.map(({ node }) => node).filter((node) => !holders.includes(node));
    this.#isSilent = true;
    network.heal();
    network.separate(holders, others);
    this.#cluster.note(`nodes ${holders} are alone, and node ${silent} will be silent`);
    this.#scheduler.after(this.#span(draw, 30, 300), () => {
      if (this.#isOver) return;
      this.#cluster.crash(holed);
      this.#cluster.note(`node ${holed.node}: ${damageRecent(holed.fileSystem, draw)}`);
      this.#cluster.restartAfter(holed, 1);
      network.heal();
      network.separate([silent], [holed.node, ...others]);
      this.#scheduler.after(this.#span(draw, 2_000, 4_000), () => {
        this.#isSilent = false;
        network.heal();
      });
    });
  }

  /** Crashes a node at once, or just when it has said or written the next thing. */
  #crashAt(place: Place, moment: Moment, downMs: number, then = () => {}): void {
    const { life } = place;
    if (life === null || this.#isOver) return;
    const { network } = this.#cluster;
    // A repeated question must not get an answer that the journal does not hold yet.
    network.echo(place.node, moment === 'said');
    life.ambush(moment, () => {
      network.echo(place.node, false);
      if (place.life !== life) return;
      this.#cluster.crash(place);
      this.#cluster.restartAfter(place, downMs);
      then();
    });
  }

  #moment(draw: RandomStream): Moment {
    return moments[draw.below(moments.length)] ?? 'now';
  }

  /** A time between two, as the seed's pace has it. */
  #span(draw: RandomStream, lowMs: number, highMs: number): number {
    return this.#swarm.pace * (lowMs + draw.below(highMs - lowMs));
  }

  #anyPlace(draw: RandomStream): Place {
    const { places } = this.#cluster;
    return places[draw.below(places.length)] as Place;
  }

  /** A node that leads, half of the time. */
  #victim(draw: RandomStream): Place {
    const group = draw.below(this.#swarm.groups);
    const drawn = this.#anyPlace(draw);
    if (draw.chance(0.5)) return drawn;
    const leads = ({ life }: Place) => life?.replica.replica(group)?.role.kind === 'leader';
    return this.#cluster.places.find(leads) ?? drawn;
  }
}
