/**
 * The reasons for which this node's process hands a leadership to another voter: load, a drain, a
 * slow disk, the option `leadLast`, its own fence.
 * `src/cluster/README.md` lists all causes of a step-down.
 * leader-spread.ts chooses the groups and their receivers.
 */

import type { Introduction, LoadReport, NodeRecord } from '../../../protocols/metadata/index.ts';
import { isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { NodeEngine } from '../../replica/index.ts';
import { addressOf, sharesShard } from './known-nodes.ts';
import {
  type HandOver,
  handOversOf,
  isImpaired,
  leadsLast,
  reliefOf,
  wantingApart,
} from './leader-spread.ts';
import { Duty, type NodeContext } from './node-context.ts';

/** Transfers that one call of `balance` tries in turn. */
const transfersTriedMax = 2;

/** Invariant: `balance` and `whileDraining` never have transfers under way at the same time. */
export class LeaderTransfers {
  readonly #node: NodeContext;
  readonly #duty: Duty;
  /** The number of groups that this node led at the last `balance`. */
  #ledCount = 0;
  /** Consecutive calls of `balance` whose transfers all failed. */
  #failures = 0;
  /** Monotonic time before which `balance` starts no transfer. */
  #pausedUntilMs = 0;

  constructor(node: NodeContext) {
    this.#node = node;
    this.#duty = new Duty(node, 'The transfer of leaders');
  }

  /** This node's load, for its introduction. */
  get load(): LoadReport {
    const { percent = 0, isBusy = false } = this.#node.environment.loop ?? {};
    const hosts = this.#node.engine?.node.hosts ?? [];
    const isRestoring = hosts.some((host) => host.isRestoring && !host.isDormant);
    return { percent, isBusy, isRestoring, leadsLast: this.#node.options.leadLast === true };
  }

  leadsLast(node: number): boolean {
    const { options, record, gossip } = this.#node;
    const isSelf = node === record.current?.self.node;
    return isSelf ? options.leadLast === true : gossip.leadingLast.has(node);
  }

  /** Transfers one bundle of groups if another node should lead it. The next call sees the result. */
  balance(): void {
    const engine = this.#node.readyEngine;
    if (engine === null) return;
    this.#duty.run(async () => {
      const introductions = this.#node.introductions();
      this.#sampleLoop(introductions);
      this.#announceLoad(introductions);
      const planned = this.#plan(engine).slice(0, transfersTriedMax);
      if (planned.length === 0) this.#failures = 0;
      else if (this.#node.environment.clock.monotonicMs() >= this.#pausedUntilMs) {
        await this.#handOver(engine, planned);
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
    const rankOf = ({ node }: NodeRecord): number => Number(this.leadsLast(node));
    for (const { node } of others.toSorted((a, b) => rankOf(a) - rankOf(b)))
      if (await this.#node.startedEngine?.handOver(0, node)) return;
  }

  #plan(engine: NodeEngine): HandOver[] {
    const introductions = this.#node.introductions();
    const self = engine.node.self.node;
    const isLast = this.leadsLast(self);
    const back = isLast ? handBacksOf(engine, introductions) : [];
    if (back.length > 0) return back;
    const peers = introductions.filter((one) => leadsLast(one) === isLast);
    const nodes = peers.filter(canLead).flatMap(({ membership, led }) => {
      return membership === null ? [] : [{ node: membership.self.node, led }];
    });
    return handOversOf(self, nodes, wantingApart(introductions));
  }

  async #handOver(engine: NodeEngine, planned: readonly HandOver[]): Promise<void> {
    const { record, gossip, environment } = this.#node;
    // A receiver may have given these groups away since its last answer, because it cannot lead.
    await gossip.ask(planned.flatMap(({ to }) => addressOf(record.current, to) ?? []));
    const moves = this.#node.readyEngine === engine ? this.#plan(engine) : [];
    for (const { groups, to } of moves.slice(0, transfersTriedMax)) {
      const done = await Promise.all(groups.map((group) => engine.handOver(group, to)));
      if (!done.includes(true)) continue;
      this.#failures = 0;
      return;
    }
    if (moves.length === 0) return;
    // A transfer that fails may have held up the writes of its shard.
    const pauseMs = Math.min(limits.gossipMs * 2 ** this.#failures++, limits.transferPauseMsMax);
    this.#pausedUntilMs = environment.clock.monotonicMs() + pauseMs;
  }

  #sampleLoop(introductions: readonly Introduction[]): void {
    const { environment, record } = this.#node;
    const { self, shards } = record.membership;
    const percents = new Map(
      introductions.slice(1).map(({ membership, load }) => [membership?.self.node, load?.percent]),
    );
    const sums = shards
      .filter(({ shard, members }) => shard > 0 && members.includes(self.node))
      .map(({ members }) => members.reduce((sum, node) => sum + (percents.get(node) ?? 0), 0));
    environment.loop?.sample(environment.clock.monotonicMs(), Math.max(0, ...sums));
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

/** For a node that leads last: the groups that it can hand to other nodes, by receiver. */
function handBacksOf(engine: NodeEngine, introductions: readonly Introduction[]): HandOver[] {
  const nodes = introductions.filter((one, at) => {
    const isFit = engine.running?.canLead(one.membership?.self.node ?? 0) === true;
    return at === 0 || (isFit && canLead(one) && !leadsLast(one));
  });
  const byReceiver = Map.groupBy(reliefOf(engine.node.self.node, nodes), ({ to }) => to);
  return Array.from(byReceiver, ([to, moves]) => ({ to, groups: moves.map(({ group }) => group) }));
}

/**
 * A node that is catching up would be a slow leader: replies to it queue behind its backlog. A
 * replica that is being restored would let a transfer time out.
 */
function canLead(one: Introduction): boolean {
  return !isImpaired(one) && !one.vitals?.isCatchingUp && !one.load?.isRestoring;
}
