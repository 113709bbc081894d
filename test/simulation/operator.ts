/** The cluster's operator: adds new nodes, and those that lost their disk. */
import type { Cluster } from './cluster.ts';
import type { Scheduler } from './scheduler.ts';
import type { Swarm } from './swarm.ts';

const roundMs = 150;

export class Operator {
  readonly #cluster: Cluster;
  readonly #scheduler: Scheduler;
  readonly #swarm: Swarm;

  constructor(cluster: Cluster, scheduler: Scheduler, swarm: Swarm) {
    this.#cluster = cluster;
    this.#scheduler = scheduler;
    this.#swarm = swarm;
  }

  begin(): void {
    this.#look();
  }

  #look(): void {
    for (const place of this.#cluster.places) {
      const { node, incarnation, life } = place;
      if (this.#cluster.isFounder(place) || life === null) continue;
      for (let group = 0; group < this.#swarm.groups; group++) {
        this.#admit(group, node, incarnation);
      }
    }
    this.#scheduler.after(roundMs * this.#swarm.pace, () => this.#look());
  }

  #admit(group: number, node: number, incarnation: number): void {
    for (const { replica } of this.#cluster.lives()) {
      const own = replica.replica(group);
      if (own?.role.kind !== 'leader') continue;
      const member = own.membership.members.find((one) => one.node === node);
      if (member?.incarnation === incarnation && member.role === 'voter') continue;
      const isLearner = member?.incarnation === incarnation;
      const change = isLearner
        ? ({ type: 'promote', node } as const)
        : ({ type: 'addLearner', member: { node, incarnation } } as const);
      // Refused or lost: it is asked again soon.
      replica.changeMembership(group, change).catch(() => undefined);
    }
  }
}
