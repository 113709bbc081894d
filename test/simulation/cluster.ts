/**
 * The nodes of a simulation: places with disks that outlive the processes on them. Says who runs,
 * starts and crashes them, and tells the oracles what they do.
 */

import type { Membership } from '../../src/protocols/consensus/index.ts';
import { codeOf, messageOf } from '../../src/runtime/base/index.ts';
import type { Random, RandomStream } from '../../src/runtime/io/index.ts';
import type { Kernel } from '../../src/runtime/kernel/index.ts';
import { firstMembership } from '../../src/store/core/log/first-group.ts';
import { MemoryFileSystem } from '../doubles/index.ts';
import type { Oracles } from './oracles.ts';
import type { Scheduler } from './scheduler.ts';
import { SimClock } from './sim-clock.ts';
import { SimNetwork } from './sim-network.ts';
import { type NodeAround, SimNode } from './sim-node.ts';
import type { Swarm } from './swarm.ts';
import type { Trace } from './trace.ts';

/** A place for a node: its disk outlives the processes that run on it. */
export interface Place {
  readonly node: number;
  incarnation: number;
  fileSystem: MemoryFileSystem;
  /** The disk as it was at an earlier crash: blocks of it may come back. */
  older: MemoryFileSystem | null;
  life: SimNode | null;
  clock: SimClock;
  /** Its disk may be damaged or lost: never those of a quorum (the fault atlas). */
  readonly mayBreak: boolean;
  /** A call to its disk fails: the node ends, and comes back on the same disk. */
  isFailing: boolean;
}

export interface ClusterAround {
  readonly seed: number;
  readonly random: Random;
  readonly swarm: Swarm;
  readonly scheduler: Scheduler;
  readonly trace: Trace;
  readonly kernel: Kernel;
  readonly oracles: Oracles;
  readonly fail: (error: unknown) => void;
}

/**
 * Without faults, a log can write 12 MiB before its node looks for segments to free. A node of this
 * level has no DiskRoom, and never recovers from a disk that its own log has filled.
 */
const diskBytes = 64 * 1024 * 1024;
/** For runs whose faults fill disks: the log's reserve grows with the disk, and should run out. */
const smallDiskBytes = 16 * 1024 * 1024;
const filler = '/filler';

export class Cluster {
  readonly places: readonly Place[];
  readonly network: SimNetwork;
  readonly #around: ClusterAround;
  readonly #first: Membership;
  readonly #disk: RandomStream;
  readonly #clocks: RandomStream;

