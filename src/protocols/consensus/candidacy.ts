/**
 * A candidate: it promises its ballot, collects the promises of others, and adopts the best log
 * (phase-one.ts).
 *
 * Invariant: it sends `prepare` only once its own promise is durable, so no ballot is used twice.
 */
import { assert, probe } from '../../runtime/base/index.ts';
import { type Ballot, ballotAbove } from './ballot.ts';
import type { EntryBlock } from './entry-block.ts';
import type { GroupState } from './group-state.ts';
import type { PromisedLog } from './log-choice.ts';
import { isMember, isVoter, type MemberName } from './membership.ts';
import type { Entries, GroupMessage } from './message.ts';
import { PhaseOne } from './phase-one.ts';

export type CandidacyOutcome = 'open' | 'lead' | 'yielded' | 'failed';

export class Candidacy {
  readonly ballot: Ballot;
  #deadlineMs: number;
  readonly #state: GroupState;
  readonly #phase: PhaseOne;
  readonly #promiseSequence: number;
  #askAgainMs: number;
  outcome: CandidacyOutcome = 'open';

  constructor(state: GroupState, nowMs: number) {
    this.#state = state;
    const highest = Math.max(state.promised, state.highest);
    this.ballot = ballotAbove(highest, state.priority, state.self.node);
    this.#deadlineMs = nowMs + state.phaseOneMs;
    this.#askAgainMs = nowMs + state.timing.retryMs;
    this.#phase = new PhaseOne(state.self.node, state.membership);
    state.promise(this.ballot);
    state.leader = null;
    this.#promiseSequence = state.promiseSequence;
    this.#prepare();
    this.durable();
  }

  get wakeAtMs(): number {
    return Math.min(this.#deadlineMs, this.#askAgainMs);
  }

  /** The candidacy has passed its deadline. */
  get isLate(): boolean {
    return this.#state.nowMs >= this.#deadlineMs;
  }

  /** The log ends of the nodes that promised. */
  get ends(): ReadonlyMap<number, PromisedLog> {
    return this.#phase.promises;
  }

  tick(): void {
    const { nowMs, timing } = this.#state;
    if (nowMs < this.#askAgainMs) return;
    this.#askAgainMs = nowMs + timing.retryMs;
    this.#phase.askAgain();
    this.#prepare();
    this.#advance();
  }

  /** Its own promise counts as soon as it is durable. */
  durable(): void {
    const { journal, self } = this.#state;
    if (journal.durableSequence < this.#promiseSequence) return;
    if (this.#phase.promises.has(self.node)) return;
    this.#phase.promise(self.node, this.#state.logEnd());
    this.#advance();
  }

  answer(from: MemberName, message: GroupMessage): void {
    if (this.outcome !== 'open' || message.ballot !== this.ballot) return;
    if (!isMember(this.#state.membership, from)) return;
    if (message.type === 'promise') {
      this.#phase.promise(from.node, message);
    } else if (message.type === 'entries') {
      this.#entries(from, message);
    } else return;
    this.#advance();
  }

  #prepare(): void {
    const { group, log, commitIndex, membership, self } = this.#state;
    const { ballot: lastBallot, index: lastIndex } = log.last;
    const prepare = { type: 'prepare', lastBallot, lastIndex, commitIndex } as const;
    for (const { node } of membership.members) {
      if (node === self.node || this.#phase.promises.has(node)) continue;
      this.#state.sendWhenDurable(node, { group, ballot: this.ballot, ...prepare });
    }
  }

  #advance(): void {
    const state = this.#state;
    const { group } = state;
    const { ballot } = this;
    // Decide nothing before the candidate's own promise is durable.
    if (!this.#phase.promises.has(state.self.node)) return;
    for (;;) {
      const step = this.#phase.next(state.log, state.commitIndex);
      switch (step.kind) {
        case 'wait':
          return;
        case 'fetch': {
          const { from, first, last } = step;
          state.send(from, { group, ballot, type: 'fetch', first, last });
          return;
        }
        case 'giveUp':
          state.cutAtHole();
          this.#phase.replaceOwn(state.logEnd());
          break;
        case 'yield':
          state.send(step.to, { group, ballot, type: 'transfer' });
          this.outcome = 'yielded';
          return;
        case 'done':
          if (this.#phase.membership === state.membership) {
            assert(state.log.holes.length === 0, 'a leader has no hole');
            this.outcome = 'lead';
            return;
          }
          if (!this.#adopt()) return;
          break;
      }
    }
  }

  /**
   * Switches to the best log's membership, and prepares its members. False if this node is no
   * voter.
   */
  #adopt(): boolean {
    const { membership, self } = this.#state;
    this.#phase.adopt(membership, this.#state.logEnd());
    const isStillVoter = isVoter(membership, self);
    if (isStillVoter) this.#prepare();
    else this.outcome = 'failed';
    return isStillVoter;
  }

  #entries(from: MemberName, { first, blocks }: Entries): void {
    const asked = this.#phase.answered(from.node, first);
    if (asked === null) return;
    if (blocks.length > 0) this.#deadlineMs = this.#state.nowMs + this.#state.phaseOneMs;
    if (asked.forHole) this.#fill(from.node, asked.last, blocks);
    else if (blocks.length === 0) this.outcome = 'failed';
    else {
      for (const block of blocks) {
        if (!this.#continues(block) || !this.#state.merge(block)) {
          this.outcome = 'failed';
          return;
        }
        probe('candidate fetched entries');
        this.#phase.taken(block.lastIndex);
      }
    }
  }

  /** Whether the block's entries after the base follow an entry before the first hole. */
  #continues(block: EntryBlock): boolean {
    const { log } = this.#state;
    if (block.lastIndex < log.base.index) return true;
    const { index, ballot, chain } = block.nameAt(Math.max(block.firstIndex - 1, log.base.index));
    const here = index <= log.wholeTo ? log.nameAt(index) : null;
    return here?.ballot === ballot && here.chain === chain;
  }

  /** Tries entries for the first hole; the block after the hole validates them. */
  #fill(node: number, last: number, blocks: Entries['blocks']): void {
    const end = blocks.at(-1)?.lastIndex ?? 0;
    if (end === 0) {
      this.#phase.lacks(node, last, 'unknown');
      return;
    }
    if (end < last) {
      this.#phase.narrow(end + 1);
      return;
    }
    for (const block of [...blocks].reverse()) {
      const hole = this.#state.log.holes[0];
      if (hole === undefined || block.lastIndex < hole.first) return;
      const part = this.#state.log.fillBack(hole, block);
      if (part === null) {
        this.#phase.lacks(node, hole.last, 'other');
        return;
      }
      this.#state.repaired(part);
    }
  }
}
