/** Why the groups of a node lost their leaders, for events, a finding and a metric. Pure. */
import type { GroupRole, LeaderLoss } from '../../../protocols/consensus/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { NodeTrouble } from './fitness.ts';

/** The causes for which a leader is deposed without a plan. Only that node can tell them apart. */
export const unplannedCauses = ['stall', 'disk', 'network'] as const;
export type UnplannedCause = (typeof unplannedCauses)[number];
export type LossCause = LeaderLoss | NodeTrouble | UnplannedCause;

/** Each completes a sentence about the former leader. */
export const lossTexts: Readonly<Record<LossCause, string>> = {
  silent: 'its heartbeats do not reach a majority',
  restarted: 'it has restarted',
  unfit: 'it reported a drain, a stall or trouble with its disk',
  removed: 'it is no voter any more',
  election: 'another node has begun an election',
  transfer: 'it handed the shard over',
  state: 'its state cannot serve',
  drain: 'it drains',
  stall: 'its process stalled',
  disk: 'its disk was slow or full',
  network: 'heartbeats between it and the other nodes were late or lost',
};

const remedies: Readonly<Record<UnplannedCause, string>> = {
  stall: 'Give it more processor time, or raise electionTimeoutMs',
  disk: 'Give it a faster disk with free space',
  network: 'Check the links and the load of the other nodes, or raise electionTimeoutMs',
};

interface UnplannedLoss {
  readonly atMs: number;
  readonly cause: UnplannedCause;
}

/** Invariant: `#recent` has the newest `limits.frequentLosses` losses at most, oldest first. */
export class LeaderLosses {
  /** Unplanned losses of this node. The groups that it loses together count once. */
  readonly counts: Record<UnplannedCause, number> = { stall: 0, disk: 0, network: 0 };
  readonly #causes = new Map<number, LossCause>();
  /** Groups that this node leads and has served. */
  readonly #served = new Set<number>();
  #recent: UnplannedLoss[] = [];

  /** Why the group lost its last leader; valid while it has none. */
  causeOf(group: number): LossCause {
    return this.#causes.get(group) ?? 'election';
  }

  /** Call it for each change of a replica's role. `trouble` is that of this node. */
  changed(
    { group, role, loss }: { group: number; role: GroupRole; loss: LeaderLoss },
    trouble: NodeTrouble | null,
    nowMs: number,
  ): void {
    if (role.kind === 'leader') {
      if (role.ready) this.#served.add(group);
      return;
    }
    const isOwn = this.#served.delete(group);
    const isDeposed = isOwn && (loss === 'silent' || loss === 'unfit' || loss === 'election');
    const cause = isDeposed ? (trouble ?? 'network') : loss;
    this.#causes.set(group, cause);
    if (cause === 'stall' || cause === 'disk' || cause === 'network') this.#count(cause, nowMs);
  }

  /** A phrase that follows the node's name while it keeps losing its groups; otherwise null. */
  finding(nowMs: number): string | null {
    const [first, last] = [this.#recent[0], this.#recent[limits.frequentLosses - 1]];
    if (first === undefined || last === undefined) return null;
    if (last.atMs - first.atMs > limits.frequentLossesMs) return null;
    if (nowMs - last.atMs > limits.lossFindingMs) return null;
    return `it keeps losing elections, last because ${lossTexts[last.cause]}. ${remedies[last.cause]}.`;
  }

  #count(cause: UnplannedCause, atMs: number): void {
    const last = this.#recent.at(-1);
    if (last !== undefined && atMs - last.atMs < limits.sameLossMs) return;
    this.counts[cause]++;
    this.#recent = [...this.#recent, { atMs, cause }].slice(-limits.frequentLosses);
  }
}
