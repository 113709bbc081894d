/**
 * The members of a group, and its quorums.
 *
 * A member is a node in one *incarnation*: a node that lost its disk comes back under a higher one,
 * because an acceptor that lost its promises breaks the intersection of quorums. It is then another
 * member, and a learner until a leader has brought it up to date.
 *
 * Every quorum is a majority of the voters. So any two quorums have a member in common, also those
 * of two memberships that differ by one change.
 */
import { assert } from '../../runtime/base/index.ts';

export type MemberRole = 'voter' | 'learner';

export interface MemberName {
  readonly node: number;
  readonly incarnation: number;
}

export interface Member extends MemberName {
  readonly role: MemberRole;
}

export interface Membership {
  /** Rises by one with every change. */
  readonly epoch: number;
  /** In the order of their node numbers, each node once. */
  readonly members: readonly Member[];
  /** Members that were removed or replaced: they never take part again. */
  readonly removed: readonly MemberName[];
}

export function votersOf(membership: Membership): Member[] {
  return membership.members.filter(({ role }) => role === 'voter');
}

/** The number of voters in a quorum. */
export function quorumOf(membership: Membership): number {
  let voters = 0;
  for (const { role } of membership.members) if (role === 'voter') voters++;
  assert(voters >= 1, 'a group has a voter');
  return Math.floor(voters / 2) + 1;
}

/** The highest number that `count` of the voters have reached; 0 when there are fewer voters. */
export function reachedBy(
  count: number,
  membership: Membership,
  reached: (node: number) => number,
): number {
  let highest = 0;
  for (const { node, role } of membership.members) {
    if (role !== 'voter') continue;
    const candidate = reached(node);
    if (candidate <= highest) continue;
    let voters = 0;
    for (const other of membership.members) {
      if (other.role === 'voter' && reached(other.node) >= candidate) voters++;
    }
    if (voters >= count) highest = candidate;
  }
  return highest;
}

export function memberOf(membership: Membership, node: number): Member | undefined {
  return membership.members.find((member) => member.node === node);
}

/**
 * Whether this member votes. Another incarnation of its node does not: it has lost its promises.
 */
export function isVoter(membership: Membership, { node, incarnation }: MemberName): boolean {
  const member = memberOf(membership, node);
  return member?.role === 'voter' && member.incarnation === incarnation;
}

/** False for former incarnations and unknown nodes. */
export function isMember(membership: Membership, name: MemberName): boolean {
  return memberOf(membership, name.node)?.incarnation === name.incarnation;
}
