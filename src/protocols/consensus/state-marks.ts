/** Marks in a group's log: its members compare their states there (state-hashes.ts). */
import { type EntryBlock, type EntryDraft, entryKinds } from './entry-block.js';

/** A no-op entry whose payload distinguishes it from a new leader's no-op. */
export const stateMark: EntryDraft = {
  kind: entryKinds.noop,
  payload: Uint8Array.of(1),
  client: 0,
  clientSequence: 0,
};

/** Index of the last mark in the blocks, or 0. */
export function markIn(blocks: readonly EntryBlock[]): number {
  let mark = 0;
  for (const block of blocks) {
    if (!block.hasKind(entryKinds.noop)) continue;
    for (const { index, kind, payload } of block.entries()) {
      if (kind === entryKinds.noop && payload.length > 0) mark = index;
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
