/** Marks in a group's log, at which its members hash one range of their states. */
import { type EntryBlock, type EntryDraft, entryKinds } from './entry-block.ts';

/** A no-op without a session. `id` is from 1 to 2^32 - 1; every other no-op has 0 there. */
export function rangeMark(id: number): EntryDraft {
  return { kind: entryKinds.noop, payload: new Uint8Array(0), client: 0, clientSequence: id };
}

/** Index of the last entry in the blocks that is the mark `id`, or 0. */
export function markIn(blocks: readonly EntryBlock[], id: number): number {
  let mark = 0;
  for (const block of blocks) {
    if (!block.hasKind(entryKinds.noop)) continue;
    for (const { index, kind, clientSequence } of block.entries()) {
      if (kind === entryKinds.noop && clientSequence === id) mark = index;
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
