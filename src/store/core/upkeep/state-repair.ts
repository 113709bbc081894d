/**
 * Repairs the state of an open plain store after a read has failed.
 *
 *   a read fails    the corruption marker is written, and a rebuild begins (state-renewal.ts)
 *   that fails too  the state stays, and all its tables are verified
 *   they are sound  the error has passed, or parity has repaired them: the store goes on
 *   they are not    health() and failed reads name the ranges, and the rebuild is tried again later
 */
import { codeOf, harmless, messageOf, type ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { isTransient, type TimerHandle, type Timing } from '../../../runtime/io/index.ts';
import { isNotStarted } from '../../../runtime/pool/index.ts';
import { losesKeys, rangeDamaged } from '../../../storage/state/index.ts';
import {
  damageBehind,
  isDeviceError,
  isStateBroken,
  type StateDamage,
  type TableLosses,
} from '../../../storage/tables/index.ts';
import type { FileConditions } from './file-conditions.ts';

export interface StateRepairDeps extends Timing {
  readonly conditions: FileConditions;
  /** Writes the corruption marker with this reason; null removes it. */
  readonly mark: (damage: StateDamage | null) => Promise<unknown>;
  /** See StateClient.replace and StateClient.whenRestarted. */
  readonly rebuild: (why: ThemisError) => void;
  readonly whenRebuilt: () => Promise<void>;
  /** See `verifyTables`; null for a state without files. `stop` becomes 1 at the close. */
  readonly verify: (stop: Int32Array) => Promise<TableLosses | null>;
}

/** Pause after a verification, as a multiple of its duration: it reads the whole state. */
const restFactor = 10;

/**
 * Invariants: damage that health() reports has a marker, so the next open knows of it; the marker
 * is written and the tables are verified one after the other.
 */
export class StateRepair {
  readonly #deps: StateRepairDeps;
  readonly #stop = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  /** The error that began the repair; null while the state is sound. */
  #cause: ThemisError | null = null;
  /** The error for reads that meet the damage, once its ranges are known. */
  #loss: ThemisError | null = null;
  #failures = 0;
  #work: Promise<void> = Promise.resolve();
  #retry: TimerHandle | null = null;
  #retryMs: number = limits.repairRetryMsMin;

  constructor(deps: StateRepairDeps) {
    this.#deps = deps;
  }

  /** Called with the error of every failed read. */
  readFailed(error: unknown): void {
    if (this.#cause !== null || !isStateBroken(error)) return;
    this.#found(error, error.message);
    this.#then(async () => {
      await this.#mark(error);
      if (this.#cause === error) this.#deps.rebuild(error);
    });
  }

  /** The repair that a SwitchedStore waits for. */
  async afterRepair(error: ThemisError): Promise<boolean> {
    if (this.#loss !== null) throw this.#loss;
    this.readFailed(error);
    await this.#work;
    await this.#deps.whenRebuilt();
    await this.#work;
    if (this.#loss !== null) throw this.#loss;
    return this.#cause === null;
  }

  /** Called when reads have switched to a rebuilt state. */
  stateRebuilt(): void {
    // A compaction may have begun the rebuild, which then removes the marker before it is written.
    if (this.#cause !== null) this.#then(() => this.#unmark());
    this.#stateSound();
  }

  #stateSound(): void {
    this.#cause = null;
    this.#loss = null;
    this.#retry?.cancel();
    this.#retryMs = limits.repairRetryMsMin;
    this.#deps.conditions.stateIs('sound');
  }

  rebuildFailed(why: ThemisError, error: unknown): void {
    const cause = this.#cause ?? why;
    // A compaction has found the damage, and no read has written the marker.
    if (this.#cause === null) this.#then(() => this.#mark(cause));
    const failed = `${cause.message} It could not be rebuilt: ${messageOf(error)}`;
    this.#found(cause, this.#loss?.message ?? failed);
    if (isTransient(error) || isNotStarted(error)) {
      this.#retryLater(cause, 0);
      return;
    }
    const isUnread = isDeviceError(error) || codeOf(error) === 'THEMIS_IO';
    const condition = isUnread ? 'unreadable' : 'damaged';
    const parts = codeOf(error) === 'THEMIS_LOG_CORRUPT' ? ['log' as const] : snapshotParts;
    for (const part of parts) this.#deps.conditions.sourceIs(part, condition);
    const failure = ++this.#failures;
    this.#then(async () => {
      // Of several verifications that wait, only the last one runs.
      if (failure !== this.#failures) return;
      const { clock } = this.#deps;
      const beganMs = clock.monotonicMs();
      await this.#verify(cause).catch((error: unknown) => {
        if (this.#cause === cause) this.#found(cause, `${failed} ${messageOf(error)}`);
      });
      this.#retryLater(cause, restFactor * (clock.monotonicMs() - beganMs));
    });
  }

  /** Aborts a verification, and resolves when no task is running. */
  close(): Promise<void> {
    Atomics.store(this.#stop, 0, 1);
    this.#retry?.cancel();
    return this.#work;
  }

  async #mark(cause: ThemisError): Promise<void> {
    if (this.#cause === cause)
      await this.#deps.mark(damageBehind(cause)).catch(harmless('the damage is found again'));
  }

  async #unmark(): Promise<void> {
    await this.#deps.mark(null).catch(harmless('the next open rebuilds the state once more'));
  }

  #found(cause: ThemisError, finding: string): void {
    this.#cause = cause;
    this.#deps.conditions.stateIs(damageBehind(cause).cause, finding);
  }

  async #verify(cause: ThemisError): Promise<void> {
    const losses = await this.#deps.verify(this.#stop);
    if (losses === null || this.#cause !== cause) return;
    if (losesKeys(losses.ranges)) {
      this.#loss = rangeDamaged(losses.ranges);
      this.#found(cause, this.#loss.message);
    }
    // Sound blocks do not explain a wrong record, or versions of a key in the wrong order.
    if (losses.tables.length > 0 || damageBehind(cause).tables.length === 0) return;
    await this.#deps.mark(null);
    this.#stateSound();
  }

  #retryLater(cause: ThemisError, leastMs: number): void {
    if (this.#cause !== cause || Atomics.load(this.#stop, 0) !== 0) return;
    const { timers, rebuild } = this.#deps;
    this.#retry?.cancel();
    this.#retry = timers.after(Math.max(this.#retryMs, leastMs), () => rebuild(cause));
    this.#retryMs = Math.min(2 * this.#retryMs, limits.repairRetryMsMax);
  }

  /** `work` never rejects. */
  #then(work: () => Promise<void>): void {
    this.#work = this.#work.then(work);
  }
}

const snapshotParts = ['snapshot', 'parity'] as const;
