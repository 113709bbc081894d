/**
 * Decides which messages a replica accepts. An acceptor that lost its disk has lost its promises,
 * and a removed member lacks later decisions, so messages of both are dropped
 * (docs/internals/CONSENSUS.md, Membership). So is a message that no correct node sends.
 */
import { isThemisError } from '../../runtime/base/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { type Ballot, epochMax, epochOf, nodeMax, nodeOf } from './ballot.ts';
import { type EntryBlock, entryKinds } from './entry-block.ts';
import { type MemberName, type Membership, votersOf } from './membership.ts';
import { decodeMembership } from './membership-codec.ts';
import type { GroupMessage, Message } from './message.ts';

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
  message: GroupMessage,
  { members, removed }: Membership,
): boolean {
  const { node, incarnation } = from;
  const known = members.find((member) => member.node === node);
  if (known?.incarnation === incarnation) return true;
  if (known !== undefined && known.incarnation > incarnation) return false;
  const isRemoved = removed.some((name) => name.node === node && name.incarnation >= incarnation);
  return !isRemoved && requests.has(message.type);
}

/** No cluster reaches this epoch. The epochs above it are left for the replica's own elections. */
const receivedEpochMax = epochMax / 2;

/**
 * Checks the fields that the assertions of a replica rely on: a request has a ballot of its sender,
 * no entry has a higher ballot than its message, and each membership is usable.
 */
export function isPlausible(
  message: GroupMessage,
  from: number,
  to: number,
  kernel: Kernel,
): boolean {
  const { ballot } = message;
  if (epochOf(ballot) > receivedEpochMax) return false;
  const proposer = nodeOf(ballot);
  switch (message.type) {
    case 'nack':
      return epochOf(message.promised) <= receivedEpochMax;
    case 'prepare':
    case 'fetch':
      return proposer === from;
    case 'accept':
      if (proposer !== from) return false;
      return message.block === null || isPlausibleBlock(message.block, ballot, kernel);
    case 'entries':
      return message.blocks.every((block) => isPlausibleBlock(block, ballot, kernel));
    case 'snapshot':
      // A former leader finishes its copy under the ballot of the new leader.
      return proposer !== 0 && proposer !== to && message.entryBallot <= ballot;
    default:
      return true;
  }
}

function isPlausibleBlock(block: EntryBlock, ballot: Ballot, kernel: Kernel): boolean {
  if (block.lastBallot > ballot || block.previousBallot > block.lastBallot) return false;
  if (!block.hasKind(entryKinds.membership)) return true;
  for (const { kind, payload } of block.entries()) {
    if (kind === entryKinds.membership && !isUsableMembership(payload, kernel)) return false;
  }
  return true;
}

function isUsableMembership(payload: Uint8Array, kernel: Kernel): boolean {
  try {
    const membership = decodeMembership(payload, kernel);
    return votersOf(membership).length > 0 && membership.removed.length <= nodeMax;
  } catch (error) {
    if (isThemisError(error, 'THEMIS_MESSAGE_INVALID')) return false;
    throw error;
  }
}
