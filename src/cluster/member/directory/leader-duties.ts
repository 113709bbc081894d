/** Background work of a leader: updates the directory and balances leadership. */

import type { Introduction } from '../../../protocols/metadata/index.js';
import { isThemisError } from '../../../runtime/base/index.js';
import type { NodeEngine } from '../../replica/index.js';
import type { DirectoryLeader } from './directory-leader.js';
import type { Gossip } from './gossip.js';
import { sharesShard } from './known-nodes.js';
import { handOverOf, isImpaired, reliefOf } from './leader-spread.js';

export interface LeaderDutiesDeps {
  readonly directory: DirectoryLeader;
  readonly gossip: Gossip;
  /** Null while the node does not serve. */
  readonly engine: () => NodeEngine | null;
  /** Of all reachable nodes, this one first. */
  readonly introductions: () => readonly Introduction[];
  /** Called with errors that no change of leader explains. */
  readonly failed: (error: unknown) => void;
}

type Duty = 'directory' | 'spread';

/** The answers to a node that catches up wait behind the entries that it lacks. */
function isAble(one: Introduction): boolean {
  return !isImpaired(one) && !one.vitals?.isCatchingUp;
}

export class LeaderDuties {
  readonly #deps: LeaderDutiesDeps;
  readonly #running = new Set<Duty>();
  /** Groups that this node led in the last round. */
  #ledCount = 0;

  constructor(deps: LeaderDutiesDeps) {
    this.#deps = deps;
  }

  /** Updates the directory if this node leads the metadata shard, and gossips each change. */
  keepDirectory(): void {
    const { directory, gossip } = this.#deps;
    void this.#run('directory', async () => {
      if (await directory.update()) await gossip.round();
    });
  }

  /** Transfers the leadership of one group; the next call sees the result. */
  spreadLeaders(): void {
    const engine = this.#deps.engine();
    if (engine === null) return;
    void this.#run('spread', async () => {
      const introductions = this.#deps.introductions();
      this.#tellNeighbours(introductions);
      const nodes = introductions.filter(isAble).flatMap(({ membership, led }) => {
        return membership === null ? [] : [{ node: membership.self.node, led }];
      });
      const wanted = handOverOf(engine.node.self.node, nodes);
      if (wanted === null) return;
      for (const node of wanted.to) {
        if (await engine.handOver(wanted.group, node)) return;
      }
    });
  }

  /** A draining node leads where no other could. Transfers the groups that have an able voter. */
  giveWay(engine: NodeEngine): void {
    void this.#run('spread', async () => {
      const nodes = this.#deps.introductions().filter((one, at) => at === 0 || isAble(one));
      const moves = reliefOf(engine.node.self.node, nodes);
      await Promise.all(moves.map(({ group, to }) => engine.handOver(group, to)));
    });
  }

  /** In a large cluster, gossip would take many rounds to show them this node's new load. */
  #tellNeighbours([own, ...others]: readonly Introduction[]): void {
    if (own?.membership == null || own.led.length === this.#ledCount) return;
    this.#ledCount = own.led.length;
    const known = own.membership;
    const near = others.filter((one) => sharesShard(known, one.membership?.self.node ?? 0));
    void this.#deps.gossip.ask(near.map(({ address }) => address));
  }

  async #run(duty: Duty, work: () => Promise<void>): Promise<void> {
    if (this.#running.has(duty)) return;
    this.#running.add(duty);
    try {
      await work();
    } catch (error) {
      // The node lost its leadership or is stopping; the next leader does the work.
      if (!isThemisError(error)) this.#deps.failed(error);
    } finally {
      this.#running.delete(duty);
    }
  }
}
