/**
 * Tracks the failure of a replica's state: its cause, whether it needs a rebuild, and the retry.
 */
import { isThemisError, messageOf, ThemisError } from '../../../runtime/base/index.ts';
import { isTransient, type TimerHandle, type Timers } from '../../../runtime/io/index.ts';
import { damageBehind, type StateDamage } from '../../../storage/tables/index.ts';

/** Delay before the state is reopened, in milliseconds; it doubles with each failure. */
const retryMsMin = 20;
const retryMsMax = 5_000;
/**
 * A state that still diverges after this many rebuilds has another cause: memory, a processor, or a
 * bug.
 */
const divergencesMax = 3;

/** Invariants: `damage` is null unless the failure is active; one retry is pending at most. */
export class StateFailure {
  /** The state has a wrong record, and no peer could replace it. It may be copied all the same. */
  hasWrongRecord = false;
  /** Null while the state serves. */
  #error: ThemisError | null = null;
  #damage: StateDamage | null = null;
  #areSnapshotsWrong = false;
  #divergences = 0;
  #retryMs = retryMsMin;
  #lastDamage: StateDamage | null = null;
  #retry: TimerHandle | null = null;
  readonly #timers: Timers;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get isActive(): boolean {
    return this.#error !== null;
  }

  get lacksSpace(): boolean {
    return this.#error?.code === 'THEMIS_DISK_FULL';
  }

  /** Whether no file of this node can restore the state. */
  get awaitsCopy(): boolean {
    return this.#error?.code === 'THEMIS_SNAPSHOT_CORRUPT';
  }

  /** Why the state must be rebuilt, or null. */
  get damage(): StateDamage | null {
    return this.#damage;
  }

  /** Whether snapshots of a diverged state still exist. */
  get areSnapshotsWrong(): boolean {
    return this.#areSnapshotsWrong;
  }

  /** Replaces a pending retry. The delay doubles with each failed restore. */
  retryLater(restore: () => void, delayMs = this.#retryMs): void {
    this.cancelRetry();
    this.#retry = this.#timers.after(delayMs, restore);
  }

  cancelRetry(): void {
    this.#retry?.cancel();
  }

  begin(error: ThemisError): void {
    this.#error = error;
    // A lack of space, descriptors or memory leaves LevelDB intact. Any other error may not.
    if (!isTransient(error)) this.#damage = damageBehind(error);
  }

  /** A quorum has another state at `index`. Throws when that has happened too often. */
  diverged(index: number): void {
    const message = `Most members of the group have another state at entry ${index}.`;
    if (this.#divergences === divergencesMax) {
      const what = `${message} It was rebuilt ${divergencesMax} times before.`;
      const advice = 'Check the memory and the processor of this machine, then open again.';
      throw new ThemisError('THEMIS_STATE_CORRUPT', `${what} ${advice}`);
    }
    this.#divergences++;
    this.#areSnapshotsWrong = true;
    this.begin(new ThemisError('THEMIS_STATE_CORRUPT', message));
  }

  /**
   * Throws if the state must come from a peer. Tables are linked without a check of
   * records, so a wrong record that outlasts a rebuild is in the local snapshot. If no peer leads,
   * that snapshot is used after all: a record that is wrong everywhere must cost only its key.
   */
  requireSoundSnapshot(isLedByPeer: boolean): void {
    if (!this.#lastDamage?.isWrongRecord || !this.#damage?.isWrongRecord) return;
    this.hasWrongRecord = !isLedByPeer && this.#retryMs === retryMsMax;
    if (this.hasWrongRecord) return;
    throw new ThemisError('THEMIS_SNAPSHOT_CORRUPT', 'A record is wrong again after a rebuild.');
  }

  snapshotsRemoved(): void {
    this.#areSnapshotsWrong = false;
  }

  restoreFailed(error: unknown): void {
    this.#error = isThemisError(error)
      ? error
      : new ThemisError('THEMIS_IO', `The state cannot be opened (${messageOf(error)}).`, error);
    this.#retryMs = Math.min(2 * this.#retryMs, retryMsMax);
  }

  /** Notes the damage for which an open has rebuilt the state. */
  foundDamaged(damage: StateDamage): void {
    if (this.#damage === null) this.#lastDamage = damage;
  }

  /** The state is open again. */
  end(): void {
    this.#lastDamage = this.#damage ?? this.#lastDamage;
    this.#error = null;
    this.#damage = null;
    this.#retryMs = retryMsMin;
  }

  /** Sentences for health(); `where` names the replica of `node`. */
  findings(node: number, where: string): string[] {
    const findings: string[] = [];
    if (this.lacksSpace) {
      // No group in this sentence, so that the node lists it once for all replicas.
      findings.push(
        `Node ${node}: its drive has no space for the state. Free some; it then goes on.`,
      );
    } else if (this.#error !== null) {
      const why = this.awaitsCopy
        ? 'It needs a snapshot from another replica, or a backup.'
        : this.#error.message;
      findings.push(`${where}: the state cannot serve and is being restored. ${why}`);
    }
    return findings;
  }
}

export function entryTruncated(index: number): ThemisError {
  const message = `The state lacks entry ${index}, which the log has truncated; a snapshot is needed.`;
  return new ThemisError('THEMIS_SNAPSHOT_CORRUPT', message);
}

export function endsBeforeLog(): ThemisError {
  return new ThemisError('THEMIS_STATE_CORRUPT', 'It ends before its log begins.');
}

/** Ends a state with ranges in doubt, so that a whole one replaces it. */
export function lostKeys(): ThemisError {
  return new ThemisError('THEMIS_STATE_CORRUPT', 'The state has damaged keys.');
}
