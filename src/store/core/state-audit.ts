/**
 * Verifies in the background the files that an open does not read, so that bit rot is repaired
 * before it exceeds the parity. A pass begins or resumes after each open, and again a day after its
 * end. backend/audit-step.ts does the reading.
 */
import { messageOf, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Clock, TimerHandle, Timers } from '../../runtime/io/index.js';
import type { AuditProgress } from '../contract/index.js';
import type { AuditedStep, AuditFinding, AuditPosition } from './backend/audit-step.js';
import type { Checkpoint } from './checkpoint.js';

/** Limits the combined read rate of all audits of a store or node. */
export class AuditPace {
  readonly #clock: Clock;
  readonly #bytesPerMs: number;
  #freeAtMs = 0;

  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerMs = bytesPerSecond / 1000;
  }

  /** Milliseconds until the rate allows the next read. */
  get waitMs(): number {
    return Math.max(0, Math.ceil(this.#freeAtMs - this.#clock.monotonicMs()));
  }

  /** `bytes` is negative to refund bytes that were reserved and not read. */
  spend(bytes: number): void {
    this.#freeAtMs = Math.max(this.#freeAtMs, this.#clock.monotonicMs()) + bytes / this.#bytesPerMs;
  }
}

export interface StateAuditDeps {
  readonly timers: Timers;
  /** Null where there is no background audit: without the addon, and in a read-only store. */
  readonly pace: AuditPace | null;
  readonly checkpoint: Pick<Checkpoint, 'alone' | 'begin'>;
  readonly step: (position: AuditPosition | null) => Promise<AuditedStep>;
  /** From the check at the open; see CheckedState. */
  readonly opened: { readonly repairs?: number; readonly unreadBytes?: number };
  /** Tables that reads and compactions have repaired. */
  readonly readRepairs: () => number;
  readonly stateDamaged: (error: ThemisError) => void;
}

/** Delay after a failed step, for example on an unmounted disk. */
const retryMs = 60_000;

/** Invariant: one step runs at a time, and never during a snapshot. */
export class StateAudit {
  readonly #deps: StateAuditDeps;
  #timer: TimerHandle | null = null;
  #isClosed = false;
  #position: AuditPosition | null = null;
  #repairs: number;
  #progress: Omit<AuditProgress, 'repairedTables'>;
  /** The newest damage in a snapshot or in the log. */
  #damage: string | null = null;
  #failure: string | null = null;

  constructor(deps: StateAuditDeps) {
    const { repairs = 0, unreadBytes = 0 } = deps.opened;
    this.#deps = deps;
    this.#repairs = repairs;
    const isRunning = unreadBytes > 0 && deps.pace !== null;
    this.#progress = { isRunning, checkedBytes: 0, totalBytes: unreadBytes };
    this.#schedule(isRunning ? limits.auditDelayMs : limits.scrubPauseMs);
  }

  get progress(): AuditProgress {
    return { ...this.#progress, repairedTables: this.#repairs + this.#deps.readRepairs() };
  }

  /** Sentences for health(). */
  get findings(): string[] {
    const { repairedTables: count } = this.progress;
    const tables = count === 1 ? 'A damaged table was' : `${count} damaged tables were`;
    return [
      ...(count === 0 ? [] : [`${tables} repaired by parity; check the disk.`]),
      ...(this.#damage === null ? [] : [`${this.#damage} A new snapshot replaces it.`]),
      ...(this.#failure === null ? [] : [`The audit of the files has failed: ${this.#failure}`]),
    ];
  }

  /** Does not wait for a running step; closing the checkpoint does. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #schedule(delayMs: number): void {
    const { timers, pace } = this.#deps;
    if (pace === null || this.#isClosed) return;
    this.#timer = timers.after(delayMs, () => {
      if (pace.waitMs > 0) this.#schedule(pace.waitMs);
      else void this.#step(pace).then((nextMs) => this.#schedule(nextMs));
    });
  }

  /** Returns the time until the next step; never rejects. */
  async #step(pace: AuditPace): Promise<number> {
    const { checkpoint, step } = this.#deps;
    // Reserve the bytes before the read, so that the audits of a node's other states wait.
    pace.spend(limits.stateFileBytes);
    try {
      const done = await checkpoint.alone(() => step(this.#position));
      const { position, leftBytes, totalBytes } = done;
      pace.spend(done.bytes - limits.stateFileBytes);
      this.#position = position;
      this.#failure = null;
      this.#progress = {
        isRunning: position !== null,
        checkedBytes: totalBytes - leftBytes,
        totalBytes,
      };
      if (!this.#isClosed) this.#act(done.findings);
      return position === null ? limits.scrubPauseMs : pace.waitMs;
    } catch (error) {
      this.#failure = messageOf(error);
      return retryMs;
    }
  }

  #act(findings: readonly AuditFinding[]): void {
    const whys = (kind: 'state' | 'source'): string =>
      findings.flatMap((finding) => (finding.kind === kind ? finding.why : [])).join(' ');
    this.#repairs += findings.filter(({ kind }) => kind === 'repaired').length;
    this.#damage = whys('source') || this.#damage;
    const state = whys('state');
    // A snapshot of a damaged state would replace the one that can rebuild it.
    if (state !== '') this.#deps.stateDamaged(new ThemisError('THEMIS_STATE_CORRUPT', state));
    else if (whys('source') !== '') this.#deps.checkpoint.begin();
  }
}
