/**
 * The entries that a replica keeps, in blocks by index, and the name of the entry before them (the
 * base). Between two blocks there may be holes: slots that were accepted and cannot be read.
 *
 * Invariants: blocks do not overlap; every block that follows another directly continues its chain
 * (log matching: Ongaro, Consensus: Bridging Theory and Practice, 3.5); the first block begins
 * after the base.
 */
import { assert, lowerBound } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { EntryBlock, EntryName } from './entry-block.ts';
import type { IndexRange } from './message.ts';

/** Discarded blocks after which the array is compacted. */
const staleBlocksMax = 1_024;

export class GroupLog {
  #base: EntryName;
  #blocks: (EntryBlock | undefined)[];
  /** Blocks before this position are discarded, and their array elements are cleared. */
  #from = 0;
  #bytes = 0;
  #holes: IndexRange[];

  constructor(base: EntryName, blocks: readonly EntryBlock[]) {
    this.#base = base;
    this.#blocks = [...blocks];
    for (const block of blocks) this.#bytes += block.bytes;
    this.#holes = this.#findHoles();
  }

  /** The entry before the first that is kept. */
  get base(): EntryName {
    return this.#base;
  }

  get firstIndex(): number {
    return this.#base.index + 1;
  }

  get last(): EntryName {
    return this.#blocks.length > this.#from ? (this.#blocks.at(-1) as EntryBlock).last : this.#base;
  }

