/**
 * Linearizable reads (Ongaro, 6.4): a leader answers a read with its commit index once a round of
 * accepts that began after the read arrived has shown that it still leads. Reads that arrive while
 * a round is in flight share the next one; each has an id of its own, and a round is never used
 * again (etcd #20418: a late answer to an earlier attempt confirmed a later one).
 */
interface PendingRead {
  readonly id: number;
  readonly index: number;
  readonly round: number;
}

export class ReadIndex {
  #waiting: PendingRead[] = [];
  /** The current or most recent round. */
  #round = 0;
  #underWay = false;

  /** The newest round; accepts carry it. */
  get round(): number {
    return this.#round;
  }

  get size(): number {
    return this.#waiting.length;
  }

  /** A round was begun and no quorum has answered it yet. */
  get isUnderWay(): boolean {
    return this.#underWay;
  }

  add(id: number, commitIndex: number): void {
    this.#waiting.push({ id, index: commitIndex, round: this.#round + 1 });
  }

  /** Begins the round that waiting reads need, unless one is in flight. True if it began. */
  begin(): boolean {
    const last = this.#waiting.at(-1);
    if (this.#underWay || last === undefined || last.round <= this.#round) return false;
    this.#round++;
    this.#underWay = true;
    return true;
  }

  /** A quorum answered this round or a later one: takes the reads that it confirms. */
  confirmed(round: number): { readonly id: number; readonly index: number }[] {
    if (round >= this.#round) this.#underWay = false;
    const ready = this.#waiting.filter((read) => read.round <= round);
    if (ready.length > 0) this.#waiting = this.#waiting.filter((read) => read.round > round);
    return ready;
  }

  /** Removes all waiting reads when this replica steps down. */
  takeAll(): number[] {
    const ids = this.#waiting.map(({ id }) => id);
    this.#waiting = [];
    this.#underWay = false;
    return ids;
  }
}
