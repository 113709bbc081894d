/**
 * Spares a read the leader's round. The client asks the leader for the data, and at the same time
 * asks followers, the witnesses, for their promises. If they and the leader are a majority at one
 * ballot, no later leader existed when the read began. Otherwise the leader confirms by a round.
 * "Witnessed reads" in docs/internals/CONSENSUS.md has the argument.
 *
 * Safety rests on `Questions` and `missingVotes` alone. The rest chooses witnesses by a *race*: the
 * leader confirms one read by itself, all followers are asked beside it, and those that answer
 * before the leader qualify. So no read waits for a follower that has not just been fast.
 */

import { closingError, harmless, probe } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle, Timers, Timing } from '../../../runtime/io/index.ts';
import type { LeaderClaim, ShardService, WitnessAnswer } from '../../../store/contract/index.ts';
import type { ShardLeader } from '../routes/shard-leader.ts';

/** The proof of leadership for one read of one shard. The read ends it by one of the methods. */
export interface LeaderCheck {
  /** The read must ask the leader to confirm by a round. */
  readonly confirms: boolean;
  /** Takes the leader's answer. After false, the data may be stale until a round confirms it. */
  proves(claim: LeaderClaim): boolean | Promise<boolean>;
  /** The leader has failed or refused. Does nothing after `proves`. */
  abandon?(): void;
}

const byLeader: LeaderCheck = { confirms: true, proves: ({ isConfirmed }) => isConfirmed };

/**
 * By node: the questions that a scan sends within its own calls, in the tick of its checks. The
 * scan sets their answers before it calls `proves`. Other reads do not share them, since a scan's
 * answer may be slow.
 */
type CarriedQuestions = ReadonlyMap<number, Question>;

/** A failure of the witnesses postpones later races, until so many witnessed reads have passed. */
const failurePenaltyReads = 16;

export class WitnessedReads {
  readonly #timing: Timing;
  readonly #questions = new Questions();
  readonly #shards = new WeakMap<ShardLeader, ShardWitnesses>();

  constructor(timing: Timing) {
    this.#timing = timing;
  }

  /** Call it in the tick that sends the read to `leader`. */
  check(route: ShardLeader, leader: ShardService, carried?: CarriedQuestions): LeaderCheck {
    const known = this.#shards.get(route);
    const shard = known ?? new ShardWitnesses(route, this.#questions, this.#timing);
    if (known === undefined) this.#shards.set(route, shard);
    return shard.check(leader, carried);
  }

  /** A linearizable read of one shard. It is repeated if the witnesses do not prove it. */
  read<Answer extends LeaderClaim>(
    route: ShardLeader,
    ask: (leader: ShardService, confirms: boolean) => Promise<Answer>,
  ): Promise<Answer> {
    return route.read(async (leader) => {
      const check = this.check(route, leader);
      try {
        const answer = await ask(leader, check.confirms);
        const proved = check.proves(answer);
        if (proved === true || (await proved)) return answer;
      } finally {
        check.abandon?.();
      }
      // A call would open the connection again.
      if (route.isClosed) throw closingError();
      return ask(leader, true);
    });
  }
}

/** The result of a race. */
interface RaceResult {
  readonly leader: ShardService;
  /** The fastest first. */
  readonly followers: readonly ShardService[];
  /** So many of them make a majority with the leader. */
  readonly needed: number;
}

/** Invariant: a read that the leader has not confirmed is proved only by a majority. */
class ShardWitnesses {
  readonly #route: ShardLeader;
  readonly #questions: Questions;
  readonly #timing: Timing;
  /** Null: the leader confirms each read. */
  #candidates: RaceResult | null = null;
  /** The first read starts no race: a program that reads once needs no further connections. */
  #readsUntilRace = 1;
  /** Reads before the next race while there are no witnesses. */
  #pauseReads = 1;
  /** Monotonic time until which a follower joins no race; infinite while its answer is pending. */
  readonly #restsUntilMs = new WeakMap<ShardService, number>();

