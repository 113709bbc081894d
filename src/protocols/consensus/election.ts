/**
 * Eligibility and timing of elections (Omni-Paxos, EuroSys '23: only a node that is connected to a
 * quorum is a candidate; docs/internals/CONSENSUS.md, Who leads). Pure functions of the cluster
 * view.
 */
import { limits } from '../../runtime/config/index.ts';
import type { RandomStream } from '../../runtime/io/index.ts';
import { nodeOf } from './ballot.ts';
import type { ClusterView } from './cluster-view.ts';
import {
  isVoter,
  type MemberName,
  type Membership,
  memberOf,
  quorumOf,
  votersOf,
} from './membership.ts';

/** Times of one group, in milliseconds. A wait for other nodes grows by `ClusterView.graceMs`. */
export interface ConsensusTiming {
  /** A replica that lost its leader tries to lead after a random delay between these. */
  readonly electionMinMs: number;
  readonly electionMaxMs: number;
  /** Extra wait of a restarted replica for a message from a leader. */
  readonly firstElectionMs: number;
  /** All members run in one process. No leader is then later than others, so that wait is fixed. */
  readonly isOneProcess?: true;
  /** A candidate without progress aborts after this. */
  readonly phaseOneMs: number;
  /** An unanswered message is resent after this. */
  readonly retryMs: number;
  /** A leader without a connected quorum steps down after this. */
  readonly quorumLossMs: number;
  /** Maximum delay until followers are notified of a commit. */
  readonly commitNoticeMs: number;
  /** An unfinished transfer of leadership is abandoned after this. */
  readonly transferMs: number;
}

export const consensusTiming: ConsensusTiming = {
  electionMinMs: limits.electionMinMs,
  electionMaxMs: limits.electionMaxMs,
  firstElectionMs: limits.firstElectionMs,
  phaseOneMs: limits.phaseOneMs,
  retryMs: limits.acceptRetryMs,
  quorumLossMs: limits.quorumLossMs,
  commitNoticeMs: limits.commitNoticeMs,
  transferMs: limits.transferMs,
};

/**
 * Backoff factor for election timeouts after this many failed elections. A candidate needs two
 * syncs, its own and those of others. Without backoff, on slow disks each election would be ended
 * by the next one, forever.
 */
export function backoffAfter(elections: number): number {
  const failed = Math.max(0, elections - limits.usualElections);
  return 2 ** Math.min(failed, limits.electionBackoffDoublingsMax);
}

/**
 * A random delay, in milliseconds. Its range grows by 1 ms for each leaderless group above
 * `electionsAtOnce`: thousands of simultaneous candidates would all miss their deadlines.
 */
export function electionDelay(
  timing: ConsensusTiming,
  random: RandomStream,
  { leaderless, backoff }: { readonly leaderless: number; readonly backoff: number },
): number {
  const { electionMinMs, electionMaxMs } = timing;
  const spreadMs = Math.max(0, leaderless - limits.electionsAtOnce);
  const rangeMs = Math.floor(electionMaxMs - electionMinMs) * backoff + spreadMs;
  return electionMinMs + random.below(Math.max(1, rangeMs));
}

/** Whether heartbeats flow both ways; one direction alone carries no answers. */
export function areConnected(view: ClusterView, self: number, node: number): boolean {
  return node === self || (view.hears(node) && view.heardBy(node).has(self));
}

/** Is this node connected to a quorum of the group, itself included? */
export function hasQuorum(view: ClusterView, membership: Membership, self: number): boolean {
  let connected = 0;
  for (const { node, role } of membership.members) {
    if (role === 'voter' && areConnected(view, self, node)) connected++;
  }
  return connected >= quorumOf(membership);
}

export function mayLead(view: ClusterView, membership: Membership, self: MemberName): boolean {
  return isVoter(membership, self) && view.fit && hasQuorum(view, membership, self.node);
}

/** The other voters that could take over: without those that lead last, unless no other is left. */
export function successorsOf(view: ClusterView, membership: Membership, self: number): number[] {
  const able = votersOf(membership)
    .map(({ node }) => node)
    .filter((node) => node !== self && view.hears(node) && view.isFit(node));
  const preferred = able.filter((node) => !view.leadsLast(node));
  return preferred.length > 0 ? preferred : able;
}

/**
 * The extra delay of a node that leads last, in milliseconds: the time for one election by another
 * voter. It is finite, since that voter may seem fit and yet be unable to lead.
 */
export function deferenceMs(
  timing: ConsensusTiming,
  view: ClusterView,
  membership: Membership,
  self: number,
): number {
  if (!view.leadsLast(self)) return 0;
  const hasRival = successorsOf(view, membership, self).some((node) => !view.leadsLast(node));
  return hasRival ? timing.electionMaxMs + timing.phaseOneMs + view.graceMs : 0;
}

/** A follower's record of its leader. */
export interface KnownLeader {
  readonly ballot: number;
  /** The leader's boot number when it was first followed; 0 if unknown. */
  readonly boot: number;
}

/** Why a replica has left its leader, or has stepped down itself. */
export type LeaderLoss =
  /** The leader is connected to no quorum. */
  | 'silent'
  | 'restarted'
  /** Its node may not lead. */
  | 'unfit'
  | 'removed'
  /** Its state cannot serve. */
  | 'state'
  | 'transfer'
  /** A candidate has a higher ballot. */
  | 'election';

/**
 * A leader is lost when it is connected to fewer than a quorum of the voters, has restarted, may
 * not lead, or is no voter. Being unreachable from this node is not enough: in a partial partition
 * the others may reach it, and takeovers would never end.
 */
export function whyLost(
  leader: KnownLeader,
  view: ClusterView,
  membership: Membership,
): LeaderLoss | null {
  const node = nodeOf(leader.ballot);
  if (memberOf(membership, node)?.role !== 'voter') return 'removed';
  const boot = view.bootOf(node);
  if (leader.boot !== 0 && boot !== 0 && boot !== leader.boot) return 'restarted';
  const isHeard = view.hears(node);
  if (isHeard && !view.isFit(node)) return 'unfit';
  // For a voter that is unreachable from here, use the leader's report, and vice versa.
  let connected = 0;
  for (const { node: other, role } of membership.members) {
    if (role !== 'voter' || other === node) continue;
    const hears = view.hears(other) ? view.heardBy(other).has(node) : isHeard;
    if (hears && (!isHeard || view.heardBy(node).has(other))) connected++;
  }
  const itself = connected > 0 || isHeard ? 1 : 0;
  return connected + itself < quorumOf(membership) ? 'silent' : null;
}
