/**
 * Brings the folder of a state into a usable condition, as the repair table decides: it rebuilds
 * the state, or salvages its sound blocks, or starts over from older data.
 *
 * Invariant: a new state is built beside the old one. Until it is verified, neither the old state
 * nor a snapshot is moved or removed, so the next open finds what this one has found.
 */
import { isThemisError, ThemisError } from '../../../runtime/base/index.js';
import {
  asidePath,
  buildState,
  certainRecords,
  examineState,
  expiringStateFormat,
  holdsKey,
  losesKeys,
  losesMost,
  metaKey,
  type OpenedState,
  type RebuildSource,
  rangeDamaged,
  rangesText,
  readStateMeta,
  type StateFolderDeps,
  type StateMeta,
  type UnusableState,
  writeStateMeta,
} from '../../../storage/state/index.js';
import {
  allSound,
  type DamagedKeyRange,
  decideRepair,
  type FileCondition,
  isDeviceError,
  readLinked,
  type StorePart,
  tablesNamedIn,
} from '../../../storage/tables/index.js';
import { type Identity, openSnapshot, setSnapshotAside } from '../../../storage/wal/index.js';
import type { LogStart } from '../log/log-service.js';
import { removeCorruptionMarker } from './corruption-marker.js';
import { addToLossNote } from './loss-note.js';
import { linkedSnapshots, type StoredSnapshot } from './snapshot-tasks.js';
import type { StateDeps } from './state-service.js';
import {
  asideSnapshotPaths,
  asideSnapshots,
  examineLogAfter,
  type LogFinding,
  type SourceEnd,
  type SourceSnapshot,
} from './state-sources.js';

/** Plain data, sent between threads. */
export interface StatePrepare {
  /** The data folder, and the state's folder in it. */
  readonly directory: string;
  readonly statePath: string;
  readonly identity: Identity;
  /** The damage that an audit or a read found, or null. */
  readonly damage: string | null;
  /** The log has the records after this index; 0 if it was not read yet. */
  readonly logStart: number;
  /** Newest first. */
  readonly snapshots: readonly StoredSnapshot[];
  /**
   * `open`: another handle has the state open, so it cannot be replaced; THEMIS_STATE_CORRUPT says
   * that it must be. `new`: the same, and nothing was written to it. Default: `closed`.
   */
  readonly folder?: 'closed' | 'open' | 'new';
  /** For a rebuild while the store is open: the folder of the state that still serves. */
  readonly serving?: string;
  /** For the open of a plain store, which has no peers to get a snapshot from. */
  readonly alone?: LoneStore | undefined;
}

export interface LoneStore {
  readonly log: LogStart;
  /** For damaged ranges: fail with THEMIS_RANGE_DAMAGED, report them, or delete their keys. */
  readonly onLoss: 'refuse' | 'report' | 'accept';
}

export interface PreparedState {
  readonly meta: StateMeta;
  readonly rebuilt: { readonly why: string; readonly from: string } | null;
  /** It was rebuilt because it was damaged, not because it was missing, unfinished or old. */
  readonly wasDamaged?: boolean;
  /** Snapshots that were moved aside because they failed their checks. */
  readonly setAside: readonly string[];
  /** See CheckedState. */
  readonly checked?: { readonly repairs: number; readonly unreadBytes: number };
  /** With `onLoss: 'report'`: the state lacks these, so reads need `guardedStore`. */
  readonly damagedRanges?: readonly DamagedKeyRange[];
  /** With `onLoss: 'accept'`: a sentence about the loss. */
  readonly acceptedLoss?: string;
}

const noSnapshot: SourceSnapshot = { kind: 'copy', path: '', index: 0 };
const emptyState: UnusableState = { kind: 'unusable', cause: 'empty', why: 'it has no records' };

/**
 * Opens or rebuilds the state and closes it again. Throws THEMIS_SNAPSHOT_CORRUPT if no source has
 * its data, THEMIS_IO if an unreadable file may have it, and THEMIS_RANGE_DAMAGED.
 */