  get lastIndex(): number {
    const { length } = this.#blocks;
    return length > this.#from
      ? (this.#blocks[length - 1] as EntryBlock).lastIndex
      : this.#base.index;
  }

  /** Bytes of the blocks that are kept. */
  get bytes(): number {
    return this.#bytes;
  }

  /** `bytes` plus the heap objects of the blocks. */
  get memoryBytes(): number {
    return this.#bytes + (this.#blocks.length - this.#from) * limits.blockObjectBytes;
  }

  get holes(): readonly IndexRange[] {
    return this.#holes;
  }

  /** The last index before the first hole. */
  get wholeTo(): number {
    const hole = this.#holes[0];
    return hole === undefined ? this.lastIndex : hole.first - 1;
  }

  /** The name of the entry, or null where it is not known: a hole, or not within the log. */
  nameAt(index: number): EntryName | null {
    if (index === this.#base.index) return this.#base;
    const last = this.last;
    if (index === last.index) return last;
    const block = this.#blocks[this.#find(index)];
    if (block === undefined) return null;
    // The block before a hole's end names the entry before it.
    if (block.firstIndex - 1 === index) return block.previous;
    return block.firstIndex <= index ? block.nameAt(index) : null;
  }

  /** Whether this log has another entry in that slot. Ballots never fall, also within a hole. */
  excludes({ index, ballot, chain }: EntryName): boolean {
    const here = this.nameAt(index);
    if (here !== null) return here.chain !== chain;
    const hole = this.#holes.find(({ first, last }) => first <= index && index <= last);
    return hole !== undefined && ballot > (this.nameAt(hole.last)?.ballot ?? ballot);
  }

  /**
   * Entries from `first` on, up to `last`, a hole, or the bytes; at least one block if any exists.
   */
  blocksBetween(first: number, last: number, bytesMax = Number.POSITIVE_INFINITY): EntryBlock[] {
    const found: EntryBlock[] = [];
    let bytes = 0;
    let next = first;
    for (let i = this.#find(first); next <= last; i++) {
      const block = this.#blocks[i];
      if (block === undefined || block.firstIndex > next) break;
      if (found.length > 0 && bytes + block.bytes > bytesMax) break;
      const end = Math.min(block.lastIndex, last);
      found.push(block.part(next, end));
      bytes += block.bytes;
      next = end + 1;
    }
    return found;
  }

  append(block: EntryBlock): void {
    const { last } = this;
    assert(block.firstIndex === last.index + 1, 'a block follows the last');
    assert(block.previousChain === last.chain, 'a block continues the chain');
    this.#blocks.push(block);
    this.#bytes += block.bytes;
  }

  /** Removes everything after `index`. */
  cutAfter(index: number): void {
    assert(index >= this.#base.index, 'a cut does not reach discarded entries');
    while (this.#blocks.length > this.#from) {
      const block = this.#blocks.at(-1) as EntryBlock;
      if (block.lastIndex <= index) break;
      this.#blocks.pop();
      this.#bytes -= block.bytes;
      if (block.firstIndex > index) continue;
      const part = block.part(block.firstIndex, index);
      this.#blocks.push(part);
      this.#bytes += part.bytes;
    }
    if (this.#holes.length > 0) this.#holes = this.#findHoles();
  }

  /**
   * Fills the end of a hole. The block after the hole names its last entry, so the chain value
   * proves the block and everything before. Returns the inserted part, or null on a mismatch.
   */
  fillBack(hole: IndexRange, block: EntryBlock): EntryBlock | null {
    const behind = this.nameAt(hole.last);
    if (behind === null || block.lastIndex < hole.last || block.firstIndex > hole.last) return null;
    const part = block.part(Math.max(hole.first, block.firstIndex), hole.last);
    if (part.lastChain !== behind.chain || part.lastBallot !== behind.ballot) return null;
    // A leader or a snapshot may have filled the hole's front from another log.
    const isAdjacent = part.firstIndex === hole.first;
    if (isAdjacent && this.nameAt(hole.first - 1)?.chain !== part.previousChain) return null;
    this.#insert(part);
    return part;
  }

  /**
   * Fills the beginning of a hole from a log that is known to be right up to there. False, and no
   * change, if it does not chain to the block after the hole.
   */
  fillFront(hole: IndexRange, part: EntryBlock): boolean {
    assert(part.firstIndex === hole.first && part.lastIndex <= hole.last, 'the front of a hole');
    if (part.lastIndex === hole.last && this.nameAt(hole.last)?.chain !== part.lastChain) {
      return false;
    }
    this.#insert(part);
    return true;
  }

  #insert(part: EntryBlock): void {
    this.#blocks.splice(this.#find(part.firstIndex), 0, part);
    this.#bytes += part.bytes;
    this.#holes = this.#findHoles();
  }

  /** Discards everything up to and including the named entry. */
  discardUpTo(name: EntryName): void {
    const { index } = name;
    if (index <= this.#base.index) return;
    assert(index <= this.lastIndex, 'the new base is within the log');
    while (this.#from < this.#blocks.length) {
      const block = this.#blocks[this.#from] as EntryBlock;
      if (block.firstIndex > index) break;
      this.#bytes -= block.bytes;
      if (block.lastIndex <= index) {
        this.#blocks[this.#from++] = undefined;
        continue;
      }
      const part = block.part(index + 1, block.lastIndex);
      this.#blocks[this.#from] = part;
      this.#bytes += part.bytes;
      break;
    }
    this.#base = name;
    this.#shorten();
    if (this.#holes.length > 0) this.#holes = this.#findHoles();
  }

  /** Discards whole blocks up to `index` while more than `bytesMax` are kept. */
  evict(index: number, bytesMax: number): void {
    while (this.#bytes > bytesMax && this.#from < this.#blocks.length) {
      const block = this.#blocks[this.#from] as EntryBlock;
      if (block.lastIndex > index || block.firstIndex !== this.firstIndex) break;
      this.#bytes -= block.bytes;
      this.#blocks[this.#from++] = undefined;
      this.#base = block.last;
    }
    this.#shorten();
  }

  /** Empties the log; it continues after an entry that a snapshot covers. */
  reset(base: EntryName): void {
    this.#base = base;
    this.#blocks = [];
    this.#from = 0;
    this.#bytes = 0;
    this.#holes = [];
  }

  *blocks(): Generator<EntryBlock, void, undefined> {
    for (let i = this.#from; i < this.#blocks.length; i++) yield this.#blocks[i] as EntryBlock;
  }

  checkInvariants(): void {
    let { index, chain } = this.#base;
    let bytes = 0;
    let holes = 0;
    for (let i = this.#from; i < this.#blocks.length; i++) {
      const block = this.#blocks[i] as EntryBlock;
      if (block.firstIndex === index + 1) {
        assert(block.previousChain === chain, 'adjacent blocks form a chain');
      } else {
        assert(block.firstIndex > index, 'blocks begin after the base, and do not overlap');
        const hole = this.#holes[holes++];
        assert(hole?.first === index + 1 && hole.last === block.firstIndex - 1, 'a gap is a hole');
      }
      index = block.lastIndex;
      chain = block.lastChain;
      bytes += block.bytes;
    }
    assert(holes === this.#holes.length, 'a hole is a gap');
    assert(bytes === this.#bytes, 'the bytes of the blocks are counted');
  }

  /** Position of the first block that ends at or after `index`. */
  #find(index: number): number {
    const isBefore = (at: number): boolean => (this.#blocks[at] as EntryBlock).lastIndex < index;
    return lowerBound(this.#from, this.#blocks.length, isBefore);
  }

  #shorten(): void {
    if (this.#from < staleBlocksMax && this.#from < this.#blocks.length) return;
    this.#blocks.splice(0, this.#from);
    this.#from = 0;
  }

  #findHoles(): IndexRange[] {
    const holes: IndexRange[] = [];
    let next = this.firstIndex;
    for (const block of this.blocks()) {
      if (block.firstIndex > next) holes.push({ first: next, last: block.firstIndex - 1 });
      next = block.lastIndex + 1;
    }
    return holes;
  }
}
