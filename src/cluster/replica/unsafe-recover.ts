/**
 * When a majority of a group's voters is lost permanently, or damage hides their entries, no quorum
 * can determine the committed ones. Unsafe recovery adopts the best remaining log: its node
 * appends, without a quorum, a membership in which it is the only voter. Entries that only the
 * other nodes had are lost.
 */
import {
  ballotAbove,
  blockOf,
  decodeMembership,
  type EntryBlock,
  type EntryName,
  encodeMembership,
  entryKinds,
  GroupLog,
  type JournalRecord,
  type MemberName,
  type Membership,
  type RecoveredGroup,
} from '../../protocols/consensus/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { endsAfter, type LogEnd } from './log-ends.ts';

export interface ForcedGroup {
  readonly recovered: RecoveredGroup;
  /** To be journalled before the group is hosted, in order, after `recovered.sequence`. */
  readonly records: readonly JournalRecord[];
}

/** The most advanced log: by its last ballot, then by its length. */
export function bestLog<T extends { readonly recovered: RecoveredGroup }>(
  logs: readonly T[],
): T | null {
  let best: T | null = null;
  for (const log of logs) {
    if (best === null || endsAfter(endOf(log.recovered), endOf(best.recovered))) best = log;
  }
  return best;
}

export interface RepairedLog {
  readonly recovered: RecoveredGroup;
  /** Journal records that must precede it. */
  readonly repairs: readonly JournalRecord[];
}

export function logOf({ baseIndex, baseBallot, baseChain, blocks }: RecoveredGroup): GroupLog {
  return new GroupLog({ index: baseIndex, ballot: baseBallot, chain: baseChain }, blocks);
}

/** Fills the holes of a log from other logs: the entry after a hole identifies its contents. */
export function repairedLog(
  recovered: RecoveredGroup,
  others: readonly RecoveredGroup[],
): RepairedLog {
  const log = logOf(recovered);
  const repairs: JournalRecord[] = [];
  // Backwards, over all logs at once: each restored block identifies the one before it.
  const blocks = others.flatMap((other) => other.blocks);
  for (const block of blocks.sort((a, b) => b.firstIndex - a.firstIndex)) {
    for (const hole of [...log.holes]) {
      const part = log.fillBack(hole, block);
      if (part !== null) repairs.push({ type: 'repair', block: part });
    }
  }
  return { recovered: { ...recovered, blocks: [...log.blocks()] }, repairs };
}

/**
 * An empty log that begins at the state's applied index, which was committed. It is chosen only if
 * no node has a log up to there, so its chain of checksums can restart.
 */
export function logAfterState(
  recovered: RecoveredGroup,
  { index, ballot }: LogEnd,
  kernel: Kernel,
): RepairedLog {
  const membership = newestMembership(recovered, kernel);
  const { promised, sessions } = recovered;
  const base = { index, chain: 0, entryBallot: ballot, commitIndex: index, membership };
  const log = { membership, baseIndex: index, baseBallot: ballot, baseChain: 0, blocks: [] };
  return {
    recovered: {
      ...recovered,
      ...log,
      storedBase: undefined,
      tailKnown: true,
      commitIndex: index,
    },
    repairs: [{ type: 'base', promised, ...base, sessions, replaces: true, endKnown: true }],
  };
}

/**
 * Forces `self` to be the only voter; the surviving `others` become learners. Entries up to the
 * first hole are kept; later ones on any other node are lost.
 */
export function forceGroup(
  { recovered, repairs }: RepairedLog,
  self: MemberName,
  others: readonly MemberName[],
  kernel: Kernel,
): ForcedGroup {
  const blocks = wholeBlocks(recovered);
  const end = endOf({ ...recovered, blocks });
  const before = newestMembership({ ...recovered, blocks }, kernel);
  const left = [self, ...others];
  const gone = before.members.filter((member) => !left.some((name) => isSameMember(name, member)));
  const membership: Membership = {
    epoch: before.epoch + 1,
    members: left
      .map(({ node, incarnation }) => {
        const role = node === self.node ? ('voter' as const) : ('learner' as const);
        return { node, incarnation, role };
      })
      .sort((a, b) => a.node - b.node),
    removed: [...before.removed, ...gone.map(({ node, incarnation }) => ({ node, incarnation }))],
  };
  const promised = ballotAbove(Math.max(recovered.promised, end.ballot), 0, self.node);
  const payload = encodeMembership(membership, kernel);
  const draft = { kind: entryKinds.membership, payload, client: 0, clientSequence: 0 };
  const block = blockOf(end, promised, [draft], kernel);
  const commitIndex = block.lastIndex;
  return {
    recovered: { ...recovered, promised, blocks: [...blocks, block], tailKnown: true, commitIndex },
    records: [
      ...repairs,
      { type: 'promise', promised },
      { type: 'accept', block, commitIndex, endKnown: true },
    ],
  };
}

/** The blocks before the first hole. */
function wholeBlocks({ blocks, baseIndex }: RecoveredGroup): EntryBlock[] {
  const whole: EntryBlock[] = [];
  let next = baseIndex + 1;
  for (const block of blocks) {
    if (block.firstIndex !== next) break;
    whole.push(block);
    next = block.lastIndex + 1;
  }
  return whole;
}

/** The last entry before the first hole. */
export function endOf(recovered: RecoveredGroup): EntryName {
  const { baseIndex: index, baseBallot: ballot, baseChain: chain } = recovered;
  return wholeBlocks(recovered).at(-1)?.last ?? { index, ballot, chain };
}

export function newestMembership(
  { blocks, membership }: RecoveredGroup,
  kernel: Kernel,
): Membership {
  let newest = membership;
  for (const block of blocks) {
    if (!block.hasKind(entryKinds.membership)) continue;
    for (const { kind, payload } of block.entries()) {
      if (kind === entryKinds.membership) newest = decodeMembership(payload, kernel);
    }
  }
  return newest;
}

export function isSameMember(a: MemberName, b: MemberName | undefined): boolean {
  return a.node === b?.node && a.incarnation === b.incarnation;
}
