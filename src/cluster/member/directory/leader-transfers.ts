/**
 * The reasons for which this node's process hands a leadership to another voter: load, a drain, a
 * slow disk, its own fence. `src/cluster/README.md` lists all causes of a step-down.
 * leader-spread.ts chooses the groups and their receivers.
 */

import type { Introduction, NodeRecord } from '../../../protocols/metadata/index.js';
import { isThemisError } from '../../../runtime/base/index.js';
import type { NodeEngine } from '../../replica/index.js';
import { sharesShard } from './known-nodes.js';
import { handOverOf, isImpaired, reliefOf } from './leader-spread.js';
import { Duty, type NodeContext } from './node-context.js';

/** Invariant: `balance` and `whileDraining` never have transfers under way at the same time. */
export class LeaderTransfers {
  readonly #node: NodeContext;
  readonly #duty: Duty;
  /** The number of groups that this node led at the last `balance`. */
  #ledCount = 0;

  constructor(node: NodeContext) {
    this.#node = node;
    this.#duty = new Duty(node);
  }

  /** Transfers one group if this node leads too many. The next call sees the result. */
  balance(): void {
    const engine = this.#node.readyEngine;
    if (engine === null) return;
    this.#duty.run(async () => {
      const introductions = this.#node.introductions();
      this.#announceLoad(introductions);
      const nodes = introductions.filter(canLead).flatMap(({ membership, led }) => {
        return membership === null ? [] : [{ node: membership.self.node, led }];
      });
      const wanted = handOverOf(engine.node.self.node, nodes);
      if (wanted === null) return;
      for (const node of wanted.to) {
        if (await engine.handOver(wanted.group, node)) return;
      }
    });
  }

  /** A draining node keeps the groups that no other voter can lead. Transfers them once one can. */
  whileDraining(engine: NodeEngine): void {
    this.#duty.run(async () => {
      const nodes = this.#node.introductions().filter((one, at) => at === 0 || canLead(one));
      const moves = reliefOf(engine.node.self.node, nodes);
      await Promise.all(moves.map(({ group, to }) => engine.handOver(group, to)));
    });
  }

  /** Transfers every group that has a voter with a faster disk. */
  offSlowDisk(engine: NodeEngine): void {
    for (const { group, to } of reliefOf(engine.node.self.node, this.#node.introductions())) {
      engine.handOver(group, to).catch((error: unknown) => {
        if (!isThemisError(error)) this.#node.fail(error);
      });
    }
  }

  /** Transfers the metadata shard to the first of `others` that accepts it. */
  async beforeOwnFence(others: readonly NodeRecord[]): Promise<void> {
    for (const { node } of others) if (await this.#node.startedEngine?.handOver(0, node)) return;
  }

  /**
   * Sends a changed number of led groups to the nodes that share a shard with this node. In a large
   * cluster, gossip would take many rounds to reach them.
   */
  #announceLoad([own, ...others]: readonly Introduction[]): void {
    if (own?.membership == null || own.led.length === this.#ledCount) return;
    this.#ledCount = own.led.length;
    const known = own.membership;
    const near = others.filter((one) => sharesShard(known, one.membership?.self.node ?? 0));
    void this.#node.gossip.ask(near.map(({ address }) => address));
  }
}

/** A node that is catching up would be a slow leader: replies to it queue behind its backlog. */
function canLead(one: Introduction): boolean {
  return !isImpaired(one) && !one.vitals?.isCatchingUp;
}
