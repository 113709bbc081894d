/**
 * Hashes of a group's state at equal indexes, from all members: a member whose state differs from
 * that of a quorum has diverged, through a defect or damage that no checksum caught (as in etcd
 * 3.5's silent divergence). Without an agreeing quorum, no member is reported.
 */
import { type MemberName, type Membership, memberOf, quorumsOf } from './membership.js';

/** Number of indexes kept; older ones are not compared. */
const indexesKept = 8;

export interface Divergence {
  readonly node: number;
  readonly index: number;
}

export class StateHashes {
  /** By index: by node: the hash. */
  readonly #hashes = new Map<number, Map<number, bigint>>();
  /** Divergences that were already reported. */
  readonly #reported = new Map<number, Set<number>>();

  /** Adds a member's hash at `index`; returns the members that newly differ from a quorum. */
  add(name: MemberName, index: number, hash: bigint, membership: Membership): Divergence[] {
    if (memberOf(membership, name.node)?.incarnation !== name.incarnation) return [];
    let hashes = this.#hashes.get(index);
    if (hashes === undefined) {
      if (!this.#makeRoom(index)) return [];
      hashes = new Map();
      this.#hashes.set(index, hashes);
      this.#reported.set(index, new Set());
    }
    hashes.set(name.node, hash);
    return this.#compare(index, hashes, membership);
  }

  #makeRoom(index: number): boolean {
    if (this.#hashes.size < indexesKept) return true;
    const oldest = Math.min(...this.#hashes.keys());
    if (index < oldest) return false;
    this.#hashes.delete(oldest);
    this.#reported.delete(oldest);
    return true;
  }

  #compare(
    index: number,
    hashes: ReadonlyMap<number, bigint>,
    membership: Membership,
  ): Divergence[] {
    const agreed = quorumHash(hashes, membership);
    const reported = this.#reported.get(index);
    if (agreed === null || reported === undefined) return [];
    const found: Divergence[] = [];
    for (const [node, hash] of hashes) {
      if (hash === agreed || reported.has(node)) continue;
      reported.add(node);
      found.push({ node, index });
    }
    return found;
  }
}

/** The hash that a quorum of voters has, or null. */
function quorumHash(hashes: ReadonlyMap<number, bigint>, membership: Membership): bigint | null {
  const { phaseTwo } = quorumsOf(membership);
  const votes = new Map<bigint, number>();
  for (const [node, hash] of hashes) {
    if (memberOf(membership, node)?.role !== 'voter') continue;
    const count = (votes.get(hash) ?? 0) + 1;
    if (count >= phaseTwo) return hash;
    votes.set(hash, count);
  }
  return null;
}