  constructor(route: ShardLeader, questions: Questions, timing: Timing) {
    this.#route = route;
    this.#questions = questions;
    this.#timing = timing;
  }

  check(leader: ShardService, carried?: CarriedQuestions): LeaderCheck {
    const witnesses = this.#witnessesOf(leader, carried);
    if (this.#readsUntilRace-- === 0) return this.#race(leader);
    if (witnesses === null) return byLeader;
    const candidates = this.#candidates;
    const asked = witnesses.map((witness) => {
      return carried?.get(witness.node)?.add(witness) ?? this.#questions.ask(witness);
    });
    const count = (claim: LeaderClaim): boolean => {
      const isProved = missingVotes(claim, leader, asked) <= 0;
      if (isProved) this.#pauseReads = Math.max(1, this.#pauseReads - 1);
      else this.#failed(candidates);
      return isProved;
    };
    const proves: LeaderCheck['proves'] = (claim) => {
      if (claim.isConfirmed) return true;
      const pending = whenOver(asked, this.#timing.timers);
      return pending === null ? count(claim) : pending.then(() => count(claim));
    };
    return { confirms: false, proves };
  }

  /** Prefers the nodes that the scan calls, then those with an unsent question, then the fastest. */
  #witnessesOf(leader: ShardService, carried?: CarriedQuestions): ShardService[] | null {
    const candidates = this.#candidates;
    if (candidates === null) return null;
    const direct = candidates.followers.filter(isDirect);
    if (candidates.leader !== leader || direct.length < candidates.needed) {
      this.#dropCandidates();
      return null;
    }
    const rank = ({ node }: ShardService): number => {
      if (carried?.has(node)) return 0;
      return this.#questions.willAsk(node) ? 1 : 2;
    };
    if (carried !== undefined || !this.#questions.isEmpty) direct.sort((a, b) => rank(a) - rank(b));
    return direct.slice(0, candidates.needed);
  }

  #failed(candidates: RaceResult | null): void {
    probe('witnessed read repeated');
    if (this.#candidates !== candidates) return;
    this.#dropCandidates();
    this.#pauseReads += failurePenaltyReads;
  }

  #dropCandidates(): void {
    this.#candidates = null;
    this.#postponeRace();
  }

  #postponeRace(): void {
    this.#readsUntilRace = Math.min(this.#pauseReads, limits.witnessRaceReadsMax);
  }

  #race(leader: ShardService): LeaderCheck {
    this.#pauseReads = Math.min(2 * this.#pauseReads, limits.witnessRaceReadsMax);
    this.#readsUntilRace = Number.POSITIVE_INFINITY;
    const arrived: AskedWitness[] = [];
    for (const follower of this.#route.services) {
      if (follower.node !== leader.node) void this.#enter(follower, arrived);
    }
    let isOver = false;
    const proves = (claim: LeaderClaim): boolean => {
      isOver = true;
      const agreeing = arrived.filter((asked) => agrees(claim, asked));
      const needed = missingVotes(claim, leader, []);
      if (agreeing.length < needed) this.#dropCandidates();
      else {
        this.#candidates = { leader, followers: agreeing.map(({ witness }) => witness), needed };
        this.#readsUntilRace = limits.witnessRaceReadsMax;
      }
      return claim.isConfirmed;
    };
    const abandon = (): void => {
      if (!isOver) this.#postponeRace();
    };
    return { confirms: true, proves, abandon };
  }

  /** Asks a follower in a race, and adds it to `arrived` when it answers. */
  async #enter(follower: ShardService, arrived: AskedWitness[]): Promise<void> {
    const { clock } = this.#timing;
    const isResting = clock.monotonicMs() < (this.#restsUntilMs.get(follower) ?? 0);
    if (isResting || follower.link === 'relayed') return;
    this.#restsUntilMs.set(follower, Number.POSITIVE_INFINITY);
    const asked = this.#questions.ask(follower);
    await asked.question.settled;
    if (answerOf(asked) === null || !isDirect(follower)) {
      this.#restsUntilMs.set(follower, clock.monotonicMs() + limits.witnessRestMs);
      return;
    }
    this.#restsUntilMs.delete(follower);
    arrived.push(asked);
  }
}

