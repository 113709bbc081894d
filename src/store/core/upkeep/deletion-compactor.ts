/** Runs the passes that compact deleted keys out of the tables (native/leveldb/deletions.h). */
import { isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { AuditLoop, type AuditLoopStep } from './audit-loop.ts';
import type { OrderAuditDeps } from './order-audit.ts';

/** Shares the rate of the audits. Invariant: no step begins on a full disk or a damaged state. */
export class DeletionCompactor {
  readonly #deps: OrderAuditDeps;
  readonly #loop: AuditLoop;
  /** Bytes that probes have read since the last compaction or pause. */
  #fruitlessBytes = 0;

  constructor(deps: OrderAuditDeps) {
    this.#deps = deps;
    this.#loop = new AuditLoop(deps, {
      job: 'tombstones',
      firstDelayMs: limits.deletionPauseMs,
      stepBytes: limits.stateFileBytes,
      step: () => this.#step(),
    });
  }

  /** Does not wait for a running step; closing the state does. */
  close(): void {
    this.#loop.close();
  }

  async #step(): Promise<AuditLoopStep> {
    const { checkpoint, state } = this.#deps;
    const { tables } = state.store;
    if (tables === undefined || !checkpoint.mayCompact) return this.#endPass(0);
    try {
      const { probedBytes, writtenBytes, freedBytes, endsPass } = await tables.compactDeletions();
      this.#fruitlessBytes = freedBytes > 0 ? 0 : this.#fruitlessBytes + probedBytes;
      if (freedBytes > 0) await checkpoint.tablesFreed(freedBytes);
      const bytes = probedBytes + writtenBytes;
      return endsPass ? this.#endPass(bytes) : { bytes, endsPass };
    } catch (error) {
      if (!this.#loop.isClosed) this.#report(error);
      throw error;
    }
  }

  #endPass(bytes: number): AuditLoopStep {
    const earnedMs = Math.ceil((1_000 * this.#fruitlessBytes) / limits.deletionProbeBytesPerSecond);
    this.#fruitlessBytes = 0;
    return { bytes, endsPass: true, pauseMs: Math.max(limits.deletionPauseMs, earnedMs) };
  }

  #report(error: unknown): void {
    const { backend, stateDamaged } = this.#deps;
    if (isThemisError(error, 'THEMIS_STATE_CORRUPT')) stateDamaged(error);
    else backend.events.workFailed('The compaction of deleted keys', error);
  }
}
