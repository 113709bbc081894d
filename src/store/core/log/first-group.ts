/** The initial state of a replica: only the members of its group. */
import type {
  JournalRecord,
  MemberName,
  Membership,
  RecoveredGroup,
} from '../../../protocols/consensus/index.ts';

/** The members of a group that begins with these voters. */
export function firstMembership(voters: readonly MemberName[]): Membership {
  const members = voters
    .map(({ node, incarnation }) => ({ node, incarnation, role: 'voter' as const }))
    .sort((a, b) => a.node - b.node);
  return { epoch: 1, members, removed: [] };
}

export function firstGroup(membership: Membership): RecoveredGroup {
  return {
    promised: 0,
    membership,
    baseIndex: 0,
    baseBallot: 0,
    baseChain: 0,
    blocks: [],
    tailKnown: true,
    commitIndex: 0,
    sequence: 0,
    sessions: new Uint8Array(0),
  };
}

/** The first record of a journal, with the initial state of its group. */
export function firstRecord(begun: RecoveredGroup): JournalRecord {
  return {
    type: 'base',
    promised: begun.promised,
    index: begun.baseIndex,
    entryBallot: begun.baseBallot,
    chain: begun.baseChain,
    membership: begun.membership,
    sessions: begun.sessions,
    commitIndex: begun.baseIndex,
    replaces: true,
    endKnown: begun.tailKnown,
  };
}