export async function prepareState(start: StatePrepare, deps: StateDeps): Promise<PreparedState> {
  const prepared = await keepOrReplace(start, deps);
  const { alone, directory } = start;
  if (alone?.onLoss !== 'accept') return prepared;
  // The recovery of the log comes next, and cuts it without asking again.
  const index = prepared.meta.appliedIndex;
  const { condition, end } = examineLogAfter({ index }, alone.log, deps);
  if (condition !== 'sound' || end < index) {
    addToLossNote(
      deps.fileSystem,
      directory,
      `Writes after record ${Math.max(index, end)} may be lost.`,
    );
  }
  return prepared;
}

async function keepOrReplace(start: StatePrepare, deps: StateDeps): Promise<PreparedState> {
  const found = await examine(start, deps);
  if (found.kind === 'usable') await found.store.close();
  // Release 0.2.0 left an empty state beside the files that it had failed to rebuild from.
  const isEmpty = found.kind === 'absent' || (found.kind === 'usable' && !found.meta.appliedIndex);
  const hasAside = isEmpty && start.alone !== undefined && hasFilesAside(start, deps);
  if (found.kind === 'usable' && !hasAside)
    return { meta: found.meta, rebuilt: null, setAside: [] };
  const unusable = found.kind === 'usable' ? emptyState : found.kind === 'absent' ? null : found;
  if ((start.folder ?? 'closed') !== 'closed' && (unusable !== null || hasAside)) {
    throw new ThemisError('THEMIS_STATE_CORRUPT', (unusable ?? emptyState).why);
  }
  return new StateReplacement(start, deps, unusable).run();
}

async function examine(start: StatePrepare, deps: StateDeps): ReturnType<typeof examineState> {
  const { statePath, alone } = start;
  if (start.folder === 'new' || !deps.stores.exists(statePath)) return { kind: 'absent' };
  // A loss can only be accepted if it is found, and the open of a large state reads no table.
  const why = start.damage ?? (alone?.onLoss === 'accept' ? damageIn(statePath, deps) : null);
  if (why === null) return examineState(folderAt(statePath, start, deps));
  return { kind: 'unusable', cause: isDeviceError(why) ? 'unreadable' : 'damaged', why };
}

function damageIn(statePath: string, { stores }: StateDeps): string | null {
  try {
    const { tables = [] } = stores.tables?.verify(statePath, [], () => undefined) ?? {};
    return tables.length === 0 ? null : `${tables.join(', ')}: damaged beyond their parity`;
  } catch (error) {
    if (isThemisError(error, 'THEMIS_STATE_CORRUPT')) return error.message;
    throw error;
  }
}

function hasFilesAside({ directory, statePath }: StatePrepare, deps: StateDeps): boolean {
  return deps.stores.exists(asidePath(statePath)) || asideSnapshotPaths(deps, directory).length > 0;
}

function folderAt(path: string, start: StatePrepare, deps: StateDeps): StateFolderDeps {
  const { clusterId, group } = start.identity;
  const onProgress = () => deps.checkStop?.();
  return { ...deps, path, clusterId, group, logStart: start.logStart, onProgress };
}

/** One attempt to replace a state. Each source that fails is noted, and the table is asked again. */
class StateReplacement {
  readonly #start: StatePrepare;
  readonly #deps: StateDeps;
  /** Null if there is no state. */
  readonly #old: UnusableState | null;
  readonly #found: Record<StorePart, FileCondition>;
  readonly #listed: readonly SourceSnapshot[];
  readonly #aside: readonly SourceSnapshot[] = [];
  readonly #failed = new Set<SourceSnapshot>();
  readonly #logs = new Map<string, LogFinding>();

