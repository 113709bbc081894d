/**
 * Reads one key in one round trip. The client asks the leader for the value, and at the same time
 * asks followers, the witnesses, for their promises. If they and the leader are a majority at one
 * ballot, no later leader existed when the call began. Otherwise the client reads again, and the
 * leader confirms by a round. "Witnessed reads" in docs/internals/CONSENSUS.md has the argument.
 *
 * Safety rests on `Question` and `missingVotes` alone. The rest chooses witnesses by a *race*: the
 * leader confirms one read by itself, all followers are asked beside it, and the fastest win if
 * they answer before the leader. So no read waits for a follower that has not just been fast.
 */

import { closingError, harmless, probe } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { TimerHandle, Timers, Timing } from '../../runtime/io/index.js';
import type { KeyRead, ShardService, WitnessAnswer } from '../../store/contract/index.js';
import type { ShardLeader } from './shard-leader.js';

/** By node. */
type Answers = ReadonlyMap<number, WitnessAnswer>;

interface ChosenWitnesses {
  readonly leader: ShardService;
  readonly witnesses: readonly ShardService[];
  /** The question that new reads share, until it is sent. */
  unsent: Question | null;
}

/** A failure of the witnesses postpones later races, until so many witnessed reads have passed. */
const failurePenaltyReads = 16;

export class WitnessedReads {
  readonly #timing: Timing;
  readonly #shards = new WeakMap<ShardLeader, ShardWitnesses>();

  constructor(timing: Timing) {
    this.#timing = timing;
  }

  /** Linearizable. Rejects with THEMIS_CALL_UNKNOWN at a leader below feature level 6. */
  read(route: ShardLeader, key: Uint8Array, isEntry: boolean): Promise<KeyRead> {
    const known = this.#shards.get(route);
    const shard = known ?? new ShardWitnesses(route, this.#timing);
    if (known === undefined) this.#shards.set(route, shard);
    return route.read((leader) => shard.read(leader, key, isEntry));
  }
}

/** Invariant: a read that the leader has not confirmed is returned only with a majority. */
class ShardWitnesses {
  readonly #route: ShardLeader;
  readonly #timing: Timing;
  /** Null: the leader confirms each read. */
  #chosen: ChosenWitnesses | null = null;
  /** The first read starts no race: a program that reads once needs no further connections. */
  #readsUntilRace = 1;
  /** Reads before the next race while there are no witnesses. */
  #pauseReads = 1;
  /** Monotonic time until which a follower joins no race; infinite while its answer is pending. */
  readonly #restsUntilMs = new WeakMap<ShardService, number>();

  constructor(route: ShardLeader, timing: Timing) {
    this.#route = route;
    this.#timing = timing;
  }

  async read(leader: ShardService, key: Uint8Array, isEntry: boolean): Promise<KeyRead> {
    const chosen = this.#usableAt(leader);
    if (this.#readsUntilRace-- === 0) return this.#race(leader, key, isEntry);
    if (chosen === null) return leader.readKey({ isEntry, confirms: true }, key);
    const question = questionFor(chosen);
    const read = await leader.readKey({ isEntry, confirms: false }, key);
    if (read.isConfirmed) return read;
    if (!question.isOver) await question.whenOver(this.#timing.timers);
    if (missingVotes(read, leader, question.answers) <= 0) {
      this.#pauseReads = Math.max(1, this.#pauseReads - 1);
      return read;
    }
    probe('witnessed read repeated');
    if (this.#chosen === chosen) {
      this.#dropWitnesses();
      this.#pauseReads += failurePenaltyReads;
    }
    // A call would open the connection again.
    if (this.#route.isClosed) throw closingError();
    return leader.readKey({ isEntry, confirms: true }, key);
  }

  #usableAt(leader: ShardService): ChosenWitnesses | null {
    const chosen = this.#chosen;
    if (chosen === null) return null;
    if (chosen.leader === leader && chosen.witnesses.every(isDirect)) return chosen;
    this.#dropWitnesses();
    return null;
  }

  #dropWitnesses(): void {
    this.#chosen = null;
    this.#readsUntilRace = Math.min(this.#pauseReads, limits.witnessRaceReadsMax);
  }

  async #race(leader: ShardService, key: Uint8Array, isEntry: boolean): Promise<KeyRead> {
    this.#pauseReads = Math.min(2 * this.#pauseReads, limits.witnessRaceReadsMax);
    this.#readsUntilRace = Number.POSITIVE_INFINITY;
    const confirmed = leader.readKey({ isEntry, confirms: true }, key);
    const arrived = new Map<ShardService, WitnessAnswer>();
    for (const follower of this.#route.services) {
      if (follower.node !== leader.node) void this.#enter(follower, arrived);
    }
    const read = await confirmed.catch((error: unknown) => {
      this.#dropWitnesses();
      throw error;
    });
    const agreeing = [...arrived].filter(([{ node }, answer]) => agrees(read, node, answer));
    const needed = missingVotes(read, leader, new Map());
    if (agreeing.length < needed) this.#dropWitnesses();
    else {
      const witnesses = agreeing.slice(0, needed).map(([follower]) => follower);
      this.#chosen = { leader, witnesses, unsent: null };
      this.#readsUntilRace = limits.witnessRaceReadsMax;
    }
    return read;
  }

