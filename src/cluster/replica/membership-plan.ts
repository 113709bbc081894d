/**
 * Plans the changes that move a group to its target members. Pure.
 *
 * Joining comes before leaving: new members learn, then vote, and only then the others are removed.
 * So a move never leaves a group with fewer replicas than it had.
 */
import {
  type Member,
  type MemberName,
  type Membership,
  type MembershipChange,
  memberOf,
} from '../../protocols/consensus/index.js';

/** Changes that are allowed next, the best one first; empty when the target is reached. */
export function changesTo(
  wanted: readonly MemberName[],
  membership: Membership,
): MembershipChange[] {
  const joining = wanted.flatMap((name): MembershipChange[] => {
    const member = memberOf(membership, name.node);
    if (member === undefined || member.incarnation < name.incarnation) {
      return [{ type: 'addLearner', member: { node: name.node, incarnation: name.incarnation } }];
    }
    return member.role === 'learner' ? [{ type: 'promote', node: name.node }] : [];
  });
  if (joining.length > 0) return joining;
  const isWanted = (member: Member): boolean => wanted.some(({ node }) => node === member.node);
  return membership.members
    .filter((member) => !isWanted(member))
    .map(({ node }) => ({ type: 'remove', node }));
}
