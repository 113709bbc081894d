/**
 * Passes the commands of all shards of a node to their groups together, so that they share packets
 * and syncs. A round runs once the event loop has served every socket that was ready. So an idle
 * node proposes at once, and a busy one makes larger rounds by itself.
 *
 * A command that no caller waits for starts no round until `roundWaitMs` have passed.
 *
 * Invariant: while a log has joined, a round is due or a timer runs.
 */
import { Waiters } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../../runtime/io/index.ts';

export interface RoundLog {
  flush(): void;
}

export class ProposalRounds {
  readonly #timers: Timers;
  readonly #ended = new Waiters();
  #logs = new Set<RoundLog>();
  #laterTimer: TimerHandle | null = null;
  #isDue = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get isEmpty(): boolean {
    return this.#logs.size === 0;
  }

  join(log: RoundLog): void {
    this.#logs.add(log);
    this.#start();
  }

  joinLater(log: RoundLog): void {
    this.#logs.add(log);
    if (this.#isDue) return;
    this.#laterTimer ??= this.#timers.after(limits.roundWaitMs, () => this.#start());
  }

  /** Starts a round, and resolves when it has flushed the logs. */
  next(): Promise<void> {
    this.#start();
    return this.#ended.wait();
  }

  /** The logs of a stopped node propose nothing; the next leader ends their transactions. */
  close(): void {
    this.#cancelTimer();
    this.#logs.clear();
  }

  #start(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#timers.defer(() => this.#run());
  }

  #run(): void {
    const logs = this.#logs;
    this.#logs = new Set();
    this.#isDue = false;
    this.#cancelTimer();
    for (const log of logs) log.flush();
    this.#ended.wake();
  }

  #cancelTimer(): void {
    this.#laterTimer?.cancel();
    this.#laterTimer = null;
  }
}
