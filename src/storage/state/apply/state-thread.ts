/**
 * The loop of the state thread: applies committed records, publishes its progress, and sleeps.
 *
 *   main loop      append to ring ... committed -> publishCommitted --wake-->
 *   state thread   gather committed records -> batch -> LevelDB -> publishApplied --signal-->
 *   main loop      appliedPosition, appliedIndex: free the ring, release pending entries
 *
 * While one batch is written, the next one is gathered; under load batches grow up to their bounds.
 * Steps that prune the history or purge the expiry list alternate with them.
 */
import { assert, defect, harmless, ThemisError } from '../../../runtime/base/index.ts';
import { type RingReader, unitsBetween } from '../../wal/index.ts';
import type { LiveSnapshots } from '../records/live-snapshots.ts';
import type { Expiry } from '../records/state-key.ts';
import type { Applier } from './applier.ts';
import type { LogReplay } from './log-replay.ts';
import type { StateControl } from './state-control.ts';

export interface StateLoopDeps {
  readonly control: StateControl;
  readonly ring: RingReader;
  readonly applier: Applier;
  readonly liveSnapshots: LiveSnapshots;
  /** Records in the log's files that the state lacks; applied before those of the ring. */
  readonly replay?: LogReplay;
  readonly replayed?: () => Promise<void> | undefined;
}

/** A batch that is being written. */
interface Flight {
  readonly written: Promise<void>;
  readonly position: number;
  readonly index: number;
}

export class StateLoop {
  readonly #deps: StateLoopDeps;
  /** Ring position up to which records were passed to the applier. */
  #position: number;
  #flight: Flight | null = null;
  #replay: LogReplay | null;
  #prunedAt: number;
  #pruning = false;
  /** The running pass over the expiry list. */
  #purging: { readonly request: number; readonly after: Expiry } | null = null;

