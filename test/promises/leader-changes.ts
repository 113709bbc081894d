/** The fault of the forms with changing leaders, and the errors that it excuses. */
import { setTimeout } from 'node:timers/promises';
import { moveLeader } from './internals.ts';
import { shards } from './keys.ts';
import { codeOf, type Trial } from './trial.ts';

/** Moves the leader of one group after the other, the metadata shard included, until stopped. */
export class LeaderChanges {
  /** Completed moves, by group. */
  readonly moves = Array.from({ length: shards + 1 }, () => 0);
  /** The checks that ended with an excused error, and so proved only their earlier assertions. */
  readonly interrupted: string[] = [];
  readonly #allowedCodes: readonly string[];
  #begun = 0;
  #moving: Promise<boolean> | null = null;
  #movesLeft = 0;
  #isStopped = false;
  #pause = new AbortController();
  readonly #ended = this.#run();

  constructor(meant: Trial['meant']) {
    const rows = ['Snapshot or iterator whose node is lost', 'Commit whose node dies'];
    this.#allowedCodes = rows.map(meant);
  }

  /** The result accepts a code that the docs allow, if a leader has been moving since this call. */
  excuses(): (code: string) => boolean {
    const ended = this.#begun - (this.#moving === null ? 0 : 1);
    return (code) => this.#begun > ended && this.#allowedCodes.includes(code);
  }

  /** Runs a check once. Its first move starts now, so that it overlaps even a short check. */
  async during(name: string, movesMax: number, check: () => Promise<void>): Promise<void> {
    await this.#moving;
    const isExcused = this.excuses();
    this.#movesLeft = movesMax;
    this.#pause.abort();
    try {
      await check();
    } catch (error) {
      if (!isExcused(codeOf(error))) throw error;
      this.interrupted.push(name);
      console.log(`A change of leader ended "${name}" with ${codeOf(error)}.`);
    } finally {
      this.#movesLeft = 0;
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#pause.abort();
    await this.#ended;
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      const startMs = performance.now();
      if (this.#movesLeft-- > 0) await this.#move(this.#begun++ % this.moves.length);
      // The pause grows with the load of the machine, so that calls always make progress.
      const pauseMs = Math.min(2_000, 100 + 10 * (performance.now() - startMs));
      this.#pause = new AbortController();
      if (this.#isStopped) return;
      // An abort rejects the pause.
      await setTimeout(pauseMs, null, { signal: this.#pause.signal }).catch(() => null);
    }
  }

  async #move(group: number): Promise<void> {
    // A node that stops meanwhile rejects the move.
    this.#moving = moveLeader(group).catch(() => false);
    if (await this.#moving) this.moves[group] = (this.moves[group] ?? 0) + 1;
    this.#moving = null;
  }
}
