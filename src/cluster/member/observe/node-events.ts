/** Records the changes that a node observes: of leaders, the directory, its peers, its security. */

import type { NodeMembership, NodeRecord, NodeState } from '../../../protocols/metadata/index.ts';
import type { EventRecorder } from '../../../runtime/events/index.ts';
import { groupName } from '../../../store/health/index.ts';
import { type LossCause, lossTexts, type ReplicaSummary } from '../../replica/index.ts';

const stateTexts: Readonly<Record<NodeState, string>> = {
  JOINING: 'is joining',
  ACTIVE: 'is active',
  DRAINING: 'is leaving; its replicas move to other nodes',
  LOST: 'is given up as lost; its replicas move to other nodes',
  LEFT: 'has left the cluster',
};

/** Invariant: each change is recorded once; the fields hold the state that was last recorded. */
export class NodeEvents {
  readonly #events: EventRecorder;
  readonly #zone: string;
  readonly #leaders = new Map<number, number | null>();
  readonly #away = new Set<number>();
  #directory: NodeMembership | null;
  #problems: readonly string[] = [];
  /** The id of the last other cluster that claimed this node's address. */
  #claimant: string | null = null;

  /** `directory` is the copy in the node's folder, and `zone` is this node's zone. */
  constructor(events: EventRecorder, directory: NodeMembership | null, zone: string) {
    this.#events = events;
    this.#zone = zone;
    this.#directory = directory;
  }

  leaders(groups: readonly ReplicaSummary[], causeOf: (group: number) => LossCause): void {
    for (const { group: shard, role, leader } of groups) {
      const before = this.#leaders.get(shard) ?? null;
      this.#leaders.set(shard, role === 'none' ? null : leader);
      if (role === 'none' || leader === before) continue;
      const name = groupName(shard);
      if (leader === null) {
        const cause = causeOf(shard);
        const message = `Node ${before} is no longer known to lead ${name}: ${lossTexts[cause]}.`;
        this.#events.record('info', 'leader lost', message, { shard, leader: before, cause });
      } else {
        const message = `Node ${leader} leads ${name}.`;
        this.#events.record('info', 'leader elected', message, { shard, leader });
      }
    }
  }

  directory(next: NodeMembership): void {
    const before = this.#directory;
    if (next.revision === 0 || next.revision === before?.revision) return;
    this.#directory = next;
    // A node that reads the directory for the first time has not seen the others join.
    const isFirst = before === null || before.revision === 0;
    for (const record of next.nodes) {
      const known = isFirst ? undefined : before.nodes.find(({ node }) => node === record.node);
      // The zones of the first nodes enter the directory late; that is no change of zone.
      if (record.node === next.self.node) {
        const zone = this.#zone;
        this.#node(known && { ...known, zone }, { ...record, zone });
      } else if (!isFirst) this.#node(known, record);
    }
    if (isFirst) return;
    const placed = new Map(before.shards.map(({ shard, members }) => [shard, members]));
    for (const { shard, members } of next.shards) {
      const known = placed.get(shard);
      if (known === undefined || known.join() === members.join()) continue;
      const [from, to] = [known.join(', '), members.join(', ')];
      const message = `The replicas of ${groupName(shard)} move from nodes ${from} to ${to}.`;
      this.#events.record('info', 'replicas changed', message, { shard, from, to });
    }
    this.#split(before, next);
  }

  /** `away`: the nodes that are expected to answer and do not. */
  peers(away: readonly NodeRecord[], nodes: readonly NodeRecord[]): void {
    for (const { node: peer, address, state } of nodes) {
      const isAway = away.some(({ node }) => node === peer);
      if (isAway === this.#away.has(peer)) continue;
      const subject = `Node ${peer} (${address})`;
      if (isAway) {
        this.#away.add(peer);
        this.#events.record('warn', 'node unreachable', `${subject} does not answer.`, { peer });
      } else if (state !== 'LOST' && state !== 'LEFT') {
        this.#away.delete(peer);
        this.#events.record('info', 'node reachable', `${subject} answers again.`, { peer });
      }
    }
  }

  /** Records that another cluster lists this node's `address` as one of its own nodes. */
  stranger({ clusterId, nodes }: NodeMembership, address: string): void {
    const listed = nodes.find((one) => one.address === address && one.state !== 'LEFT');
    if (listed === undefined || this.#directory === null || clusterId === this.#claimant) return;
    this.#claimant = clusterId;
    const message =
      `Another cluster, ${clusterId}, lists ${address} as its node ${listed.node}, so its ` +
      'clients may come here. If that is a rehearsal, do nothing. Only if this node belongs to ' +
      'that cluster and its data is not needed, start it on an empty folder with those peers.';
    this.#events.record('error', 'address claimed', message, { cluster: clusterId });
  }

  /** `problems`: findings about certificates and the audit log. */
  security(problems: readonly string[]): void {
    for (const problem of problems) {
      if (!this.#problems.includes(problem))
        this.#events.record('warn', 'security problem', problem);
    }
    this.#problems = problems;
  }

  #node(before: NodeRecord | undefined, record: NodeRecord): void {
    const { node: peer, address, zone, state, incarnation } = record;
    const details = { peer, address, zone, state, incarnation };
    if (before === undefined) {
      const message = `Node ${peer} joined at ${address}, in zone ${zone}.`;
      this.#events.record('info', 'node joined', message, details);
      return;
    }
    if (record.isFenced && incarnation > before.incarnation) {
      const message = `Incarnation ${incarnation - 1} of node ${peer} is fenced.`;
      this.#events.record('warn', 'node fenced', message, { peer, incarnation: incarnation - 1 });
    } else if (incarnation > before.incarnation) {
      const message = `Node ${peer} joined again without its data, as incarnation ${incarnation}.`;
      this.#events.record('warn', 'node joined', message, details);
    }
    if (address !== before.address) {
      const message = `Node ${peer} moved from ${before.address} to ${address}.`;
      this.#events.record('info', 'node moved', message, details);
    }
    if (zone !== before.zone) {
      this.#events.record('info', 'zone listed', `Node ${peer} is in zone ${zone}.`, details);
    }
    if (record.isSpare && !before.isSpare) {
      this.#events.record('info', 'spare ready', `Node ${peer} waits as a spare.`, details);
    } else if (before.isSpare && state === 'ACTIVE') {
      this.#events.record('warn', 'spare activated', `Spare node ${peer} takes replicas.`, details);
    }
    if (state === before.state) return;
    const event = state === 'LEFT' ? 'node left' : 'node state changed';
    const level = state === 'LOST' ? 'warn' : 'info';
    this.#events.record(level, event, `Node ${peer} ${stateTexts[state]}.`, details);
  }

  /** Only the mover records the end: gossip does not carry the phase of a move. */
  #split({ shards }: NodeMembership, { move }: NodeMembership): void {
    if (move === undefined || shards.some(({ shard }) => shard === move.to)) return;
    const { from: shard, to } = move;
    const message = `Half of the keys of shard ${shard} move to the new shard ${to}.`;
    this.#events.record('info', 'split started', message, { shard, to });
  }
}
