/**
 * Validates a change of membership and computes its result (Ongaro, chapter 4: one server at a
 * time). Pure. A change is refused if it would leave fewer reachable voters than a quorum, like
 * etcd's strict reconfiguration check.
 *
 * leadership.ts checks two more rules: the previous change is committed, and so is an entry of the
 * leader's own ballot (the bug of single-server changes, raft-dev, July 2015).
 */
import { nodeMax } from './ballot.ts';
import type { MembershipChange } from './group-event.ts';
import { type Member, type Membership, memberOf, quorumOf, votersOf } from './membership.ts';

export type ChangeResult =
  | { readonly kind: 'changed'; readonly membership: Membership }
  | { readonly kind: 'refused'; readonly why: string };

/** The leader's view of the members. */
export interface Reachable {
  /** True for the leader itself, too. */
  isReachable(node: number): boolean;
  /** Whether its log is within a small lag of the leader's. */
  isCaughtUp(node: number): boolean;
}

export function changeOf(
  membership: Membership,
  change: MembershipChange,
  reachable: Reachable,
): ChangeResult {
  switch (change.type) {
    case 'addLearner': {
      const { node, incarnation } = change.member;
      if (node < 1 || node > nodeMax) return refused(`${node} is no node number`);
      const old = memberOf(membership, node);
      if (old !== undefined && old.incarnation >= incarnation) {
        return refused(`node ${node} is a member as incarnation ${old.incarnation}`);
      }
      const before = membership.removed.find(
        (name) => name.node === node && name.incarnation > incarnation,
      );
      if (before !== undefined) {
        return refused(`node ${node} was a member as incarnation ${before.incarnation}`);
      }
      const learner: Member = { node, incarnation, role: 'learner' };
      return checked(withMember(without(membership, node), learner), reachable);
    }
    case 'promote': {
      const member = memberOf(membership, change.node);
      if (member === undefined) return refused(`node ${change.node} is no member`);
      if (member.role === 'voter') return refused(`node ${change.node} is a voter already`);
      if (!reachable.isCaughtUp(change.node)) {
        return refused(`node ${change.node} has not caught up yet`);
      }
      const kept = membership.members.filter(({ node }) => node !== change.node);
      const promoted = { ...membership, members: kept };
      return checked(withMember(promoted, { ...member, role: 'voter' }), reachable);
    }
    case 'remove':
      if (memberOf(membership, change.node) === undefined) {
        return refused(`node ${change.node} is no member`);
      }
      return checked(without(membership, change.node), reachable);
  }
}

function checked(next: Membership, reachable: Reachable): ChangeResult {
  const voters = votersOf(next);
  if (voters.length === 0) return refused('no voter would be left');
  const heard = voters.filter(({ node }) => reachable.isReachable(node)).length;
  const quorum = quorumOf(next);
  if (heard < quorum) {
    return refused(`only ${heard} of ${voters.length} voters are reachable, ${quorum} must be`);
  }
  return { kind: 'changed', membership: { ...next, epoch: next.epoch + 1 } };
}

function without(membership: Membership, node: number): Membership {
  const gone = memberOf(membership, node);
  if (gone === undefined) return membership;
  const { incarnation } = gone;
  return {
    epoch: membership.epoch,
    members: membership.members.filter((member) => member.node !== node),
    // One record for each node: its newest removed incarnation implies all earlier ones.
    removed: [...membership.removed.filter((name) => name.node !== node), { node, incarnation }],
  };
}

/** A member that was removed under this name may return, because it has kept its promises. */
function withMember(membership: Membership, member: Member): Membership {
  const { node, incarnation } = member;
  const members = [...membership.members, member].sort((a, b) => a.node - b.node);
  const removed = membership.removed.filter((name) => {
    return name.node !== node || name.incarnation !== incarnation;
  });
  return { ...membership, members, removed };
}

function refused(why: string): ChangeResult {
  return { kind: 'refused', why };
}
