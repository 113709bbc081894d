/**
 * Decides whose messages a replica accepts. An acceptor that lost its disk has lost its promises,
 * and a removed member lacks later decisions, so messages of both are dropped (docs/CONSENSUS.md,
 * Membership).
 */
import type { MemberName, Membership } from './membership.js';
import type { GroupMessage, Message, StateHashMessage } from './message.js';

/**
 * Requests bind only the receiver and count towards no quorum. The sender counts the answers by its
 * own membership.
 */
const requests: ReadonlySet<Message['type']> = new Set(['prepare', 'fetch', 'accept', 'snapshot']);

/**
 * Members are admitted; removed or replaced ones are not. An unknown node may be a leader or a
 * candidate, because this replica's log may end before the entry that added that node, or have a
 * hole there.
 */
export function mayEnter(
  from: MemberName,
  message: GroupMessage | StateHashMessage,
  { members, removed }: Membership,
): boolean {
  const { node, incarnation } = from;
  const known = members.find((member) => member.node === node);
  if (known?.incarnation === incarnation) return true;
  if (known !== undefined && known.incarnation > incarnation) return false;
  const isRemoved = removed.some((name) => name.node === node && name.incarnation >= incarnation);
  return !isRemoved && requests.has(message.type);
}
