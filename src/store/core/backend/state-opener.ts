/**
 * Opens the applied state of a data folder: audited, then opened or rebuilt.
 *
 * The main loop's handle opens the LevelDB folder first and owns the cache that all handles share.
 * The task that examines the state joins it, so that LevelDB recovers its files once. Only a state
 * that is replaced is examined and rebuilt without that handle.
 */
import { isThemisError, messageOf, ThemisError } from '../../../runtime/base/index.ts';
import type { KeyValueStore } from '../../../storage/state/index.ts';
import { type CheckedState, type StateDamage, stateDamage } from '../../../storage/tables/index.ts';
import { missingText } from '../../../storage/wal/index.ts';
import { stateDirectory } from '../folder/state-copy.ts';
import type { LogReport } from '../log/log-service.ts';
import type { LoneStore, PreparedState } from '../recovery/state-prepare.ts';
import type { SnapshotSurvey } from '../state-files/snapshot-tasks.ts';
import type { Backend } from './backend.ts';
import type { ComputeTarget } from './compute-tasks.ts';

/** The codes of the refusals that `accept-loss` overrides. */
const lossCodes = /^THEMIS_((LOG|SNAPSHOT|SUPERBLOCK)_CORRUPT|LOG_UNKNOWN|INCARNATION_STALE)$/;

/** Invariant: the handle is closed whenever the state may be replaced. */
export class StateOpener {
  readonly #backend: Backend;
  readonly #setting: ComputeTarget;
  readonly #snapshots: SnapshotSurvey['snapshots'];
  readonly #path: string;
  #alone: LoneStore | undefined;
  #handle: KeyValueStore | null = null;

  /** `alone` is given for a plain store that is not new. */
  constructor(
    backend: Backend,
    setting: ComputeTarget,
    { snapshots, setAside }: SnapshotSurvey,
    alone?: LoneStore,
  ) {
    this.#alone = alone;
    this.#backend = backend;
    this.#setting = setting;
    this.#snapshots = snapshots;
    this.#path = stateDirectory(setting.directory);
    for (const { path } of setAside) this.#recordSetAside(path);
  }

  #recordSetAside(path: string): void {
    const what = 'this snapshot failed its checks, and was set aside; a new one replaces it';
    this.#backend.events.repaired({ kind: 'snapshot', path, what });
  }

  /**
   * The log has the records after `logStart`; 0 if it was not read yet. With `later` no handle
   * stays open: a node prepares the states of groups that it may never host.
   */
  async prepare(logStart: number, handle: 'now' | 'later' = 'now'): Promise<PreparedState> {
    await this.close();
    const audit = await this.#backend.compute('audit-state', this.#setting);
    const prepared = await this.#prepareAfter(audit, logStart, handle);
    // A restore from a linked snapshot does not read its tables, so the audit must.
    const linked = this.#snapshots.find(({ kind }) => kind === 'links');
    const unreadBytes = (prepared.rebuilt === null ? audit.unreadBytes : linked?.bytes) ?? 0;
    for (const path of prepared.setAside) this.#recordSetAside(path);
    const wasMissing = audit.kind === 'absent';
    return { ...prepared, wasMissing, checked: { repairs: audit.repairs ?? 0, unreadBytes } };
  }

  async #prepareAfter(
    audit: CheckedState,
    logStart: number,
    handle: 'now' | 'later',
  ): Promise<PreparedState> {
    if (audit.kind === 'marked') return this.#run(logStart, audit.damage, 'closed');
    if (audit.kind === 'damaged') {
      const { file, offset, why, isUnreadable } = audit;
      const hints = { files: [file], errno: isUnreadable ? 'EIO' : undefined };
      return this.#run(logStart, stateDamage(`${file} at ${offset}: ${why}`, hints), 'closed');
    }
    if (handle === 'later' || this.#alone?.onLoss === 'accept')
      return this.#run(logStart, null, 'closed');
    const isNew = audit.kind === 'absent';
    if (isNew && (logStart > 0 || this.#snapshots.length > 0)) {
      return this.#run(logStart, null, 'closed');
    }
    try {
      await this.handle();
      return await this.#run(logStart, null, isNew ? 'new' : 'open');
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_STATE_CORRUPT')) throw error;
      await this.close();
      return this.#run(logStart, null, 'closed');
    }
  }

  /** The index that `closeGap` could reach from a snapshot; 0 if the state was just rebuilt. */
  reach({ rebuilt }: PreparedState): number {
    return rebuilt === null ? (this.#snapshots[0]?.index ?? 0) : 0;
  }

  /** If the state ends before the log begins, rebuilds it from a snapshot that reaches the log. */
  async closeGap(report: LogReport, prepared: PreparedState): Promise<PreparedState> {
    const logStart = report.firstIndex === 0 ? 0 : report.firstIndex - 1;
    if (prepared.meta.appliedIndex >= logStart) return prepared;
    const missing =
      report.missing.length === 0 ? '' : ` In the log, ${missingText(report.missing)}.`;
    const again = await this.prepare(logStart).catch((error: unknown) => {
      if (missing === '' || !isThemisError(error, 'THEMIS_SNAPSHOT_CORRUPT')) throw error;
      throw new ThemisError(error.code, error.message + missing, error);
    });
    const { appliedIndex } = again.meta;
    if (appliedIndex >= logStart) return again;
    throw new ThemisError(
      'THEMIS_LOG_CORRUPT',
      `The log begins after record ${logStart}, but what is left of state and snapshots ends at ` +
        `${appliedIndex}. Restore the folder from a backup.${missing}`,
    );
  }

  /** Ends a failed open: throws its error, and adds the cost of `accept-loss` to a refusal. */
  async fail(error: unknown): Promise<never> {
    if (!isThemisError(error) || !lossCodes.test(error.code)) throw error;
    if (this.#alone === undefined || this.#alone.onLoss === 'accept') throw error;
    this.#alone = { ...this.#alone, onLoss: 'plan' };
    const { cost } = await this.prepare(0, 'later').catch((failure: unknown) => {
      return { cost: `The cost of that is not known: ${messageOf(failure)}` };
    });
    throw new ThemisError(error.code, `${error.message} ${cost}`, error);
  }

  /** The handle that the main loop reads through. */
  async handle(): Promise<KeyValueStore> {
    const hasGroups = this.#setting.identity.group === undefined;
    this.#handle ??= await this.#backend.openReadHandle(this.#path, { hasGroups });
    return this.#handle;
  }

  async close(): Promise<void> {
    const handle = this.#handle;
    this.#handle = null;
    await handle?.close();
  }

  #run(logStart: number, damage: StateDamage | null, folder: 'closed' | 'open' | 'new') {
    const snapshots = this.#snapshots;
    const argument = { ...this.#setting, statePath: this.#path, damage, logStart, snapshots };
    return this.#backend.compute('prepare-state', { ...argument, folder, alone: this.#alone });
  }
}
