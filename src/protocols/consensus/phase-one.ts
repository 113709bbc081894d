/**
 * Phase one of a candidate (docs/internals/CONSENSUS.md, Phase one): collects promises, takes over
 * the best log, fills holes from any node that has the entries, and discards only slots that a
 * quorum rules out.
 *
 * The candidate's own log becomes the best log piece by piece. That is safe at every moment: its
 * promise keeps lower ballots out, every entry that could have been chosen is in the best log, and
 * an entry of its own is cut only where the best log has another one.
 *
 * The best log may hold another membership than the one whose voters were asked. Each change was
 * committed by a quorum that has a member in common with those before and after it (Ongaro, 4.1),
 * so the choice is made again among the voters of the newer one, until nothing newer turns up.
 */
import { assert } from '../../runtime/base/index.ts';
import type { GroupLog } from './group-log.ts';
import { bestOf, holdingOf, type PromisedLog } from './log-choice.ts';
import { type Membership, memberOf, quorumOf } from './membership.ts';

export type PhaseOneStep =
  /** More promises or answers are needed. */
  | { readonly kind: 'wait' }
  /** Ask `from` for entries. */
  | { readonly kind: 'fetch'; readonly from: number; readonly first: number; readonly last: number }
  /**
   * Entries after the first hole cannot have been chosen, but the hole's may have been: the log
   * ends before it, and its end is unknown from then on.
   */
  | { readonly kind: 'giveUp' }
  /** That node has entries that cannot be fetched: it should lead. */
  | { readonly kind: 'yield'; readonly to: number }
  | { readonly kind: 'done' };

/** A pending fetch. */
export interface Asked {
  readonly from: number;
  readonly first: number;
  readonly last: number;
  /** True for a hole in the candidate's log; false for the next piece of the best log. */
  readonly forHole: boolean;
}

export class PhaseOne {
  readonly #self: number;
  /** The membership whose voters decide. */
  #membership: Membership;
  /** The promises of voters and learners. Only those of voters count towards a quorum. */
  readonly #promises = new Map<number, PromisedLog>();
  /** The node whose log is taken over, once that is known. */
  #best: number | null = null;
  /** The candidate's log equals the best log up to here. */
  #takenTo = 0;
  /** By slot: nodes that have another entry there, or cannot give it. */
  readonly #without = new Map<number, Map<number, 'other' | 'unknown'>>();
  #asked: Asked | null = null;
  /** Where the next fetch for a hole begins, so that its answer reaches the hole's end. */
  #askFrom = 0;

  constructor(self: number, membership: Membership) {
    this.#self = self;
    this.#membership = membership;
  }

  get membership(): Membership {
    return this.#membership;
  }

  promise(node: number, end: PromisedLog): void {
    if (!this.#promises.has(node)) this.#promises.set(node, end);
  }

  get promises(): ReadonlyMap<number, PromisedLog> {
    return this.#promises;
  }

  /** The end of the candidate's log has changed, so the best log is chosen again. */
  replaceOwn(end: PromisedLog): void {
    this.#promises.set(this.#self, end);
    this.#best = null;
  }

  /** The candidate's log has a newer membership, whose voters now decide. */
  adopt(membership: Membership, end: PromisedLog): void {
    this.#membership = membership;
    this.replaceOwn(end);
  }

  next(log: GroupLog, commitIndex: number): PhaseOneStep {
    if (this.#asked !== null) return { kind: 'wait' };
    if (this.#best === null && !this.#choose(log, commitIndex)) return { kind: 'wait' };
    return this.#take() ?? this.#fill(log) ?? { kind: 'done' };
  }

  #choose(log: GroupLog, commitIndex: number): boolean {
    const counted = new Map([...this.#promises].filter(([node]) => this.#isVoter(node)));
    const best = bestOf(counted, quorumOf(this.#membership), this.#self);
    if (best === null) return false;
    this.#best = best;
    const { lastBallot, lastIndex } = this.#promises.get(best) as PromisedLog;
    const isOwn = lastBallot === log.last.ballot && lastIndex === log.lastIndex;
    this.#takenTo = isOwn ? lastIndex : Math.min(commitIndex, log.wholeTo);
    return true;
  }

  /** The next piece of the best log, or null when all of it is here. */
  #take(): PhaseOneStep | null {
    const best = this.#best as number;
    const end = this.#promises.get(best) as PromisedLog;
    if (this.#takenTo >= end.lastIndex) return null;
    const first = this.#takenTo + 1;
    if (end.firstIndex > first) return { kind: 'yield', to: best };
    // Only the node with the entries after a hole can validate the hole's entries.
    if (end.holes.some((range) => range.last >= first)) return { kind: 'yield', to: best };
    return this.#ask({ from: best, first, last: end.lastIndex, forHole: false });
  }

  /**
   * Fetches the entries of the first hole in the candidate's log; the block after it validates
   * them.
   */
  #fill(log: GroupLog): PhaseOneStep | null {
    const hole = log.holes[0];
    if (hole === undefined) return null;
    let never = 0;
    let beyond: number | null = null;
    for (const [node, promise] of this.#promises) {
      if (node === this.#self) continue;
      const without = this.#without.get(hole.last)?.get(node);
      const holding = holdingOf(promise, hole.last);
      if (without === undefined && holding === 'holds') {
        if (promise.firstIndex > hole.last) {
          beyond = node;
          continue;
        }
        const first = Math.max(hole.first, this.#askFrom, promise.firstIndex);
        return this.#ask({ from: node, first, last: hole.last, forHole: true });
      }
      // A different entry proves nothing where damage may have hidden its replacement.
      const isNever = holding === 'never' || (without === 'other' && promise.tailKnown);
      if (isNever && this.#isVoter(node)) never++;
    }
    // The entries survive only in a node's state: that node can lead and send a snapshot.
    if (beyond !== null) return { kind: 'yield', to: beyond };
    const isRuledOut = never >= quorumOf(this.#membership);
    const committed = Math.max(...[...this.#promises.values()].map((end) => end.commitIndex));
    return isRuledOut && hole.last > committed ? { kind: 'giveUp' } : { kind: 'wait' };
  }

  #ask(asked: Asked): PhaseOneStep {
    assert(this.#asked === null, 'a candidate has one fetch in flight');
    this.#asked = asked;
    const { from, first, last } = asked;
    return { kind: 'fetch', from, first, last };
  }

  /** Returns and clears the pending fetch, if this answers it. */
  answered(node: number, first: number): Asked | null {
    const asked = this.#asked;
    if (asked === null || asked.from !== node || asked.first !== first) return null;
    this.#asked = null;
    this.#askFrom = 0;
    return asked;
  }

  /** An answer ended before the hole's end, so the next fetch begins at `first`. */
  narrow(first: number): void {
    this.#askFrom = first;
  }

  /** That node has another entry at this slot, or cannot read its own. */
  lacks(node: number, index: number, how: 'other' | 'unknown'): void {
    this.#without.getOrInsertComputed(index, () => new Map()).set(node, how);
  }

  /** Records that the candidate's log equals the best log up to `index`. */
  taken(index: number): void {
    this.#takenTo = Math.max(this.#takenTo, index);
  }

  /** Clears a lost fetch, so that it is repeated. */
  askAgain(): void {
    this.#asked = null;
  }

  #isVoter(node: number): boolean {
    return memberOf(this.#membership, node)?.role === 'voter';
  }
}
