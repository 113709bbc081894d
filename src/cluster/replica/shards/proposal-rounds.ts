/**
 * Passes the commands of all shards of a node to their groups together, so that they share packets
 * and syncs. A round runs at the end of a tick in which a command was due:
 *
 *   at once   by default
 *   spaced    a client's write, as soon as round-spacing.ts allows
 *   later     a command that no caller waits for, after `roundWaitMs`
 *
 * Invariant: while a log has joined, a round is due or a timer runs.
 */
import { Waiters } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { Runtime, TimerHandle } from '../../../runtime/io/index.js';
import { RoundSpacing } from './round-spacing.js';

export interface RoundLog {
  readonly proposedIndex: number;
  flush(): void;
}

/** The commit of this index ends a round's time. */
interface TimedRound {
  readonly log: RoundLog;
  readonly index: number;
  readonly beganMs: number;
}

type RoundRuntime = Pick<Runtime, 'clock' | 'timers'>;

export class ProposalRounds {
  readonly #runtime: RoundRuntime;
  readonly #endOfTurn: (task: () => void) => void;
  readonly #ended = new Waiters();
  readonly #spacing = new RoundSpacing();
  #logs = new Set<RoundLog>();
  #laterTimer: TimerHandle | null = null;
  #spacedTimer: TimerHandle | null = null;
  #spacedBytes = 0;
  #lastSpacedMs = 0;
  #timed: TimedRound | null = null;
  #isDue = false;

  constructor(runtime: RoundRuntime, endOfTurn: (task: () => void) => void) {
    this.#runtime = runtime;
    this.#endOfTurn = endOfTurn;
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
    this.#laterTimer ??= this.#runtime.timers.after(limits.roundWaitMs, () => this.#start());
  }

  joinSpaced(log: RoundLog, bytes: number): void {
    this.#logs.add(log);
    if (this.#isDue) return;
    const { clock, timers } = this.#runtime;
    const nowMs = clock.monotonicMs();
    const waitMs = this.#spacing.waitMs(nowMs);
    this.#spacedBytes += bytes;
    if (waitMs > 0 && this.#spacedBytes < limits.spacedRoundBytesMax) {
      this.#lastSpacedMs = nowMs;
      this.#spacedTimer ??= timers.after(Math.ceil(waitMs) + limits.spacedRoundGraceMs, () => {
        this.#spacing.endedByTimer();
        this.#start();
      });
      return;
    }
    if (waitMs === 0 && this.#spacedTimer !== null)
      this.#spacing.endedByWrite(nowMs - this.#lastSpacedMs);
    this.#start();
  }

  committed(log: RoundLog, index: number): void {
    if (this.#timed?.log !== log || index < this.#timed.index) return;
    this.#spacing.measured(this.#runtime.clock.monotonicMs() - this.#timed.beganMs);
    this.#timed = null;
  }

  /** Starts a round, and resolves when it has flushed the logs. */
  next(): Promise<void> {
    this.#start();
    return this.#ended.wait();
  }

  /** The logs of a stopped node propose nothing; the next leader ends their transactions. */
  close(): void {
    this.#cancelTimers();
    this.#logs.clear();
  }

  #start(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#endOfTurn(() => this.#run());
  }

  #run(): void {
    const logs = this.#logs;
    const beganMs = this.#runtime.clock.monotonicMs();
    this.#logs = new Set();
    this.#isDue = false;
    this.#spacedBytes = 0;
    this.#cancelTimers();
    // A leader that has stepped down may never report the commit.
    if (this.#timed !== null && beganMs - this.#timed.beganMs > limits.quorumLossMs)
      this.#timed = null;
    this.#spacing.began(beganMs, this.#timed !== null);
    for (const log of logs) {
      this.#timed ??= { log, index: log.proposedIndex, beganMs };
      log.flush();
    }
    this.#ended.wake();
  }

  #cancelTimers(): void {
    this.#laterTimer?.cancel();
    this.#laterTimer = null;
    this.#spacedTimer?.cancel();
    this.#spacedTimer = null;
  }
}