  constructor(start: StatePrepare, deps: StateDeps, old: UnusableState | null) {
    this.#start = start;
    this.#deps = deps;
    this.#old = old;
    const state = old?.cause === 'damaged' || old?.cause === 'unreadable' ? old.cause : 'missing';
    this.#found = { state, snapshot: 'missing', parity: 'missing', log: 'sound' };
    // An earlier attempt may have set one aside.
    this.#listed = start.snapshots.filter(({ path }) => deps.fileSystem.stat(path) !== null);
    // A replica reads its journal after its state, and returns here if the journal begins later.
    if (start.alone === undefined && (start.logStart === 0 || start.serving !== undefined)) return;
    const aside = asideSnapshots(start, deps);
    this.#aside = aside.snapshots;
    if (aside.isAnyUnreadable) this.#note('snapshot', 'unreadable');
  }

  async run(): Promise<PreparedState> {
    for (const snapshot of [...this.#listed, ...this.#aside, noSnapshot]) {
      const log = this.#logAfter(snapshot).condition;
      if (log === 'unreadable') this.#note('log', log);
      if (decideRepair({ ...allSound, state: this.#found.state, log }).action !== 'rebuild')
        continue;
      const rebuilt = await this.#rebuildFrom(snapshot);
      if (rebuilt !== null) return rebuilt;
    }
    return (await this.#salvage()) ?? this.#startOver();
  }

  /** `unreadable` is never overwritten, because it forbids to discard files. */
  #note(part: StorePart, condition: FileCondition): void {
    if (this.#found[part] !== 'unreadable') this.#found[part] = condition;
  }

  #logAfter(end: SourceEnd): LogFinding {
    const { alone, logStart } = this.#start;
    const unread = { end: end.index, missing: '' };
    if (end.index < logStart) return { ...unread, condition: 'missing', start: logStart };
    // With nothing to protect or to choose from, recovery judges the log, which may be new.
    const isBlank = this.#old === null && this.#listed.length === 0;
    if (alone === undefined || (isBlank && !hasFilesAside(this.#start, this.#deps))) {
      return { ...unread, condition: 'sound', start: null };
    }
    const name = `${end.index} ${end.asideBallot}`;
    const log = this.#logs.get(name) ?? examineLogAfter(end, alone.log, this.#deps);
    this.#logs.set(name, log);
    return log;
  }

  /** Null if the snapshot fails its checks. */
  async #rebuildFrom(snapshot: SourceSnapshot, loss?: string): Promise<PreparedState | null> {
    const { statePath, damage } = this.#start;
    const path = this.#old === null ? statePath : `${statePath}.building`;
    try {
      const suspects = tablesNamedIn(this.#old?.why ?? damage ?? '');
      const meta = await this.#build(path, this.#sourceOf(snapshot), suspects);
      const from = snapshot === noSnapshot ? 'the log' : `${snapshot.path} and the log`;
      const prepared = this.#adopt(path, meta, from, loss);
      const isNew = snapshot === noSnapshot && (this.#old === null || this.#old === emptyState);
      return isNew ? { ...prepared, rebuilt: null } : prepared;
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_SNAPSHOT_CORRUPT') && !isDeviceError(error)) throw error;
      if (snapshot === noSnapshot) throw error;
      this.#failed.add(snapshot);
      this.#note('snapshot', isDeviceError(error) ? 'unreadable' : 'damaged');
      this.#deps.stores.remove(path);
      return null;
    }
  }

  async #build(path: string, source: RebuildSource, suspects: number[] = []): Promise<StateMeta> {
    if (path !== this.#start.statePath) this.#deps.stores.remove(path);
    const built = await buildState(source, folderAt(path, this.#start, this.#deps), suspects);
    await built.store.close();
    return built.meta;
  }

  #sourceOf(snapshot: SourceSnapshot): RebuildSource {
    const { identity, statePath, serving } = this.#start;
    const { fileSystem, kernel, stores } = this.#deps;
    const { index } = snapshot;
    if (snapshot === noSnapshot) return { index, ballot: 0, entries: () => [] };
    if (snapshot.kind === 'copy') {
      const { manifest, entries } = openSnapshot(fileSystem, snapshot.path, kernel, identity);
      return { index, ballot: manifest.ballot, entries };
    }
    const linked = readLinked(snapshot.path, identity, this.#deps);
    // A replica's outdated state is replaced by tables that were verified as they arrived.
    const isOutdated = identity.group !== undefined && this.#old?.cause === 'unfit';
    const replaced = serving ?? (this.#hasData && !isOutdated ? statePath : null);
    const restore = (path: string, numbers: readonly number[]) =>
      stores.tables?.restore(linked, path, { numbers, replaced });
    return { index, restore };
  }

  get #hasData(): boolean {
    return this.#old !== null && this.#old.cause !== 'empty';
  }

  /** Puts a verified state in the place of the old one, and moves the failed snapshots aside. */
  #adopt(path: string, meta: StateMeta, from: string, acceptedLoss?: string): PreparedState {
    const { directory, statePath, serving } = this.#start;
    const { stores, fileSystem } = this.#deps;
    if (acceptedLoss !== undefined) addToLossNote(fileSystem, directory, acceptedLoss);
    if (path !== statePath) {
      const aside = asidePath(statePath);
      // One earlier state is kept, and an empty one does not replace it.
      if (this.#hasData) stores.remove(aside);
      if (this.#old !== null && !stores.exists(aside)) stores.rename(statePath, aside);
      stores.remove(statePath);
      // After a crash, the marker would condemn the new state, which would displace the old one.
      removeCorruptionMarker(fileSystem, directory);
      stores.rename(path, statePath);
      fileSystem.syncDirectory(directory);
    }
    // While the store is open, the result is not verified before the log is applied to it.
    const failed = serving === undefined ? this.#listed.filter((one) => this.#failed.has(one)) : [];
    return {
      meta,
      rebuilt: { why: this.#old?.why ?? 'its folder was missing', from },
      wasDamaged: this.#old?.cause === 'damaged' || this.#old?.cause === 'unreadable',
      setAside: failed.map((one) => setSnapshotAside(fileSystem, directory, one.path)),
      ...(acceptedLoss !== undefined && { acceptedLoss }),
    };
  }

  /** Tries the state, the state that was set aside, and the linked snapshots. */
  async #salvage(): Promise<PreparedState | null> {
    const { statePath, alone } = this.#start;
    const { stores } = this.#deps;
    if (alone === undefined || stores.tables === undefined) return null;
    const bases = [
      ...(this.#found.state === 'missing' ? [] : [statePath]),
      ...(stores.exists(asidePath(statePath)) ? [asidePath(statePath)] : []),
      ...[...this.#listed, ...this.#aside].filter(({ kind }) => kind === 'links'),
    ];
    for (const base of bases) {
      const prepared = await this.#trySalvage(base, `${statePath}.salvage`, alone);
      if (prepared !== null) return prepared;
    }
    return null;
  }

  async #trySalvage(base: string | SourceSnapshot, view: string, alone: LoneStore) {
    try {
      return await this.#salvageFrom(base, view, alone);
    } catch (error) {
      if (isDeviceError(error))
        this.#note(typeof base === 'string' ? 'state' : 'snapshot', 'unreadable');
      else if (!isThemisError(error, 'THEMIS_STATE_CORRUPT')) throw error;
      return null;
    } finally {
      this.#deps.stores.remove(view);
    }
  }

  /**
   * For a salvaged state that lacks `ranges`, beside a damaged log. A snapshot is the better source
   * if the log takes it as far, or if the store loses writes anyway and the state most of its data.
   */
  async #preferSnapshot(
    { store, meta }: OpenedState,
    ranges: DamagedKeyRange[],
    alone: LoneStore,
  ): Promise<PreparedState | null> {
    const log = this.#logAfter({ index: meta.appliedIndex });
    if (log.condition !== 'damaged') return null;
    const leastEnd = (await losesMost(store, ranges)) ? 0 : meta.appliedIndex;
    const better = [...this.#listed, noSnapshot].filter((one) => {
      const { condition, end } = this.#logAfter(one);
      return !this.#failed.has(one) && condition === 'damaged' && end >= leastEnd;
    });
    if (alone.onLoss !== 'accept') {
      const { end } = better[0] === undefined ? log : this.#logAfter(better[0]);
      const keys = better.length === 0 ? 'these keys' : 'any key that the snapshot has lost too';
      throw new ThemisError(
        'THEMIS_LOG_CORRUPT',
        `The log is damaged, and so are the ${rangesText(ranges)}.${log.missing} Restore a ` +
          "backup, or open with recovery: 'accept-loss', which discards ALL writes after record " +
          `${end}, and ${keys}.`,
      );
    }
    for (const snapshot of better) {
      const prepared = await (snapshot.kind === 'links'
        ? this.#trySalvage(snapshot, `${this.#start.statePath}.older`, alone)
        : this.#rebuildFrom(snapshot));
      if (prepared !== null) return prepared;
    }
    return null;
  }

  /** Null if the base is no usable state, or is not known to be one that the log continues. */
  async #salvageFrom(
    base: string | SourceSnapshot,
    view: string,
    alone: LoneStore,
  ): Promise<PreparedState | null> {
    const { onLoss } = alone;
    const start = this.#start;
    const { stores } = this.#deps;
    const from = typeof base === 'string' ? base : base.path;
    const own = typeof base === 'string' ? null : readLinked(from, start.identity, this.#deps);
    const donors = own === null ? linkedSnapshots(start, this.#deps) : [own];
    const { tables = [], ranges: all = [] } = stores.tables?.salvage(from, view, donors) ?? {};
    if (all.some((range) => holdsKey(range, metaKey))) {
      const logStart = from === start.statePath ? this.#logAfter(noSnapshot).start : null;
      await this.#restoreMeta(view, own?.index ?? logStart, own?.ballot ?? 0);
    }
    const found = await examineState(folderAt(view, start, this.#deps));
    if (found.kind !== 'usable') return null;
    const { meta, store } = found;
    const ranges = all.map((range) => {
      return { ...range, newestVersion: Math.min(range.newestVersion, meta.appliedIndex) };
    });
    try {
      if (!this.#isContinued(base, meta)) return null;
      if (own === null && losesKeys(ranges)) {
        const older = await this.#preferSnapshot(found, ranges, alone);
        if (older !== null) return older;
      }
      // Sound blocks do not explain a wrong record, or versions of a key in the wrong order.
      const why = from === start.statePath && this.#old?.cause === 'damaged' ? this.#old.why : null;
      const isExplained = why === null || tablesNamedIn(why).length > 0;
      if (!isExplained && onLoss !== 'accept') throw noSource(why);
      if (onLoss === 'refuse' && losesKeys(ranges)) throw rangeDamaged(ranges);
      const source = `the readable blocks of ${from} and the log`;
      if (isExplained && (tables.length === 0 || onLoss === 'report')) {
        await store.close();
        const prepared = this.#adopt(view, meta, source);
        return losesKeys(ranges) ? { ...prepared, rebuilt: null, damagedRanges: ranges } : prepared;
      }
      return await this.#rewrite(found, ranges, source, isExplained ? null : why);
    } finally {
      await store.close();
    }
  }

  /**
   * The applied index was in a damaged block. The state has at least the records up to `least`,
   * because the log is never truncated past it, and applying the later ones again does no harm.
   */
  async #restoreMeta(view: string, least: number | null, appliedBallot: number): Promise<void> {
    const { stores, kernel } = this.#deps;
    if (least === null) return;
    const store = await stores.open(view);
    try {
      const found = await readStateMeta(store, kernel);
      if (typeof found !== 'string' && found.appliedIndex >= least) return;
      const { clusterId } = typeof found === 'string' ? this.#start.identity : found;
      const meta = { format: expiringStateFormat, clusterId, appliedIndex: least, appliedBallot };
      await writeStateMeta(store, kernel, meta);
    } finally {
      await store.close();
    }
  }

  /** The store's own state is the newest data there is, whatever recovery then says of the log. */
  #isContinued(base: string | SourceSnapshot, meta: StateMeta): boolean {
    if (base === this.#start.statePath) return true;
    if (typeof base !== 'string' && base.asideBallot === undefined) return this.#mayStartAt(base);
    const end = { index: meta.appliedIndex, asideBallot: meta.appliedBallot };
    return this.#logAfter(end).condition === 'sound';
  }

  /** Builds a whole state of the records that are certain. `doubt` is damage without a range. */
  async #rewrite(
    salvaged: OpenedState,
    ranges: DamagedKeyRange[],
    from: string,
    doubt: string | null,
  ): Promise<PreparedState> {
    const { statePath, alone } = this.#start;
    const path = `${statePath}.building`;
    const meta = await this.#build(path, certainRecords(salvaged, ranges, this.#deps.kernel));
    if (!losesKeys(ranges) && doubt === null) return this.#adopt(path, meta, from);
    if (alone?.onLoss !== 'accept') {
      this.#deps.stores.remove(path);
      throw rangeDamaged(ranges);
    }
    // The next snapshot would delete them, and they may have some of the lost records.
    for (const snapshot of this.#listed) this.#failed.add(snapshot);
    const what = losesKeys(ranges)
      ? `The ${rangesText(ranges)} were damaged, and may be absent.`
      : `The state was kept despite its damage: ${doubt?.replace(/\.?$/, '.')}`;
    const acceptedLoss = `${what} The damaged files are in ${asidePath(statePath)}.`;
    return this.#adopt(path, meta, from, acceptedLoss);
  }

  /** Whether to build from a source after which the log lacks records. Recovery then judges it. */
  #mayStartAt(end: SourceEnd): boolean {
    const { alone, logStart } = this.#start;
    if (!decideRepair(this.#found).mayDiscard) return this.#logAfter(end).condition === 'sound';
    const isAccepted = alone?.onLoss === 'accept' && end.index >= logStart;
    return isAccepted || this.#logAfter(end).condition !== 'missing';
  }

  async #startOver(): Promise<PreparedState> {
    const why = this.#old?.why ?? this.#start.damage ?? 'its folder is missing';
    for (const snapshot of [...this.#listed, noSnapshot]) {
      if (this.#failed.has(snapshot) || !this.#mayStartAt(snapshot)) continue;
      const loss =
        this.#logAfter(snapshot).condition === 'missing' && snapshot === noSnapshot
          ? `ALL keys were discarded: the state was unusable (${why}), and no snapshot was sound.`
          : undefined;
      const rebuilt = await this.#rebuildFrom(snapshot, loss);
      if (rebuilt !== null) return rebuilt;
    }
    const { refusal, missing } = this.#logAfter(this.#listed[0] ?? noSnapshot);
    const left = this.#listed.find((one) => !this.#failed.has(one));
    const cost = left === undefined ? 'ALL keys' : `ALL writes after record ${left.index}`;
    // A replica asks a peer for a snapshot when it gets THEMIS_SNAPSHOT_CORRUPT.
    if (this.#start.alone === undefined || decideRepair(this.#found).mayDiscard) {
      throw refusal ?? noSource(why, ` That discards ${cost}.${missing}`);
    }
    throw new ThemisError(
      'THEMIS_IO',
      `The state must be rebuilt (${why}), and the disk cannot read files that may have its ` +
        'data. Nothing was discarded. Check the disk and open again. If they stay unreadable, ' +
        "restore a backup, or move them out of the folder and open with recovery: 'accept-loss'.",
    );
  }
}

function noSource(why: string, more = ''): ThemisError {
  return new ThemisError(
    'THEMIS_SNAPSHOT_CORRUPT',
    `The state must be rebuilt (${why}), but no sound snapshot reaches up to the start of the ` +
      `log. Restore the folder from a backup, or accept the loss with recovery: 'accept-loss'.${more}`,
  );
}
