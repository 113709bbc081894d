/**
 * Invariants that hold at every moment of a simulation, whichever nodes are down. Each throws a
 * sentence that begins with its name and describes the violation. Time here is the true one, which
 * no node can read.
 */
import type { Entry, GroupRole, MemberName } from '../../src/protocols/consensus/index.ts';

interface AppliedEntry {
  readonly chain: number;
  readonly hash: number;
}

interface KnownGroup {
  /** By node and incarnation: the highest ballot that it promised to somebody. */
  readonly promised: Map<string, number>;
  /** By index: the entry that was applied first, and the state's hash behind it. */
  readonly applied: Map<number, AppliedEntry>;
  /** By ballot: who led. */
  readonly leaders: Map<number, number>;
  /** The highest index that any replica applied: what is up to here is committed. */
  committed: number;
  /** The highest index whose command was acknowledged to a client. */
  acknowledged: number;
}

export class Oracles {
  readonly #groups: readonly KnownGroup[];

  constructor(groups: number) {
    this.#groups = Array.from({ length: groups }, () => ({
      promised: new Map(),
      applied: new Map(),
      leaders: new Map(),
      committed: 0,
      acknowledged: 0,
    }));
  }

  /** The highest commit index of a group that any node has seen. */
  committed(group: number): number {
    return this.#of(group).committed;
  }

  /** Committed-prefix equality, and equality of states at equal indexes. */
  applied(node: number, group: number, { index, chain }: Entry, hash: number): void {
    const known = this.#of(group);
    known.committed = Math.max(known.committed, index);
    const before = known.applied.get(index);
    if (before === undefined) {
      known.applied.set(index, { chain, hash });
      return;
    }
    const where = `${group}/${index}`;
    if (before.chain !== chain) {
      throw new Error(`committed prefix: node ${node} has another entry at ${where}`);
    }
    if (before.hash !== hash) throw new Error(`state hash: node ${node} differs at ${where}`);
  }

  /** A replica removed an entry from its log: it may be one of few that have it. */
  discarded(node: number, group: number, index: number, chain: number): void {
    if (this.#of(group).applied.get(index)?.chain !== chain) return;
    throw new Error(`discarded: node ${node} removed ${group}/${index}, which is committed`);
  }

  /** A node sent a promise. */
  promised({ node, incarnation }: MemberName, group: number, ballot: number): void {
    const { promised } = this.#of(group);
    const name = `${node}.${incarnation}`;
    promised.set(name, Math.max(promised.get(name) ?? 0, ballot));
  }

  /** A node whose disk is sound started again, and remembers this promise. */
  remembers({ node, incarnation }: MemberName, group: number, ballot: number): void {
    const told = this.#of(group).promised.get(`${node}.${incarnation}`) ?? 0;
    if (ballot >= told) return;
    throw new Error(`promise: node ${node} told ${told} in group ${group}, and kept ${ballot}`);
  }

  /** A client was told that its command is done. */
  acknowledged(group: number, index: number): void {
    const known = this.#of(group);
    known.acknowledged = Math.max(known.acknowledged, index);
  }

  /** A ballot has one leader, and one that is ready has all that was acknowledged. */
  role(node: number, group: number, role: GroupRole, commitIndex: number): void {
    if (role.kind !== 'leader') return;
    const { leaders, acknowledged } = this.#of(group);
    const { ballot, ready } = role;
    const known = leaders.get(ballot);
    if (known !== undefined && known !== node) {
      throw new Error(`election safety: nodes ${known} and ${node} lead under ballot ${ballot}`);
    }
    leaders.set(ballot, node);
    // One that was deposed and does not know it may lack what came later.
    const isNewest = Math.max(...leaders.keys()) === ballot;
    if (ready && isNewest && commitIndex < acknowledged) {
      throw new Error(
        `acknowledged: node ${node} leads ${group} with ${commitIndex}, ${acknowledged} was answered`,
      );
    }
  }

  /** A leader answered a read with this index; `committed` was committed when the read began. */
  read(group: number, index: number, committed: number): void {
    if (index < committed) {
      throw new Error(`stale read: ${group} is committed to ${committed}, a leader said ${index}`);
    }
  }

  /** Everything recovered: what was acknowledged is in every state. */
  recovered(node: number, group: number, index: number): void {
    const { acknowledged } = this.#of(group);
    if (index >= acknowledged) return;
    throw new Error(`acknowledged: node ${node} has ${index} of ${group}, not ${acknowledged}`);
  }

  #of(group: number): KnownGroup {
    return this.#groups[group] as KnownGroup;
  }
}
