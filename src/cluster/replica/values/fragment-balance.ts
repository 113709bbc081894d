/**
 * Decides which nodes should hold the fragments of one shard. A node's *fullness* is the part of
 * its capacity that fragments use, so a node with twice the room gets twice the bytes.
 *
 * A fragment moves only if its source is clearly fuller than its target by two measures:
 *
 *   the fragments of all shards   small differences between shards cancel out, and cause no move
 *   the fragments of this shard   no other leader changes these, so leaders need not coordinate
 *
 * Moves end: each lowers the sum, over all nodes, of (bytes of this shard)² / capacity.
 */
import { limits } from '../../../runtime/config/index.ts';
import type { FragmentSpace } from '../../../store/contract/index.ts';

type BytesByNode = ReadonlyMap<number, number>;

export class FragmentBalance {
  /** By node. A node that reports no space neither gives nor takes a fragment of a whole stripe. */
  #spaces = new Map<number, FragmentSpace>();
  /** Empty until a survey has ended. */
  #shardBytes = new Map<number, number>();
  #changes = 0;
  /** The emptiest node, if the last survey found it clearly emptier than another. */
  underfilled: number | undefined;

  measured(spaces: ReadonlyMap<number, FragmentSpace>): void {
    this.#spaces = new Map(spaces);
  }

  /** Call it when a survey starts, and the returned function with the bytes that it has found. */
  surveying(): (found: BytesByNode) => void {
    const changes = this.#changes;
    return (found) => {
      // The survey may have missed a concurrent move. Another survey follows the last move.
      if (changes !== this.#changes) return;
      this.#shardBytes = new Map(found);
      const [emptiest, ...others] = this.emptiestFirst([...this.#spaces.keys()]);
      const isShort = emptiest !== undefined && others.some((one) => this.evens(one, emptiest, 0));
      this.underfilled = isShort ? emptiest : undefined;
    };
  }

  /** Records that this leader has stored a fragment, or with negative `bytes` deleted one. */
  changed(node: number, bytes: number): void {
    this.#changes += 1;
    this.#shardBytes.set(node, Math.max(0, (this.#shardBytes.get(node) ?? 0) + bytes));
    const space = this.#spaces.get(node);
    if (space) this.#spaces.set(node, { ...space, usedBytes: space.usedBytes + bytes });
  }

  emptiestFirst(nodes: readonly number[]): number[] {
    return nodes.toSorted((a, b) => this.compare(a, b));
  }

  /** Negative if node `a` is emptier. A node that reports no space counts as the fullest. */
  compare(a: number, b: number): number {
    return fullnessOf(this.#spaces.get(a)) - fullnessOf(this.#spaces.get(b));
  }

  /** Whether a node may take bytes that replace no lost fragment. */
  hasRoom(node: number, bytes: number): boolean {
    const space = this.#spaces.get(node);
    if (space === undefined) return false;
    return space.usedBytes + bytes <= (space.capacityBytes * limits.balancedFullPercentMax) / 100;
  }

  /** Whether a fragment of this size should move between the nodes. */
  evens(from: number, to: number, bytes: number): boolean {
    const [source, target] = [this.#spaces.get(from), this.#spaces.get(to)];
    if (source === undefined || target === undefined) return false;
    if (!this.hasRoom(to, bytes)) return false;
    const margin = 1 + limits.balanceMarginPercent / 100;
    // Compares the nodes halfway through the move, which is what lowers the sum of the squares.
    const isFuller = (ofSource = 0, ofTarget = 0): boolean => {
      const fullness = (ofTarget + bytes / 2) / target.capacityBytes;
      return (ofSource - bytes / 2) / source.capacityBytes > fullness * margin;
    };
    const own = this.#shardBytes;
    return isFuller(source.usedBytes, target.usedBytes) && isFuller(own.get(from), own.get(to));
  }
}

function fullnessOf(space: FragmentSpace | undefined): number {
  return space === undefined ? Number.MAX_VALUE : space.usedBytes / space.capacityBytes;
}
