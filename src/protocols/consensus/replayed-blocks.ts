/**
 * The blocks of a group's log while its journal is replayed: in order of index, with gaps where
 * entries are missing. Work at the end is cheap; repairs in the middle are not.
 */
import { assert } from '../../runtime/base/index.ts';
import type { Ballot } from './ballot.ts';
import type { EntryBlock, EntryName } from './entry-block.ts';

export class ReplayedBlocks {
  #blocks: EntryBlock[] = [];
  /** Blocks before this one were dropped. */
  #head = 0;
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  get first(): EntryBlock | undefined {
    return this.#blocks[this.#head];
  }

  /** The last index; 0 when there is none. */
  get lastIndex(): number {
    return this.#head < this.#blocks.length ? (this.#blocks.at(-1)?.lastIndex ?? 0) : 0;
  }

  all(): EntryBlock[] {
    return this.#blocks.slice(this.#head);
  }

  /** The name of an entry that is here, or null. */
  nameAt(index: number): EntryName | null {
    for (let i = this.#blocks.length - 1; i >= this.#head; i--) {
      const block = this.#blocks[i] as EntryBlock;
      if (block.lastIndex < index) return null;
      if (block.firstIndex <= index) return block.nameAt(index);
    }
    return null;
  }

  /** The block that begins at `index`, or null. */
  startingAt(index: number): EntryBlock | null {
    return this.all().find((block) => block.firstIndex === index) ?? null;
  }

  push(block: EntryBlock): void {
    assert(block.firstIndex > this.lastIndex, 'a block at the end');
    this.#blocks.push(block);
    this.#bytes += block.bytes;
  }

  /** Inserts a block, replacing the entries at its indexes. */
  insert(block: EntryBlock): void {
    this.removeBetween(block.firstIndex, block.lastIndex);
    const after = this.all().filter((other) => other.firstIndex > block.lastIndex);
    this.#blocks.splice(this.#blocks.length - after.length, 0, block);
    this.#bytes += block.bytes;
  }

  removeFrom(index: number): void {
    while (this.lastIndex >= index) {
      const block = this.#blocks.pop() as EntryBlock;
      this.#bytes -= block.bytes;
      if (block.firstIndex < index) this.push(block.part(block.firstIndex, index - 1));
    }
  }

  removeUpTo(index: number): void {
    for (let { first } = this; first !== undefined; first = this.first) {
      if (first.firstIndex > index) return;
      this.dropFirst();
      if (first.lastIndex > index) this.#putFirst(first.part(index + 1, first.lastIndex));
    }
  }

  removeBetween(first: number, last: number): void {
    const behind: EntryBlock[] = [];
    for (const block of this.all()) {
      if (block.lastIndex <= last) continue;
      behind.push(block.firstIndex > last ? block : block.part(last + 1, block.lastIndex));
    }
    this.removeFrom(first);
    for (const block of behind) this.push(block);
  }

  dropFirst(): void {
    this.#bytes -= this.first?.bytes ?? 0;
    this.#head++;
    // Compact the array once a quarter of it is dropped blocks.
    if (this.#head * 4 < this.#blocks.length) return;
    this.#blocks = this.all();
    this.#head = 0;
  }

  /** The last entry from `first` to `last` with this ballot; 0 when there is none. */
  lastOfBallot(ballot: Ballot, first: number, last: number): number {
    for (const block of this.all().reverse()) {
      if (block.firstIndex > last || block.previousBallot > ballot) continue;
      if (block.lastIndex < first) return 0;
      let found = 0;
      for (const entry of block.entries()) {
        const inside = entry.index >= first && entry.index <= last;
        if (inside && entry.ballot === ballot) found = entry.index;
      }
      if (found > 0) return found;
    }
    return 0;
  }

  #putFirst(block: EntryBlock): void {
    if (this.#head > 0) this.#blocks[--this.#head] = block;
    else this.#blocks.unshift(block);
    this.#bytes += block.bytes;
  }
}
