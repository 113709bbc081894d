/**
 * Verifies in the background the files that an open does not read, so that bit rot is repaired
 * before it exceeds the parity. A pass begins or resumes after each open, and again a day after its
 * end. state-files/audit-step.ts does the reading. Whenever the state is found to lack a sound
 * source, by the audit or otherwise, snapshots are tried until one succeeds.
 */
import type { WorkMeter } from '../../../runtime/background/index.ts';
import { ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle } from '../../../runtime/io/index.ts';
import type { AuditProgress } from '../../contract/index.ts';
import type { AuditFinding, AuditPosition, TableFault } from '../state-files/audit-step.ts';
import { AuditLoop, type AuditLoopStep } from './audit-loop.ts';
import { DeletionCompactor } from './deletion-compactor.ts';
import { OrderAudit, type OrderAuditDeps } from './order-audit.ts';

/** Longest delay between two attempts of a snapshot that restores lost redundancy. */
const protectMsMax = 60_000;

export interface StateAuditDeps extends OrderAuditDeps {
  /** True for a store that takes no snapshots. */
  readonly isReadOnly?: boolean;
  /** Of the log of a plain store, which is audited with its state. */
  readonly segmentBytes?: number;
  /** From the check at the open; see CheckedState. */
  readonly opened: { readonly repairs?: number; readonly unreadBytes?: number };
}

/** Invariant: no step runs during a snapshot. */
export class StateAudit {
  readonly #deps: StateAuditDeps;
  readonly #loop: AuditLoop;
  readonly #order: OrderAudit;
  readonly #deletions: DeletionCompactor;
  #position: AuditPosition | null = null;
  #protectTimer: TimerHandle | null = null;
  #repairs: number;
  /** The repairs by reads that have an event. */
  #recordedByReads = 0;
  #progress: Omit<AuditProgress, 'repairedTables'>;
  /** The newest damage in a snapshot or in the log. */
  #damage: string | null = null;

  constructor(deps: StateAuditDeps) {
    const { repairs = 0, unreadBytes = 0 } = deps.opened;
    this.#deps = deps;
    this.#repairs = repairs;
    const isRunning = unreadBytes > 0 && deps.rate !== null;
    this.#progress = { isRunning, checkedBytes: 0, totalBytes: unreadBytes };
    this.#loop = new AuditLoop(deps, {
      job: 'audit',
      firstDelayMs: isRunning ? limits.auditDelayMs : limits.scrubPauseMs,
      stepBytes: limits.stateFileBytes,
      step: (meter) => this.#step(meter),
    });
    this.#order = new OrderAudit(deps);
    this.#deletions = new DeletionCompactor(deps);
    deps.checkpoint.conditions.onChange = () => this.#protectLater(limits.repairRetryMsMin);
    this.#protectLater(0);
  }

  get progress(): AuditProgress {
    const byReads = this.#deps.state.store.tables?.repairs ?? 0;
    return { ...this.#progress, repairedTables: this.#repairs + byReads };
  }

  /** Sentences for health(), also about damage that has been repaired since the open. */
  get findings(): string[] {
    const { repairedTables: count } = this.progress;
    const tables = count === 1 ? 'A damaged table was' : `${count} damaged tables were`;
    return [
      ...this.problems,
      ...(count === 0 ? [] : [`${tables} repaired by parity; check the disk.`]),
      ...(this.#damage === null ? [] : [`${this.#damage} A new snapshot replaces it.`]),
    ];
  }

  /** The findings that no repair has ended. */
  get problems(): string[] {
    const { failure } = this.#loop;
    return [
      ...this.#deps.checkpoint.conditions.findings,
      ...(failure === null ? [] : [`The audit of the files has failed: ${failure}`]),
      ...this.#order.findings,
    ];
  }

  /** Reads and compactions repair tables inside the addon, which only counts. Call it regularly. */
  recordReadRepairs(): void {
    if (this.#loop.isClosed) return;
    const { backend, state } = this.#deps;
    const count = state.store.tables?.repairs ?? 0;
    // The count of a rebuilt state begins at 0.
    const added = count < this.#recordedByReads ? count : count - this.#recordedByReads;
    this.#recordedByReads = count;
    const what = 'a read found damaged pages in a table, and restored them';
    for (let left = added; left > 0; left--) {
      backend.events.repaired({ kind: 'table', path: state.path, what });
    }
  }

  /** Does not wait for a running step; closing the checkpoint does. */
  close(): void {
    this.recordReadRepairs();
    this.#loop.close();
    this.#order.close();
    this.#deletions.close();
    this.#protectTimer?.cancel();
  }

  #protectLater(delayMs: number): void {
    const { checkpoint, backend, isReadOnly } = this.#deps;
    const isNeeded = () => checkpoint.conditions.plan.action === 'protect';
    if (isReadOnly || this.#loop.isClosed || this.#protectTimer !== null || !isNeeded()) return;
    this.#protectTimer = backend.timers.after(delayMs, () => {
      this.#protectTimer = null;
      if (isNeeded()) checkpoint.protect();
      this.#protectLater(Math.min(2 * delayMs || limits.repairRetryMsMin, protectMsMax));
    });
  }

  async #step(meter: WorkMeter): Promise<AuditLoopStep> {
    const { backend, state, checkpoint, segmentBytes } = this.#deps;
    const done = await meter.task((report) =>
      checkpoint.alone(() => {
        const step = { statePath: state.path, segmentBytes, position: this.#position };
        return backend.compute('audit-step', { ...state.setting, ...step }, report);
      }),
    );
    const { position, bytes, leftBytes, totalBytes } = done;
    this.#position = position;
    this.#progress = {
      isRunning: position !== null,
      checkedBytes: totalBytes - leftBytes,
      totalBytes,
    };
    if (!this.#loop.isClosed) this.#act(done.findings);
    return {
      bytes,
      endsPass: position === null,
      progress: 1 - leftBytes / Math.max(1, totalBytes),
    };
  }

  #act(findings: readonly AuditFinding[]): void {
    const sources = findings.flatMap((one) => (one.kind === 'source' ? one.why : [])).join(' ');
    this.#repairs += findings.filter(({ kind }) => kind === 'repaired').length;
    this.#damage = sources || this.#damage;
    for (const finding of findings) {
      if (finding.kind !== 'source') continue;
      this.#deps.checkpoint.conditions.sourceIs(finding.part, 'damaged');
      this.#deps.backend.events.repaired({
        kind: finding.part === 'log' ? 'log' : 'snapshot',
        path: this.#deps.state.setting.directory,
        what: `${finding.why} A new snapshot replaces it.`,
      });
    }
    const tables = findings.filter((one) => one.kind === 'state');
    // A snapshot of a damaged state would replace the one that can rebuild it.
    if (tables.length > 0) this.#deps.stateDamaged(auditError(tables));
    else if (sources !== '') this.#deps.checkpoint.begin();
  }
}

const faultTexts: Readonly<Record<TableFault, string>> = {
  missing: 'is missing or empty',
  damaged: 'is damaged beyond its parity',
  unreadable: 'cannot be read: the disk gives an I/O error',
};

function auditError(found: readonly { table: string; fault: TableFault }[]): ThemisError {
  const sentences = found.map(({ table, fault }) => `The table ${table} ${faultTexts[fault]}.`);
  return new ThemisError('THEMIS_STATE_CORRUPT', sentences.join(' '), undefined, {
    files: found.map(({ table }) => table),
    errno: found.some(({ fault }) => fault === 'unreadable') ? 'EIO' : undefined,
  });
}
