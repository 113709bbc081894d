/** An operator who lets nodes join and leave, moves replicas and splits shards, while clients go on. */

import { MetadataClient, RpcClient } from '../../../src/network/rpc/index.ts';
import type { ClusterChange } from '../../../src/protocols/metadata/index.ts';
import { isThemisError } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import type { FaultPlan } from '../fault-plan.ts';
import type { Scheduler } from '../scheduler.ts';
import { SimClock } from '../sim-clock.ts';
import type { NodesSwarm } from './nodes-swarm.ts';
import type { SimLand } from './sim-land.ts';
import { SimLife } from './sim-life.ts';
import type { SimMachine } from './sim-machine.ts';

export interface NodesOperatorDeps {
  readonly machines: readonly SimMachine[];
  readonly land: SimLand;
  readonly swarm: NodesSwarm;
  readonly scheduler: Scheduler;
  readonly note: (what: string) => void;
}

const lookMs = 300;

export class NodesOperator {
  readonly #deps: NodesOperatorDeps;
  readonly #clients: readonly MetadataClient[];
  #leaving: { readonly machine: SimMachine; readonly node: number; isAsked: boolean } | null = null;

  constructor(deps: NodesOperatorDeps) {
    this.#deps = deps;
    const { scheduler, land, machines } = deps;
    const life = new SimLife('operator', new SimClock(scheduler, 1, 0));
    const rpc = new RpcClient({
      certificates: null,
      timers: life.timers,
      dial: land.dialOf(life),
    });
    this.#clients = machines.map(({ address }) => new MetadataClient(rpc.channel(address)));
  }

  begin(plan: FaultPlan): void {
    const { swarm, machines, note } = this.#deps;
    plan.every('join', swarm.joinMs, () => {
      const machine = machines.find(({ isUsed }) => !isUsed);
      if (machine === undefined) return;
      note(`machine ${machine.number} is to join`);
      machine.start();
    });
    plan.every('leave', swarm.leaveMs, (draw) => this.#remove(draw));
    plan.every('move', swarm.moveMs, (draw) => this.move(draw));
    plan.every('split', swarm.splitMs, (draw) => {
      const shard = 1 + draw.below(swarm.shards);
      note(`shard ${shard} is to be split`);
      void this.#ask({ kind: 'split', shard });
    });
    if (swarm.replicasMs === undefined) return;
    let replicas = swarm.replicas;
    plan.every('replicas', swarm.replicasMs, () => {
      replicas = replicas === 5 ? 3 : 5;
      void this.setReplicas(replicas);
    });
  }

  /** Resolves with whether some node did it. */
  setReplicas(replicas: number): Promise<boolean> {
    this.#deps.note(`shards are to have ${replicas} replicas`);
    return this.#ask({ kind: 'replicas', replicas });
  }

  /** Takes the node of a machine that is gone out of the cluster, if that can do without it. */
  giveUp(machine: SimMachine): boolean {
    const { machines, swarm, note } = this.#deps;
    const { node = null } = machine.node?.status() ?? {};
    const isEnough = machines.filter(({ isUsed }) => isUsed).length > swarm.nodes;
    const isSoonLost = swarm.nodeLostMs < swarm.safetyMs;
    if (node === null || this.#leaving !== null || !isEnough || !isSoonLost) return false;
    note(`machine ${machine.number} is gone, with node ${node}`);
    machine.retire();
    this.#leaving = { machine, node, isAsked: false };
    this.#later();
    return true;
  }

  #remove(draw: RandomStream): void {
    const { machines, swarm, note } = this.#deps;
    const members = machines.flatMap((machine) => {
      const { phase, node } = machine.node?.status() ?? {};
      return phase === 'ready' && typeof node === 'number' ? [{ machine, node }] : [];
    });
    const chosen = members[draw.below(Math.max(1, members.length))];
    if (this.#leaving !== null || chosen === undefined || members.length <= swarm.nodes) return;
    note(`node ${chosen.node} is to leave`);
    this.#leaving = { ...chosen, isAsked: false };
    this.#later();
  }

  /** Asks until the cluster says that it holds nothing any more; then its machine is free. */
  async #look(): Promise<void> {
    const { machines, note } = this.#deps;
    const leaving = this.#leaving;
    if (leaving === null) return;
    const { machine, node } = leaving;
    leaving.isAsked ||= await this.#ask({ kind: 'remove', node });
    const hasLeft = machines.some((other) => {
      return other.node?.status().nodes.some((one) => one.node === node && one.state === 'LEFT');
    });
    if (!leaving.isAsked || !hasLeft) {
      this.#later();
      return;
    }
    note(`node ${node} has left`);
    this.#leaving = null;
    machine.retire();
  }

  #later(): void {
    this.#deps.scheduler.after(lookMs, () => void this.#look());
  }

  /** Moves a replica of a shard, by default of any. */
  move(draw: RandomStream, wanted?: number): void {
    const { machines, note } = this.#deps;
    const ready = machines.flatMap(({ node }) => (node?.phase === 'ready' ? [node] : []));
    const seen = ready[0]?.status();
    const drawn = seen?.shards[draw.below(seen.shards.length)];
    const shard = seen?.shards.find((one) => one.shard === wanted) ?? drawn;
    if (seen === undefined || shard === undefined) return;
    const from = shard.members[draw.below(shard.members.length)] as number;
    const free = seen.nodes.filter(({ node }) => !shard.members.includes(node));
    const to = free[draw.below(Math.max(1, free.length))]?.node;
    if (to === undefined) return;
    note(`group ${shard.shard} is to move from ${from} to ${to}`);
    void this.#ask({ kind: 'move', shard: shard.shard, from, to });
  }

  /** Whether some node did it; what is refused is not asked again. */
  async #ask(change: ClusterChange): Promise<boolean> {
    for (const client of this.#clients) {
      try {
        await client.change(change);
        return true;
      } catch (error) {
        if (!isThemisError(error)) throw error;
        if (error.code === 'THEMIS_CONFIG_INVALID') return true;
      }
    }
    return false;
  }
}
