/**
 * Decides which part runs when. It starts no process and reads no clock by itself.
 *
 * `jobs` lanes take parts in the given order. Most tests wait a part of their time, so with more
 * than one job a background lane runs parts with virtual time at the lowest priority. Parts that
 * need the machine alone run when the lanes are empty.
 *
 * A real-time part that fails runs once more, alone, and that run decides. If many have failed, a
 * busy machine is not the cause, and none runs again.
 *
 * Under a deadline, a part starts only if it is expected to end in time. Work that is put off until
 * the lanes are empty reserves its time, so that later parts do not use it up.
 */
import { createHash } from 'node:crypto';
import { noCounts } from './counts.js';
import type { Part, PartResult } from './part.js';

export interface Machine {
  readonly jobs: number;
  /** Until the deadline; Infinity without one. */
  secondsLeft(): number;
  /** `othersDone` is given in the background lane, and resolves when the other lanes are empty. */
  run(part: Part, othersDone: Promise<unknown> | null): Promise<PartResult>;
  say(line: string): void;
}

/** A part may take this much longer than expected and still end before the deadline. */
const margin = 1.5;

/** Returns one result for each part that was started. */
export async function runParts(parts: readonly Part[], machine: Machine): Promise<PartResult[]> {
  const waiting = new Set(parts);
  const results: PartResult[] = [];
  // A round seldom needs all that it has reserved, and the next one uses the rest.
  for (;;) {
    const round = await new Round(waiting, machine).run();
    if (round.length === 0) return results;
    results.push(...round);
  }
}

class Round {
  readonly #waiting: Set<Part>;
  readonly #machine: Machine;
  readonly #results: PartResult[] = [];
  readonly #alone: Part[] = [];
  /** Failures of real-time parts, which are not final. */
  readonly #doubted: PartResult[] = [];
  #reservedSeconds = 0;
  #realTimeRuns = 0;

  constructor(waiting: Set<Part>, machine: Machine) {
    this.#waiting = waiting;
    this.#machine = machine;
  }

  async run(): Promise<PartResult[]> {
    const { jobs } = this.#machine;
    const lanes = Promise.all(Array.from({ length: jobs }, () => this.#lane()));
    await Promise.all([lanes, jobs > 1 ? this.#backgroundLane(lanes) : null]);
    for (const part of this.#alone) {
      this.#reservedSeconds -= margin * part.seconds;
      if (part.seconds <= this.#machine.secondsLeft()) await this.#runFirst(part, null);
    }
    const isDecided = this.#doubted.length > Math.max(3, this.#realTimeRuns / 20);
    for (const first of this.#doubted) {
      this.#results.push(isDecided ? first : await this.#runAgain(first));
    }
    return this.#results;
  }

  async #lane(): Promise<void> {
    for (let part = this.#take(); part !== null; part = this.#take()) {
      if (part.lane === 'alone') {
        this.#alone.push(part);
        this.#reservedSeconds += margin * part.seconds;
      } else await this.#runFirst(part, null);
    }
  }

  /** Its part may get no processor time until the other lanes are empty. */
  async #backgroundLane(othersDone: Promise<unknown>): Promise<void> {
    for (let part = this.#take('virtual'); part !== null; part = this.#take('virtual')) {
      this.#reservedSeconds += margin * part.seconds;
      await this.#runFirst(part, othersDone);
      this.#reservedSeconds -= margin * part.seconds;
    }
  }

  #take(lane?: Part['lane']): Part | null {
    const freeSeconds = this.#machine.secondsLeft() - this.#reservedSeconds;
    for (const part of this.#waiting) {
      if (margin * part.seconds > freeSeconds || (lane ?? part.lane) !== part.lane) continue;
      this.#waiting.delete(part);
      return part;
    }
    return null;
  }

  async #runFirst(part: Part, othersDone: Promise<unknown> | null): Promise<void> {
    const result = await this.#machine.run(part, othersDone);
    if (part.realTime !== null) this.#realTimeRuns++;
    if (result.verdict === 'failed' && part.realTime !== null) {
      this.#doubted.push(result);
      this.#reservedSeconds += margin * part.seconds;
    } else this.#results.push(result);
  }

  async #runAgain(first: PartResult): Promise<PartResult> {
    const { part } = first;
    if (this.#machine.secondsLeft() <= 0) return { ...first, verdict: 'cut', counts: noCounts };
    this.#machine.say(`again, alone: ${part.name}`);
    const result = await this.#machine.run(part, null);
    if (result.verdict === 'passed') {
      this.#machine.say(`unsteady: ${part.name} (real time: ${part.realTime})`);
    }
    return result;
  }
}

/** No lane ends with a long part. Virtual parts come last: the background lane begins with them. */
export function longestFirst(parts: readonly Part[]): Part[] {
  const rank = (part: Part): number => Number(part.lane === 'virtual');
  return parts.toSorted((a, b) => rank(a) - rank(b) || b.seconds - a.seconds);
}

/**
 * An order that the commit decides, and in which any part can be the first. A short part finds more
 * per second than a long one, so a part that takes 100 times as long is early a tenth as often.
 */
export function inTurnOf(commit: string, parts: readonly Part[]): Part[] {
  const ranked = parts.map((part) => {
    const draw = createHash('sha256').update(`${commit} ${part.name}`).digest().readUInt32BE(0);
    return { part, rank: draw * Math.sqrt(part.seconds) };
  });
  return ranked.sort((a, b) => a.rank - b.rank).map(({ part }) => part);
}
