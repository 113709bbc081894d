/** Faults of a running process and its machine. */

import { nodeFolder } from '../../../src/cluster/member/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import { transferLeader } from '../../cluster/member/embedded/transfer-leader.ts';
import type { FaultPlan } from '../fault-plan.ts';
import type { Scheduler } from '../scheduler.ts';
import { location } from './engine-disk.ts';
import type { EngineHost } from './engine-host.ts';
import type { EngineSwarm } from './engine-swarm.ts';
import { NodeDrive } from './node-drive.ts';

const operations = ['write', 'write', 'sync', 'rename', 'open', 'read'] as const;

export class EngineFaults {
  readonly #host: EngineHost;
  readonly #swarm: EngineSwarm;
  readonly #scheduler: Scheduler;

  constructor(host: EngineHost, swarm: EngineSwarm, scheduler: Scheduler, plan: FaultPlan) {
    this.#host = host;
    this.#swarm = swarm;
    this.#scheduler = scheduler;
    this.#planProcess(plan);
    this.#planDisks(plan);
    this.#planStates(plan);
    this.#planOperations(plan);
    plan.every('shift', swarm.shiftMs, (draw) => this.#shift(draw));
  }

  #planProcess(plan: FaultPlan): void {
    const { killMs, stopMs, pauseMs, clockStepMs, partitionMs, replicas } = this.#swarm;
    const host = this.#host;
    plan.every('kill', killMs, (draw) => {
      host.kill(draw.chance(0.5) ? 'killed' : 'power', draw);
      host.startAfter(draw.below(100));
    });
    plan.every('stop', stopMs, (draw) => {
      const node = this.#victim(draw);
      host.note(`node ${node} is stopped`);
      // A store whose log has failed says so at closing; that is for those who close it.
      host.store?.cluster.stopNode(node).catch(() => undefined);
    });
    plan.every('pause', pauseMs, (draw) => {
      host.clock.pausedUntilMs = this.#scheduler.nowMs + draw.below(1_500);
      host.note('the process stands still');
    });
    plan.every('clock step', clockStepMs, (draw) => {
      host.clock.stepWall((draw.float() * 2 - 1) * 3_600_000);
    });
    plan.every('partition', partitionMs, (draw) => {
      host.note(host.network.part(replicas, this.#victim(draw), draw));
      this.#scheduler.after(300 + draw.below(1_500), () => host.network.heal());
    });
  }

  #planDisks(plan: FaultPlan): void {
    const { diskErrorMs, fullDiskMs, fullDriveMs } = this.#swarm;
    const host = this.#host;
    plan.every('disk error', diskErrorMs, (draw) => {
      const operation = operations[draw.below(operations.length)] ?? 'write';
      const path = `node-${this.#victim(draw)}/`;
      host.healingOf(path).suffered('state');
      host.process?.fileSystem.inject({ operation, path, nth: 1 + draw.below(20), error: 'EIO' });
      host.note(`a ${operation} in ${path} will fail`);
    });
    plan.every('full disk', fullDiskMs, (draw) => {
      for (let node = 1; node <= this.#swarm.replicas; node++) {
        host.healingOf(nodeFolder(location, node)).suffered('space');
      }
      host.disk.fill(draw.below(400_000));
      host.note('the disk is full');
      this.#scheduler.after(100 + draw.below(1_500), () => host.disk.unfill());
    });
    plan.every('full drive', fullDriveMs, (draw) => {
      const node = this.#victim(draw);
      const drive = this.#driveOf(node);
      drive.fill();
      host.note(`the drive of node ${node} is full`);
      this.#scheduler.after(100 + draw.below(2_500), () => drive.empty());
    });
  }

  /** Everything that LevelDB may refuse, at one node: the others go on. */
  #planStates(plan: FaultPlan): void {
    const { stateFaultMs, damageMs, keys } = this.#swarm;
    const host = this.#host;
    plan.every('state', stateFaultMs, (draw) => {
      const { text, mend } = this.#driveOf(this.#victim(draw)).failState(draw);
      host.note(text);
      this.#scheduler.after(draw.below(1_500), mend);
    });
    plan.every('damaged record', damageMs, (draw) => {
      const what = this.#driveOf(this.#victim(draw)).damageRecord(keys, draw);
      if (what !== null) host.note(what);
    });
  }

  #planOperations(plan: FaultPlan): void {
    const { transferMs, snapshotMs, shards } = this.#swarm;
    const host = this.#host;
    plan.every('transfer', transferMs, (draw) => {
      // It may come to nothing; clients must not notice either way.
      if (host.store)
        transferLeader(host.store.cluster, draw.below(shards + 1), this.#node(draw)).catch(
          () => undefined,
        );
    });
    plan.every('snapshot', snapshotMs, () => {
      // One that fails is taken again when the log has grown.
      host.store?.takeSnapshot().catch(() => undefined);
    });
  }

  /**
   * One quorum works, then another one that has only node 1 in common with it, and that node loses
   * its memory in between. The nodes that are cut off hold the acknowledged writes.
   */
  #shift(draw: RandomStream): void {
    const host = this.#host;
    const rest = Array.from({ length: this.#swarm.replicas - 1 }, (_, at) => at + 2);
    rest.sort(() => draw.float() - 0.5);
    const [left, right] = [rest.slice(rest.length / 2), rest.slice(0, rest.length / 2)];
    host.network.separate(right, [1, ...left]);
    host.note(`the quorum shifts from ${left} over 1 to ${right}`);
    this.#scheduler.after(700 + draw.below(1_000), () => {
      if (host.isHealed) return;
      host.kill('killed', draw, true);
      host.network.heal();
      host.network.separate(left, [1, ...right]);
      host.startAfter(0);
    });
    this.#scheduler.after(2_500 + draw.below(2_000), () => host.network.heal());
  }

  /** A node that leads, most of the time: there most can go wrong. */
  #victim(draw: RandomStream): number {
    if (this.#swarm.onlyNode !== 0) return this.#swarm.onlyNode;
    const { store } = this.#host;
    const leader = store?.cluster.leaderOf(draw.below(this.#swarm.shards + 1));
    const drawn = this.#node(draw);
    return draw.chance(0.3) ? drawn : (leader?.driver.self.node ?? drawn);
  }

  #driveOf(node: number): NodeDrive {
    const folder = nodeFolder(location, node);
    this.#host.healingOf(folder).suffered('state');
    return new NodeDrive(() => this.#host.disk, folder, this.#swarm.shards + 1);
  }

  #node(draw: RandomStream): number {
    return 1 + draw.below(this.#swarm.replicas);
  }
}