  constructor(deps: StateLoopDeps) {
    this.#deps = deps;
    this.#position = deps.control.appliedPosition;
    // An earlier loop may have left the history of closed snapshots.
    const { historyRecords, released } = deps.liveSnapshots;
    this.#prunedAt = historyRecords > 0 ? deps.control.pruned : released;
    deps.control.publishPruned(this.#prunedAt);
    this.#replay = deps.replay ?? null;
  }

  /**
   * Applies records until a stop is requested and all committed records are applied. On an error,
   * publishes `failed` and rejects. While idle, it yields the thread to other states.
   */
  async run(): Promise<void> {
    const { control } = this.#deps;
    try {
      while (await this.turn()) {
        if (this.#hasWork()) continue;
        await control.sleep(() => this.#hasWork());
      }
    } catch (error) {
      this.#replay?.close();
      control.publishFailure();
      throw error;
    }
  }

  /** Whether more turns are needed without a new commit: each takes one step of long work. */
  get hasMoreSteps(): boolean {
    return this.#replay !== null || this.#pruneWanted() || this.#purgeWanted();
  }

  /** Does the pending work; false when the loop is to end. */
  async turn(): Promise<boolean> {
    const { control } = this.#deps;
    if (control.failed) {
      throw new ThemisError('THEMIS_STATE_CORRUPT', 'A read found damage; the state is rebuilt.');
    }
    const stopping = control.stopWanted;
    const syncWanted = control.syncWanted;
    if (this.#replay !== null) {
      // The ring holds the records after the backlog; stopping half way leaves both to the next
      // start.
      await this.#stepReplay(this.#replay, stopping);
      return !stopping;
    }
    await this.#applyCommitted();
    if (syncWanted !== control.syncDone) await this.#sync(syncWanted);
    await this.#prune();
    if (this.#purgeWanted()) await this.#purge();
    return !stopping;
  }

  async #stepReplay(replay: LogReplay, stopping: boolean): Promise<void> {
    const { control, applier } = this.#deps;
    const more = !stopping && (await replay.step());
    control.publishApplied(control.appliedPosition, applier.appliedIndex);
    if (more) return;
    replay.close();
    this.#replay = null;
    await this.#deps.replayed?.();
  }

  async #applyCommitted(): Promise<void> {
    const { applier, control } = this.#deps;
    const start = this.#position;
    const dueUnits = unitsBetween(start, control.committedPosition);
    for (;;) {
      this.#gather();
      if (!applier.hasGathered) break;
      await this.#flush();
      // Writers that outrun the state never leave the ring empty, and must not starve other work.
      const isOtherWork = control.syncWanted !== control.syncDone || this.hasMoreSteps;
      if (isOtherWork && unitsBetween(start, this.#position) >= dueUnits) break;
    }
    await this.#land();
    assert(applier.appliedIndex === applier.appendedIndex, 'only applied records leave the ring');
    // Records that carry nothing for the state still free their room in the ring.
    if (control.appliedPosition !== this.#position) {
      control.publishApplied(this.#position, applier.appliedIndex);
    }
  }

  /** Appends committed records until there are no more or the batch is full. */
  #gather(): void {
    const { control, ring, applier } = this.#deps;
    const committed = control.committedPosition;
    while (this.#position !== committed) {
      const at = ring.settle(this.#position);
      if (at === committed) {
        this.#position = at;
        return;
      }
      if (!applier.append(ring.memory, ring.offsetOf(at))) return;
      this.#position = ring.next(at);
      if (unitsBetween(this.#position, committed) > unitsBetween(at, committed)) {
        throw defect('A record of the ring reaches past what is committed; please report it.');
      }
    }
  }

  /** Starts the next batch, then waits for the one before it. */
  async #flush(): Promise<void> {
    const { applier } = this.#deps;
    const position = this.#position;
    const before = this.#flight;
    const written = applier.flush({ sync: false });
    written.catch(harmless('`#land` awaits it'));
    this.#flight = { written, position, index: applier.appendedIndex };
    if (before !== null) await this.#publish(before);
  }

  async #land(): Promise<void> {
    const flight = this.#flight;
    this.#flight = null;
    if (flight !== null) await this.#publish(flight);
  }

  async #publish(flight: Flight): Promise<void> {
    await flight.written;
    this.#deps.control.publishApplied(flight.position, flight.index);
  }

  async #sync(request: number): Promise<void> {
    const { applier, control } = this.#deps;
    if (control.isDurableWanted) {
      await applier.flush({ sync: true });
      assert(applier.syncedIndex === applier.appliedIndex, 'a sync covers every applied record');
      control.publishSynced(applier.syncedIndex);
    }
    control.publishDone(request);
  }

  /** Prunes one part of the history, if snapshots were closed since the last pass. */
  async #prune(): Promise<void> {
    const { applier, liveSnapshots } = this.#deps;
    if (!this.#pruneWanted()) return;
    if (!this.#pruning) this.#prunedAt = liveSnapshots.released;
    this.#pruning = await applier.prune();
    if (!this.#pruning) this.#deps.control.publishPruned(this.#prunedAt);
  }

  #pruneWanted(): boolean {
    const { liveSnapshots } = this.#deps;
    if (liveSnapshots.historyRecords === 0) return false;
    return this.#pruning || liveSnapshots.released !== this.#prunedAt;
  }

  async #purge(): Promise<void> {
    const { applier, control } = this.#deps;
    const request = this.#purging?.request ?? control.purgeWanted;
    const after = await applier.purgeExpiries(this.#purging?.after ?? null);
    this.#purging = after === null ? null : { request, after };
    if (after === null) control.publishPurged(request);
  }

  #purgeWanted(): boolean {
    const { control } = this.#deps;
    return control.purgeWanted !== control.purgeDone;
  }

  #hasWork(): boolean {
    const { control } = this.#deps;
    return (
      this.hasMoreSteps ||
      control.failed ||
      control.committedPosition !== this.#position ||
      control.syncWanted !== control.syncDone ||
      control.stopWanted
    );
  }
}
