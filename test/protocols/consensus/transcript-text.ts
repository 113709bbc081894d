/** What replicas want and say, as lines of a transcript. */

import { epochOf } from '../../../src/protocols/consensus/ballot.ts';
import {
  type Ballot,
  type EntryBlock,
  entryKinds,
  type GroupEffect,
  type GroupMessage,
  type GroupRole,
  type JournalRecord,
  type Membership,
  nodeOf,
} from '../../../src/protocols/consensus/index.ts';
import { decodeMembership } from '../../../src/protocols/consensus/membership-codec.ts';
import { portableKernel } from '../../../src/runtime/kernel/portable.ts';
import type { ScriptedNode } from './scripted-world.ts';

export function ballotText(ballot: Ballot): string {
  return ballot === 0 ? '-' : `${epochOf(ballot)}.${nodeOf(ballot)}`;
}

export function membershipText({ members, removed }: Membership): string {
  const names = members.map(({ node, incarnation, role }) => {
    return `${node}${incarnation > 1 ? `.${incarnation}` : ''}${role === 'learner' ? '?' : ''}`;
  });
  const gone = removed.map(({ node, incarnation }) => `${node}.${incarnation}`);
  return `{${names.join(' ')}}${gone.length > 0 ? ` without {${gone.join(' ')}}` : ''}`;
}

function valueText(value: string): string {
  return value.length > 20 ? `${value.slice(0, 1)}*${value.length}` : value;
}

/** Entries of a block: values, `noop`, memberships; a ballot where it changes. */
export function blockText(block: EntryBlock): string {
  let ballot = 0;
  const entries = [...block.entries()].map((entry) => {
    const prefix = entry.ballot === ballot ? '' : `${ballotText(entry.ballot)}:`;
    ballot = entry.ballot;
    switch (entry.kind) {
      case entryKinds.command:
        return prefix + valueText(Buffer.from(entry.payload).toString());
      case entryKinds.membership:
        return prefix + membershipText(decodeMembership(entry.payload, portableKernel));
      default:
        return `${prefix}noop`;
    }
  });
  const { firstIndex, lastIndex } = block;
  const range = firstIndex === lastIndex ? `${firstIndex}` : `${firstIndex}..${lastIndex}`;
  return `[${range} ${entries.join(' ')}]`;
}

export function messageText(message: GroupMessage): string {
  const head = `${message.type} ${ballotText(message.ballot)}`;
  switch (message.type) {
    case 'prepare':
      return head;
    case 'promise': {
      const { firstIndex, lastBallot, lastIndex, commitIndex, tailKnown, holes } = message;
      const unknown = holes.map(({ first, last }) => ` hole ${first}..${last}`).join('');
      const tail = tailKnown ? '' : ' end unknown';
      const from = firstIndex > 1 ? ` from ${firstIndex}` : '';
      const end = `${lastIndex}@${ballotText(lastBallot)}`;
      return `${head}: log${from} to ${end}, committed ${commitIndex}${unknown}${tail}`;
    }
    case 'nack':
      return `${head}: promised ${ballotText(message.promised)}`;
    case 'fetch':
      return `${head} ${message.first}..${message.last}`;
    case 'entries':
      return `${head} ${message.blocks.map(blockText).join('')}`;
    case 'accept': {
      const { previousIndex, previousBallot, block, commitIndex, round } = message;
      const entries = block === null ? '' : ` ${blockText(block)}`;
      const behind = `behind ${previousIndex}@${ballotText(previousBallot)}`;
      const asks = round > 0 ? ` round ${round}` : '';
      return `${head}${entries} ${behind}, committed ${commitIndex}${asks}`;
    }
    case 'accepted': {
      const { durableIndex, commitIndex, round } = message;
      const asks = round > 0 ? ` round ${round}` : '';
      return `${head} to ${durableIndex}, committed ${commitIndex}${asks}`;
    }
    case 'refused':
      return `${head}: go on from ${message.commitIndex}, log to ${message.lastIndex}`;
    default:
      return head;
  }
}

function recordText(record: JournalRecord): string {
  switch (record.type) {
    case 'promise':
      return `promise ${ballotText(record.promised)}`;
    case 'accept': {
      const end = record.endKnown ? '' : ' end unknown';
      return `accept ${blockText(record.block)}${end}`;
    }
    case 'repair':
      return `repair ${blockText(record.block)}`;
    case 'base': {
      const { index, replaces, endKnown } = record;
      return `base ${index}${replaces ? ' replaces' : ''}${endKnown ? '' : ' end unknown'}`;
    }
  }
}

export function roleText(role: GroupRole): string {
  switch (role.kind) {
    case 'learner':
    case 'follower':
      return `${role.kind}${role.leader === null ? '' : ` of ${role.leader}`}`;
    case 'candidate':
      return `candidate ${ballotText(role.ballot)}`;
    case 'leader':
      return `leader ${ballotText(role.ballot)}${role.ready ? ' ready' : ''}`;
  }
}

export function effectText(effect: GroupEffect): string {
  switch (effect.type) {
    case 'send':
      return `-> ${effect.to} ${messageText(effect.message)}`;
    case 'append':
      return `journal #${effect.sequence} ${recordText(effect.record)}`;
    case 'truncateJournal':
      return `journal forgets up to #${effect.sequence}`;
    case 'commit':
      return `commits ${effect.index}`;
    case 'role':
      return roleText(effect.role);
    case 'proposalsLost':
      return `proposals lost from ${effect.fromIndex}`;
    case 'readReady':
      return `read ${effect.id} at ${effect.index}`;
    case 'readFailed':
      return `read ${effect.id} failed`;
    case 'membership':
      return `members ${membershipText(effect.membership)}${effect.committed ? ' committed' : ''}`;
    case 'membershipRefused':
      return `change refused: ${effect.why}`;
    case 'transferEnded':
      return effect.done ? 'transfer done' : 'transfer failed';
    case 'readEntries':
      return `wants entries from ${effect.first} on read for ${effect.to}`;
    case 'sendSnapshot':
      return `wants a snapshot sent to ${effect.to}`;
    case 'diverged':
      return `DIVERGED at ${effect.index}: ${effect.why}`;
    default:
      return effect.type;
  }
}

/** One node as it stands. */
export function nodeText(node: ScriptedNode): string {
  const { replica } = node;
  if (replica === null) return `${node.node}: down`;
  const last = replica.nextIndex - 1;
  const parts: string[] = [];
  for (let first = replica.firstIndex; first <= last;) {
    const blocks = replica.blocksBetween(first, last);
    parts.push(...blocks.map(blockText));
    const end = blocks.at(-1)?.lastIndex ?? first;
    if (blocks.length === 0) parts.push('?');
    first = end + 1;
  }
  const log = parts.length === 0 ? `empty behind ${replica.firstIndex - 1}` : parts.join('');
  return `${node.node}: ${roleText(replica.role)}, committed ${replica.commitIndex}, log ${log}`;
}
