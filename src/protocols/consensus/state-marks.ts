/** Marks in a group's log: its members compare their states there (state-hashes.ts). */
import { type EntryBlock, type EntryDraft, entryKinds } from './entry-block.js';

/** A no-op entry whose payload distinguishes it from a new leader's no-op. */
export const stateMark: EntryDraft = {
  kind: entryKinds.noop,
  payload: Uint8Array.of(1),
  client: 0,
  clientSequence: 0,
};

/**
 * A mark at which members hash one range of their states. It has no payload and no session, so
 * releases without such marks take it for a plain no-op. `id` is from 1 to 2^32 - 1.
 */
export function rangeMark(id: number): EntryDraft {
  return { ...stateMark, payload: new Uint8Array(0), clientSequence: id };
}

/** Index of the last entry in the blocks that is this mark, or 0. */
export function markIn(blocks: readonly EntryBlock[], wanted = stateMark): number {
  let mark = 0;
  for (const block of blocks) {
    if (!block.hasKind(entryKinds.noop)) continue;
    for (const { index, kind, payload, clientSequence } of block.entries()) {
      const isMark = kind === entryKinds.noop && payload.length === wanted.payload.length;
      if (isMark && clientSequence === wanted.clientSequence) mark = index;
    }
  }
  return mark;
}

/** The entries up to an index, and those after it. */
export function splitAt(
  blocks: readonly EntryBlock[],
  index: number,
): [EntryBlock[], EntryBlock[]] {
  const before: EntryBlock[] = [];
  const behind: EntryBlock[] = [];
  for (const block of blocks) {
    const { firstIndex, lastIndex } = block;
    if (firstIndex <= index) before.push(block.part(firstIndex, Math.min(index, lastIndex)));
    if (lastIndex > index) behind.push(block.part(Math.max(index + 1, firstIndex), lastIndex));
  }
  return [before, behind];
}