  /** Asks a follower in a race, and adds its answer to `arrived`. */
  async #enter(follower: ShardService, arrived: Map<ShardService, WitnessAnswer>): Promise<void> {
    const { clock } = this.#timing;
    const isResting = clock.monotonicMs() < (this.#restsUntilMs.get(follower) ?? 0);
    if (isResting || follower.link === 'relayed') return;
    this.#restsUntilMs.set(follower, Number.POSITIVE_INFINITY);
    const answer = await follower.witness().catch(harmless('the follower loses the race'));
    if (answer === undefined || !isDirect(follower)) {
      this.#restsUntilMs.set(follower, clock.monotonicMs() + limits.witnessRestMs);
      return;
    }
    this.#restsUntilMs.delete(follower);
    arrived.set(follower, answer);
  }
}

function isDirect({ link }: ShardService): boolean {
  return link === 'direct';
}

/** Invariant: a question is sent after all reads that share it have begun. */
function questionFor(chosen: ChosenWitnesses): Question {
  if (chosen.unsent !== null) return chosen.unsent;
  const question = new Question(chosen.witnesses);
  chosen.unsent = question;
  void Promise.resolve().then(() => {
    chosen.unsent = null;
    question.send();
  });
  return question;
}

/** One call to each witness. It is over when all have answered or failed, or when one is late. */
class Question {
  readonly answers = new Map<number, WitnessAnswer>();
  readonly #witnesses: readonly ShardService[];
  #pending: number;
  #waiting: Promise<void> | null = null;
  #wake: (() => void) | null = null;
  #lateTimer: TimerHandle | null = null;

  constructor(witnesses: readonly ShardService[]) {
    this.#witnesses = witnesses;
    this.#pending = witnesses.length;
  }

  get isOver(): boolean {
    return this.#pending === 0;
  }

  send(): void {
    for (const witness of this.#witnesses) {
      const answered = (answer: WitnessAnswer): void => {
        this.answers.set(witness.node, answer);
        this.#settled();
      };
      witness.witness().then(answered, () => this.#settled());
    }
  }

  /** The witnesses are late `witnessLateMs` after the first call of this. */
  whenOver(timers: Timers): Promise<void> {
    this.#waiting ??= new Promise((resolve) => {
      this.#wake = resolve;
      // After a stall of this process the answer may be in the socket, so the loop polls once more.
      this.#lateTimer = timers.after(limits.witnessLateMs, () => timers.defer(resolve));
    });
    return this.#waiting;
  }

  #settled(): void {
    if (--this.#pending > 0) return;
    this.#lateTimer?.cancel();
    this.#wake?.();
  }
}

/** The number of further voters that a majority for the leader's ballot needs. */
function missingVotes(read: KeyRead, leader: ShardService, answers: Answers): number {
  let missing = Math.floor(read.voters.length / 2) + 1;
  for (const { node } of read.voters) {
    if (node === leader.node || agrees(read, node, answers.get(node))) missing--;
  }
  return missing;
}

/** Whether the answer is from the very process that votes, and has the leader's ballot. */
function agrees(read: KeyRead, node: number, answer: WitnessAnswer | undefined): boolean {
  const voter = read.voters.find((one) => one.node === node);
  if (voter === undefined || answer === undefined) return false;
  const isVoter = answer.incarnation === voter.incarnation && answer.boot === voter.boot;
  return isVoter && answer.ballot === read.ballot;
}
