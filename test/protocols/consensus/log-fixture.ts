/** Logs for tests of a replica's parts: entries by ballot, and the state of one replica. */

import { type GroupDeps, GroupState } from '../../../src/protocols/consensus/group-state.ts';
import {
  blockOf,
  type ClusterView,
  type EntryBlock,
  type EntryDraft,
  type EntryName,
  entryKinds,
  type GroupEffect,
  logStart,
  type Membership,
  type RecoveredGroup,
} from '../../../src/protocols/consensus/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { portableKernel as kernel } from '../../../src/runtime/kernel/portable.ts';

export const membership: Membership = {
  epoch: 1,
  members: [1, 2, 3].map((node) => ({ node, incarnation: 1, role: 'voter' })),
  removed: [],
};

/** Everybody hears everybody. */
export const calmView: ClusterView = {
  fit: true,
  leaderless: 0,
  graceMs: 0,
  version: 1,
  hears: () => true,
  heardBy: () => new Set([1, 2, 3, 4, 5]),
  isFit: () => true,
  leadsLast: () => false,
  bootOf: () => 1,
};

export function draftOf(text: string): EntryDraft {
  const payload = Buffer.from(text);
  return { kind: entryKinds.command, payload, client: 0, clientSequence: 0 };
}

/** Blocks of the given sizes behind `previous`, under one ballot. */
export function blocksBehind(
  previous: EntryName,
  ballot: number,
  sizes: readonly number[],
): EntryBlock[] {
  const blocks: EntryBlock[] = [];
  let last = previous;
  for (const size of sizes) {
    const drafts = Array.from({ length: size }, (_, i) => draftOf(`${ballot}/${last.index + i}`));
    const block = blockOf(last, ballot, drafts, kernel);
    blocks.push(block);
    last = block.last;
  }
  return blocks;
}

export function recoveredOf(change: Partial<RecoveredGroup> = {}): RecoveredGroup {
  return {
    promised: 0,
    membership,
    baseIndex: logStart.index,
    baseBallot: logStart.ballot,
    baseChain: logStart.chain,
    blocks: [],
    tailKnown: true,
    commitIndex: 0,
    sequence: 1,
    sessions: new Uint8Array(0),
    ...change,
  };
}

/** The state of node 1, and what it wants done. */
export function stateOf(
  recovered: Partial<RecoveredGroup> = {},
  change: Partial<GroupDeps> = {},
): { readonly state: GroupState; readonly effects: GroupEffect[] } {
  const state = new GroupState({
    group: 1,
    self: { node: 1, incarnation: 1 },
    priority: 0,
    view: calmView,
    kernel,
    random: seededRandom(1).stream('delays'),
    recovered: recoveredOf(recovered),
    ...change,
  });
  const effects: GroupEffect[] = [];
  state.begin(1_000, effects);
  return { state, effects };
}

export function appendsIn(effects: readonly GroupEffect[]): string[] {
  return effects.flatMap((effect) => {
    if (effect.type !== 'append') return [];
    const { record } = effect;
    const range = 'block' in record ? ` ${record.block.firstIndex}..${record.block.lastIndex}` : '';
    return [`${record.type}${range}`];
  });
}
