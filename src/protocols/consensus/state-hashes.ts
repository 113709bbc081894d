/**
 * Hashes of a group's state at equal indexes, from all members: a member whose state differs from
 * that of a quorum has diverged, through a defect or damage that no checksum caught (as in etcd
 * 3.5's silent divergence). Without an agreeing quorum, no member is reported.
 */
import { isMember, type MemberName, type Membership, memberOf, quorumOf } from './membership.js';

/** Number of indexes kept; older ones are not compared. */
const indexesKept = 8;

export interface Divergence {
  readonly node: number;
  readonly index: number;
}

interface HashesAtIndex {
  readonly byNode: Map<number, bigint>;
  /** Nodes whose divergence was already reported. */
  readonly reported: Set<number>;
}

export class StateHashes {
  readonly #byIndex = new Map<number, HashesAtIndex>();

  /** Adds a member's hash at `index`; returns the members that newly differ from a quorum. */
  add(name: MemberName, index: number, hash: bigint, membership: Membership): Divergence[] {
    if (!isMember(membership, name)) return [];
    const hashes = this.#byIndex.get(index) ?? { byNode: new Map(), reported: new Set() };
    this.#byIndex.set(index, hashes);
    if (this.#byIndex.size > indexesKept) this.#byIndex.delete(Math.min(...this.#byIndex.keys()));
    if (!this.#byIndex.has(index)) return [];
    const { byNode, reported } = hashes;
    const agreed = quorumHash(byNode.set(name.node, hash), membership);
    if (agreed === null) return [];
    const found: Divergence[] = [];
    for (const [node, other] of byNode) {
      if (other === agreed || reported.has(node)) continue;
      reported.add(node);
      found.push({ node, index });
    }
    return found;
  }
}

/** The hash that a quorum of voters has, or null. */
function quorumHash(hashes: ReadonlyMap<number, bigint>, membership: Membership): bigint | null {
  const quorum = quorumOf(membership);
  const votes = new Map<bigint, number>();
  for (const [node, hash] of hashes) {
    if (memberOf(membership, node)?.role !== 'voter') continue;
    const count = (votes.get(hash) ?? 0) + 1;
    if (count >= quorum) return hash;
    votes.set(hash, count);
  }
  return null;
}