function isDirect({ link }: ShardService): boolean {
  return link === 'direct';
}

interface AskedWitness {
  readonly witness: ShardService;
  readonly question: Question;
  /** The index of the witness's shard in the question. */
  readonly at: number;
}

/** Invariant: a question is sent after all reads that share it have begun. */
class Questions {
  /** By node. */
  readonly #unsent = new Map<number, Question>();

  get isEmpty(): boolean {
    return this.#unsent.size === 0;
  }

  willAsk(node: number): boolean {
    return this.#unsent.has(node);
  }

  ask(witness: ShardService): AskedWitness {
    const { node } = witness;
    let question = this.#unsent.get(node);
    if (question === undefined) {
      question = new Question();
      this.#unsent.set(node, question);
      question.settled = question.send(witness, () => this.#unsent.delete(node));
    }
    return question.add(witness);
  }
}

/** A question to one node, about any number of shards. */
export class Question {
  readonly shards: number[] = [];
  /** One for each of `shards`; none after a failure. Null while the call is open. */
  answers: readonly (WitnessAnswer | null)[] | null = null;
  /** The result of `send`; null for a question that a scan carries. */
  settled: Promise<void> | null = null;
  #waiting: Promise<void> | null = null;
  #wake: (() => void) | null = null;
  #lateTimer: TimerHandle | null = null;

  add(witness: ShardService): AskedWitness {
    const known = this.shards.indexOf(witness.group);
    return { witness, question: this, at: known < 0 ? this.shards.push(witness.group) - 1 : known };
  }

  /** Resolves when the call is settled, or `witnessLateMs` after the first call of this. */
  whenOver(timers: Timers): Promise<void> {
    this.#waiting ??= new Promise((resolve) => {
      this.#wake = resolve;
      // After a stall of this process the answer may be in the socket, so the loop polls once more.
      this.#lateTimer = timers.after(limits.witnessLateMs, () => timers.defer(resolve));
    });
    return this.#waiting;
  }

  /** Makes a call in a microtask, right after the call of `sending`. Never rejects. */
  async send(node: ShardService, sending: () => void): Promise<void> {
    await null;
    sending();
    try {
      this.answers = (await node.witness?.(this.shards)) ?? [];
    } catch (error) {
      harmless('the leader confirms in place of the witness')(error);
      this.answers = [];
    }
    this.#lateTimer?.cancel();
    this.#wake?.();
  }
}

/** Null if all have answered or failed. */
function whenOver(asked: readonly AskedWitness[], timers: Timers): Promise<unknown> | null {
  const open = asked.filter(({ question }) => question.answers === null);
  const waits = open.map(({ question }) => question.whenOver(timers));
  return waits.length > 1 ? Promise.all(waits) : (waits[0] ?? null);
}

function answerOf({ question, at }: AskedWitness): WitnessAnswer | null {
  return question.answers?.[at] ?? null;
}

/** The number of further voters that a majority for the leader's ballot needs. */
function missingVotes(
  claim: LeaderClaim,
  leader: ShardService,
  asked: readonly AskedWitness[],
): number {
  let missing = Math.floor(claim.voters.length / 2) + 1;
  for (const { node } of claim.voters) {
    const vote = asked.find(({ witness }) => witness.node === node);
    if (node === leader.node || (vote !== undefined && agrees(claim, vote))) missing--;
  }
  return missing;
}

/** Whether the answer is from the very process that votes, and has the leader's ballot. */
function agrees(claim: LeaderClaim, asked: AskedWitness): boolean {
  const voter = claim.voters.find(({ node }) => node === asked.witness.node);
  const answer = answerOf(asked);
  if (voter === undefined || answer === null) return false;
  const isVoter = answer.incarnation === voter.incarnation && answer.boot === voter.boot;
  return isVoter && answer.ballot === claim.ballot;
}