  constructor(around: ClusterAround) {
    this.#around = around;
    const { random, scheduler, swarm } = around;
    this.#disk = random.stream('disk');
    this.#clocks = random.stream('clocks');
    this.network = new SimNetwork(scheduler, random.stream('net'), swarm);
    const numbers = Array.from({ length: swarm.nodes }, (_, i) => i + 1);
    const founders = swarm.joins ? numbers.slice(0, -1) : numbers;
    this.#first = firstMembership(founders.map((node) => ({ node, incarnation: 1 })));
    const breakable = Math.floor((founders.length - 1) / 2);
    this.places = numbers.map((node) => ({
      node,
      incarnation: 1,
      fileSystem: emptyDisk(this.#around.swarm),
      older: null,
      life: null,
      clock: this.#newClock(),
      mayBreak: node <= breakable,
      isFailing: false,
    }));
    for (const place of this.places) this.restart(place);
  }

  /** Nodes that run. */
  lives(): SimNode[] {
    const lives: SimNode[] = [];
    for (const { life } of this.places) if (life !== null) lives.push(life);
    return lives;
  }

  note(what: string): void {
    this.#around.trace.note(this.#around.scheduler.nowMs, what);
  }

  /** Starts a node that does not run, after a while. */
  restartAfter(place: Place, delayMs: number): void {
    this.#around.scheduler.after(delayMs, () => this.restart(place));
  }

  restart(place: Place): void {
    if (place.life !== null) return;
    place.clock = this.#newClock();
    place.isFailing = false;
    const { node, incarnation } = place;
    try {
      place.life = new SimNode({ node, incarnation }, place.fileSystem, this.#aroundOf(place));
      this.note(`node ${node}.${incarnation} started`);
    } catch (error) {
      this.#cannotStart(place, error);
    }
  }

  /** Each unsynced sector survives or is lost at random. */
  crash(place: Place): void {
    const { life } = place;
    if (life === null) return;
    life.end();
    place.life = null;
    place.older = place.fileSystem;
    place.fileSystem = place.fileSystem.crash({ random: this.#disk });
    this.note(`node ${place.node} crashed`);
  }

  /** Its next start is one of another member. */
  loseDisk(place: Place): void {
    place.fileSystem = emptyDisk(this.#around.swarm);
    place.older = null;
    place.incarnation++;
    this.note(`node ${place.node} lost its disk`);
  }

  /** Somebody else takes the space of a disk, up to a rest. */
  fill(place: Place, restBytes: number): void {
    const { fileSystem, node } = place;
    if (fileSystem.stat(filler) !== null) return;
    const { freeBytes } = fileSystem.space('/');
    const file = fileSystem.open(filler, { access: 'read-write', create: true });
    file.truncate(Math.max(0, freeBytes - restBytes));
    file.close();
    this.note(`the disk of node ${node} has ${restBytes} bytes left`);
  }

  unfill({ fileSystem }: Place): void {
    if (fileSystem.stat(filler) === null) return;
    fileSystem.unlink(filler);
    // A crash must not bring it back.
    fileSystem.syncDirectory('/');
  }

  /** Is this one of those that the groups began with? */
  isFounder({ node, incarnation }: Place): boolean {
    return incarnation === 1 && this.#first.members.some((member) => member.node === node);
  }

  /** Ends all nodes. */
  end(): void {
    for (const life of this.lives()) life.end();
  }

  #newClock(): SimClock {
    const { drift } = this.#around.swarm;
    const rate = 1 + (this.#clocks.float() * 2 - 1) * drift;
    return new SimClock(this.#around.scheduler, rate, this.#clocks.below(1_000_000));
  }

  #aroundOf(place: Place): NodeAround {
    const { node, incarnation } = place;
    const { scheduler, swarm, kernel, seed, oracles, trace } = this.#around;
    // A node that lost its disk joins those that are there.
    const members = this.#first.members.filter((m) => incarnation === 1 || m.node !== node);
    return {
      scheduler,
      network: this.network,
      swarm,
      kernel,
      clock: place.clock,
      disk: this.#disk,
      seed,
      first: { ...this.#first, members },
      applied: (from, group, entry, hash) => {
        const { index, chain } = entry;
        const told = () => `${node} applied ${group}/${index} ${chain} ${hash}`;
        trace.count(scheduler.nowMs, [node, group, index, chain, hash], told);
        this.#check(() => oracles.applied(from.name.node, group, entry, hash));
      },
      role: (from, group, role) => {
        this.note(`${node} ${group} ${JSON.stringify(role)}`);
        const commitIndex = from.replica.replica(group)?.commitIndex ?? 0;
        this.#check(() => oracles.role(node, group, role, commitIndex));
      },
      discarded: ({ name }, group, index, chain) => {
        this.#check(() => oracles.discarded(name.node, group, index, chain));
      },
      promised: ({ name }, group, ballot) => oracles.promised(name, group, ballot),
      recovered: ({ name }, group, promised) => {
        // Damage may cost promises; the ceiling in the superblock keeps such a node from voting.
        if (!place.mayBreak) this.#check(() => oracles.remembers(name, group, promised));
      },
      failed: (from, error) => this.#failed(place, from, error),
    };
  }

  #check(oracle: () => void): void {
    try {
      oracle();
    } catch (error) {
      this.#around.fail(error);
    }
  }

  #cannotStart(place: Place, error: unknown): void {
    this.note(`node ${place.node} cannot start: ${messageOf(error)}`);
    const isFull = ['ENOSPC', 'THEMIS_DISK_FULL'].includes(codeOf(error) ?? '');
    if (isFull && place.fileSystem.stat(filler) !== null) {
      this.restartAfter(place, 100);
      return;
    }
    // Files that cannot be used any more: the node comes back without them.
    if (!place.mayBreak) {
      throw new Error(`node failed: ${place.node} cannot start: ${messageOf(error)}`);
    }
    this.loseDisk(place);
    this.restartAfter(place, 200);
  }

  /** A node ended itself: it may, after damage or an error of its disk. */
  #failed(place: Place, life: SimNode, error: unknown): void {
    if (place.life !== life) return;
    const what = messageOf(error);
    this.note(`node ${place.node} failed: ${what}`);
    const { isFailing, mayBreak } = place;
    if (!isFailing && !mayBreak) {
      this.#around.fail(new Error(`node failed: ${place.node} says ${what}`));
    }
    this.#around.scheduler.after(0, () => {
      if (place.life !== life) return;
      this.crash(place);
      if (!isFailing) this.loseDisk(place);
      this.restartAfter(place, 300);
    });
  }
}

function emptyDisk({ fullDiskMs }: Swarm): MemoryFileSystem {
  const capacityBytes = Number.isFinite(fullDiskMs) ? smallDiskBytes : diskBytes;
  const disk = new MemoryFileSystem({ capacityBytes });
  disk.makeDirectory('/data');
  disk.syncDirectory('/');
  return disk;
}
