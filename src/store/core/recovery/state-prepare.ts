/**
 * Brings the folder of a state into a usable condition, as the repair table decides: it rebuilds
 * the state, or salvages its sound blocks, or starts over from older data.
 *
 * Invariant: a new state is built beside the old one. Until it is verified, neither the old state
 * nor a snapshot is moved or removed, so the next open finds what this one has found. The choice of
 * a source does not depend on `onLoss`, so a refusal announces the loss that `accept-loss` causes.
 */
import {
  type ErrorHints,
  isThemisError,
  must,
  probe,
  ThemisError,
} from '../../../runtime/base/index.ts';
import {
  asidePath,
  buildState,
  certainRecords,
  examineState,
  expiringStateFormat,
  holdsKey,
  keptShare,
  losesKeys,
  metaKey,
  type RebuildSource,
  rangeDamaged,
  rangesText,
  readStateMeta,
  type StateFolderDeps,
  type StateMeta,
  type UnusableState,
  writeStateMeta,
} from '../../../storage/state/index.ts';
import {
  allSound,
  type DamagedKeyRange,
  damageBehind,
  decideRepair,
  type FileCondition,
  isDeviceError,
  readLinked,
  type StateDamage,
  type StorePart,
  stateDamage,
} from '../../../storage/tables/index.ts';
import { type Identity, openSnapshot, setSnapshotAside } from '../../../storage/wal/index.ts';
import type { StateDeps } from '../apply/state-service.ts';
import type { LogStart } from '../log/log-service.ts';
import { linkedSnapshots, type StoredSnapshot } from '../state-files/snapshot-tasks.ts';
import { removeCorruptionMarker } from './corruption-marker.ts';
import { addToLossNote } from './loss-note.ts';
import {
  asideSnapshotPaths,
  asideSnapshots,
  examineLogAfter,
  type LogFinding,
  lostWrites,
  type SourceEnd,
  type SourceSnapshot,
} from './state-sources.ts';

/** Plain data, sent between threads. */
export interface StatePrepare {
  /** The data folder, and the state's folder in it. */
  readonly directory: string;
  readonly statePath: string;
  readonly identity: Identity;
  /** The damage that an audit or a read found, or null. */
  readonly damage: StateDamage | null;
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
  /**
   * For damaged ranges: fail with THEMIS_RANGE_DAMAGED, report them, or delete their keys. `plan`
   * chooses as `accept` does, but discards nothing: its result is only the `cost`.
   */
  readonly onLoss: 'refuse' | 'report' | 'accept' | 'plan';
}

export interface PreparedState {
  readonly meta: StateMeta;
  readonly rebuilt: { readonly why: string; readonly from: string } | null;
  /** The damage that it was rebuilt for; none if it was only missing, unfinished or old. */
  readonly damage?: StateDamage | undefined;
  /** The folder had no state: it is new, or has lost it. */
  readonly wasMissing?: boolean;
  /** Snapshots that were moved aside because they failed their checks. */
  readonly setAside: readonly string[];
  /** See CheckedState. */
  readonly checked?: { readonly repairs: number; readonly unreadBytes: number };
  /** With `onLoss: 'report'`: the state lacks these, so reads need `guardedStore`. */
  readonly damagedRanges?: readonly DamagedKeyRange[];
  /** With `damagedRanges` or `onLoss: 'plan'`: a sentence on what `accept` would discard. */
  readonly cost?: string;
  /** With `onLoss: 'accept'`: sentences about the loss. */
  readonly acceptedLoss?: string;
}

/** A verified state in the folder `path`, which may take the place of the old one. */
interface NewState {
  readonly path: string;
  readonly meta: StateMeta;
  /** The path of its source, and its description for the report. */
  readonly base: string;
  readonly from: string;
  /** Given for emptied blocks, and for a `doubt`: damage without a range. See also `keptShare`. */
  readonly flaws?: { ranges: DamagedKeyRange[]; doubt: string | null; share: number };
}

const advice = "Restore the folder from a backup, or open with recovery: 'accept-loss'.";
/** A replica gets this far only where `accept-loss` cannot help. */
const replicaAdvice = 'Put its files back.';
const noSnapshot: SourceSnapshot = { kind: 'copy', path: '', index: 0 };
const emptyState: UnusableState = { kind: 'unusable', cause: 'empty', why: 'it has no records' };

/**
 * Opens or rebuilds the state and closes it again. Throws THEMIS_SNAPSHOT_CORRUPT if no source has
 * its data, THEMIS_IO if an unreadable file may have it, and THEMIS_RANGE_DAMAGED.
 */
export async function prepareState(start: StatePrepare, deps: StateDeps): Promise<PreparedState> {
  const prepared = await keepOrReplace(start, deps);
  const { alone, directory } = start;
  if (prepared.cost !== undefined) return prepared;
  if (alone?.onLoss === 'plan') return { ...prepared, cost: costOf(prepared, start, deps) };
  if (alone?.onLoss !== 'accept') return prepared;
  // The recovery of the log comes next, and cuts it without asking again.
  const writes = lostWrites(prepared.meta.appliedIndex, alone.log, start.snapshots, deps);
  if (writes === null) return prepared;
  const why = writes.isEndUnknown ? ': without the superblock, the end of the log is unknown' : '';
  const later = `Writes after record ${writes.end} may be lost${why}.`;
  const loss = writes.end === 0 && !writes.isEndUnknown ? 'ALL keys were discarded.' : later;
  addToLossNote(deps.fileSystem, directory, loss);
  return { ...prepared, acceptedLoss: `${prepared.acceptedLoss ?? ''} ${loss}`.trim() };
}

/** The only text that says how much `accept-loss` discards: no other place knows. */
function costOf(kept: Pick<NewState, 'meta' | 'flaws'>, start: StatePrepare, deps: StateDeps) {
  const { log } = must(start.alone, 'a plain store');
  const writes = lostWrites(kept.meta.appliedIndex, log, start.snapshots, deps);
  const ranges = kept.flaws?.ranges ?? [];
  const parts = losesKeys(ranges) ? [`the ${rangesText(ranges)}`] : [];
  if (writes?.isEndUnknown) parts.push(`any writes after record ${writes.end}, the last one found`);
  else if (writes)
    parts.push(writes.end > 0 ? `ALL writes after record ${writes.end}` : 'ALL keys');
  const what = parts.join(', and ') || 'only records that fail their checksum';
  return `An open with 'accept-loss' discards ${what}.`;
}

async function keepOrReplace(start: StatePrepare, deps: StateDeps): Promise<PreparedState> {
  const found = await examine(start, deps);
  if (found.kind === 'usable') await found.store.close();
  // A failed rebuild may have left an empty state beside the files that it set aside.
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
  const isVerified = alone?.onLoss === 'accept' || alone?.onLoss === 'plan';
  const damage = start.damage ?? (isVerified ? damageIn(statePath, deps) : null);
  if (damage === null) return examineState(folderAt(statePath, start, deps));
  return { kind: 'unusable', ...damage };
}

function damageIn(statePath: string, { stores }: StateDeps): StateDamage | null {
  try {
    const { tables = [] } = stores.tables?.verify(statePath, [], () => undefined) ?? {};
    if (tables.length === 0) return null;
    return stateDamage(`${tables.join(', ')}: damaged beyond their parity`, { files: tables });
  } catch (error) {
    if (isThemisError(error, 'THEMIS_STATE_CORRUPT')) return damageBehind(error);
    throw error;
  }
}

function hasFilesAside({ directory, statePath }: StatePrepare, deps: StateDeps): boolean {
  return deps.stores.exists(asidePath(statePath)) || asideSnapshotPaths(deps, directory).length > 0;
}

function folderAt(path: string, start: StatePrepare, deps: StateDeps): StateFolderDeps {
  const { clusterId, group } = start.identity;
  return { ...deps, path, clusterId, group, logStart: start.logStart };
}

/** One attempt to replace a state. Each source that fails is noted, and the table is asked again. */
class StateReplacement {
  readonly #start: StatePrepare;
  readonly #deps: StateDeps;
  /** Null if there is no state. */
  readonly #old: UnusableState | null;
  readonly #damage: StateDamage | undefined;
  readonly #why: string;
  readonly #found: Record<StorePart, FileCondition>;
  readonly #listed: readonly SourceSnapshot[];
  readonly #aside: readonly SourceSnapshot[] = [];
  readonly #failed = new Set<SourceSnapshot>();
  readonly #logs = new Map<string, LogFinding>();

  constructor(start: StatePrepare, deps: StateDeps, old: UnusableState | null) {
    this.#start = start;
    this.#deps = deps;
    this.#old = old;
    this.#why = old?.why ?? start.damage?.why ?? 'its folder is missing';
    this.#damage = old !== null && 'tables' in old ? old : undefined;
    const state = this.#damage?.cause ?? 'missing';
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
    const { statePath } = this.#start;
    const path = this.#old === null ? statePath : `${statePath}.building`;
    for (const snapshot of [...this.#listed, ...this.#aside, noSnapshot]) {
      const log = this.#logAfter(snapshot).condition;
      if (log === 'unreadable') this.#note('log', log);
      if (decideRepair({ ...allSound, state: this.#found.state, log }).action !== 'rebuild')
        continue;
      const rebuilt = await this.#rebuildFrom(snapshot, path);
      if (rebuilt !== null) return this.#adopt(rebuilt);
    }
    return this.#salvage().finally(() => {
      for (const end of ['building', 'salvage', 'older'])
        this.#deps.stores.remove(`${statePath}.${end}`);
    });
  }

  async #salvage(): Promise<PreparedState> {
    const onLoss = this.#start.alone?.onLoss ?? 'refuse';
    const newest = await this.#newest();
    if (onLoss === 'accept') return this.#install(await this.#best(newest));
    const plan = async () => costOf(await this.#best(newest), this.#start, this.#deps);
    const { meta, flaws } = newest;
    if (onLoss === 'plan') return { meta, rebuilt: null, setAside: [], cost: await plan() };
    this.#refuseLoss(newest);
    if (onLoss === 'refuse') return this.#install(newest);
    if (flaws === undefined || !losesKeys(flaws.ranges)) return this.#adopt(newest);
    const cost = await plan();
    return { ...this.#adopt(newest), rebuilt: null, damagedRanges: flaws.ranges, cost };
  }

  /** Throws if the candidate lacks data, unless a read-only store can serve the rest. */
  #refuseLoss({ base, meta, flaws }: NewState): void {
    const { ranges = [], doubt = null } = flaws ?? {};
    const log = this.#logAfter({ index: meta.appliedIndex });
    if (log.condition === 'missing' && base !== this.#start.statePath)
      throw log.refusal ?? noSource(this.#why, log.missing);
    if (doubt !== null) throw noSource(doubt);
    // The recovery of the log judges the rest.
    if (!losesKeys(ranges)) return;
    const isLogWhole = log.condition === 'sound' && log.end >= meta.appliedIndex;
    const message = `The log is damaged, and so is the state.${log.missing} ${advice}`;
    if (!isLogWhole) throw log.refusal ?? new ThemisError('THEMIS_LOG_CORRUPT', message);
    if (this.#start.alone?.onLoss === 'refuse') throw rangeDamaged(ranges);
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
    return this.#logs.getOrInsertComputed(name, () => examineLogAfter(end, alone.log, this.#deps));
  }

  /** Null if the snapshot fails its checks. */
  async #rebuildFrom(snapshot: SourceSnapshot, path: string): Promise<NewState | null> {
    try {
      const suspects = (this.#damage ?? this.#start.damage)?.tables;
      const meta = await this.#build(path, this.#sourceOf(snapshot), suspects);
      const from = snapshot === noSnapshot ? 'the log' : `${snapshot.path} and the log`;
      return { path, meta, base: snapshot.path, from };
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_SNAPSHOT_CORRUPT') && !isDeviceError(error)) throw error;
      if (snapshot === noSnapshot) throw error;
      probe('damaged snapshot skipped');
      this.#failed.add(snapshot);
      this.#note('snapshot', isDeviceError(error) ? 'unreadable' : 'damaged');
      this.#deps.stores.remove(path);
      return null;
    }
  }

  async #build(
    path: string,
    source: RebuildSource,
    suspects?: readonly number[],
  ): Promise<StateMeta> {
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
    // A snapshot was set aside for damage that nothing else remembers.
    const all =
      snapshot.asideBallot === undefined ? null : linked.tables.map(({ number }) => number);
    const restore = (path: string, suspects: readonly number[]) =>
      stores.tables?.restore(linked, path, { numbers: all ?? suspects, replaced });
    return { index, restore };
  }

  get #hasData(): boolean {
    return this.#old !== null && this.#old.cause !== 'empty';
  }

  /** Puts a verified state in the place of the old one, and moves the failed snapshots aside. */
  #adopt({ path, meta, base, from }: NewState, acceptedLoss?: string): PreparedState {
    const { directory, identity, statePath, serving } = this.#start;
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
      // A replica that has only lagged would otherwise take twice its disk for good.
      const hasLagged = this.#old?.cause === 'unfit' && this.#old.isOutdated;
      if (identity.group !== undefined && hasLagged) stores.remove(aside);
    }
    // While the store is open, the result is not verified before the log is applied to it.
    const failed = serving === undefined ? this.#listed.filter((one) => this.#failed.has(one)) : [];
    const isNew = base === noSnapshot.path && (this.#old === null || this.#old === emptyState);
    return {
      meta,
      rebuilt: isNew ? null : { why: this.#old?.why ?? 'its folder was missing', from },
      damage: this.#damage,
      setAside: failed.map((one) => setSnapshotAside(fileSystem, directory, one.path)),
      ...(acceptedLoss !== undefined && { acceptedLoss }),
    };
  }

  /** The newest data: the state, the state that was set aside, a snapshot, or the log alone. */
  async #newest(): Promise<NewState> {
    const { statePath, alone } = this.#start;
    const { stores } = this.#deps;
    if (alone === undefined || stores.tables === undefined) return this.#startOver();
    const bases = [
      ...(this.#found.state === 'missing' ? [] : [statePath]),
      ...(stores.exists(asidePath(statePath)) ? [asidePath(statePath)] : []),
      ...[...this.#listed, ...this.#aside].filter(({ kind }) => kind === 'links'),
    ];
    for (const base of bases) {
      const salvaged = await this.#trySalvage(base, `${statePath}.salvage`);
      if (salvaged !== null) return salvaged;
    }
    return this.#startOver();
  }

  async #trySalvage(base: string | SourceSnapshot, view: string): Promise<NewState | null> {
    try {
      return await this.#salvageFrom(base, view);
    } catch (error) {
      if (isDeviceError(error))
        this.#note(typeof base === 'string' ? 'state' : 'snapshot', 'unreadable');
      else if (!isThemisError(error, 'THEMIS_STATE_CORRUPT')) throw error;
      return null;
    }
  }

  /**
   * An older source that keeps more than the newest one, or else the newest. Going back in time
   * changes every key, so a source that ends earlier counts only if most keys are lost anyway.
   */
  async #best(newest: NewState): Promise<NewState> {
    const { meta, flaws } = newest;
    if (flaws === undefined || !losesKeys(flaws.ranges)) return newest;
    const isMostLost = flaws.share < 0.5;
    const path = `${this.#start.statePath}.older`;
    for (const one of [...this.#listed, noSnapshot]) {
      const isAsFar = !this.#failed.has(one) && this.#logAfter(one).end >= meta.appliedIndex;
      if (one.path === newest.base || !(isAsFar || isMostLost) || !this.#mayStartAt(one)) continue;
      const isLinked = one.kind === 'links';
      const older = await (isLinked ? this.#trySalvage(one, path) : this.#rebuildFrom(one, path));
      if (older !== null && this.#keptRecords(older) > this.#keptRecords(newest)) return older;
    }
    return newest;
  }

  /** An estimate that takes all records for equally large. */
  #keptRecords({ meta: { appliedIndex: index }, flaws }: NewState): number {
    return (flaws?.share ?? 1) * Math.max(index, this.#logAfter({ index }).end);
  }

  /** Null if the base is no usable state, or is not known to be one that the log continues. */
  async #salvageFrom(base: string | SourceSnapshot, view: string): Promise<NewState | null> {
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
      // Sound blocks do not explain a wrong record, or versions of a key in the wrong order.
      const damage = from === start.statePath ? this.#damage : undefined;
      const doubt = damage?.cause === 'damaged' && damage.tables.length === 0 ? damage.why : null;
      const source = `the readable blocks of ${from} and the log`;
      const salvaged = { path: view, meta, base: from, from: source };
      if (doubt === null && tables.length === 0) return salvaged;
      return { ...salvaged, flaws: { ranges, doubt, share: await keptShare(store, ranges) } };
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

  /** Adopts the candidate; if it has flaws, a whole state of its records that are certain. */
  async #install(candidate: NewState): Promise<PreparedState> {
    if (candidate.flaws === undefined) return this.#adopt(candidate);
    const { statePath, alone } = this.#start;
    const { ranges, doubt } = candidate.flaws;
    const path = `${statePath}.building`;
    const store = await this.#deps.stores.open(candidate.path);
    const records = certainRecords({ store, meta: candidate.meta }, ranges, this.#deps.kernel);
    const meta = await this.#build(path, records).finally(() => store.close());
    if (!losesKeys(ranges) && doubt === null) return this.#adopt({ ...candidate, path, meta });
    if (alone?.onLoss !== 'accept') throw rangeDamaged(ranges);
    // The next snapshot would delete them, and they may have some of the lost records.
    for (const snapshot of this.#listed) this.#failed.add(snapshot);
    const what = losesKeys(ranges)
      ? `The ${rangesText(ranges)} were damaged, and may be absent.`
      : `The state was kept despite its damage: ${doubt?.replace(/\.?$/, '.')}`;
    const acceptedLoss = `${what} The damaged files are in ${asidePath(statePath)}.`;
    return this.#adopt({ ...candidate, path, meta }, acceptedLoss);
  }

  /** Whether to build from a source after which the log lacks records. Recovery then judges it. */
  #mayStartAt(end: SourceEnd): boolean {
    const { alone, logStart } = this.#start;
    if (!decideRepair(this.#found).mayDiscard) return this.#logAfter(end).condition === 'sound';
    // A replica has tried every source that reaches its log.
    return alone !== undefined && end.index >= logStart;
  }

  async #startOver(): Promise<NewState> {
    for (const snapshot of [...this.#listed, noSnapshot]) {
      if (this.#failed.has(snapshot) || !this.#mayStartAt(snapshot)) continue;
      const rebuilt = await this.#rebuildFrom(snapshot, `${this.#start.statePath}.building`);
      if (rebuilt !== null) return rebuilt;
    }
    const { refusal, missing } = this.#logAfter(this.#listed[0] ?? noSnapshot);
    // A replica asks a peer for a snapshot when it gets THEMIS_SNAPSHOT_CORRUPT.
    if (this.#start.alone === undefined || decideRepair(this.#found).mayDiscard) {
      const hints = this.#found.snapshot === 'unreadable' ? { errno: 'EIO' } : {};
      const next = this.#start.identity.group === undefined ? advice : replicaAdvice;
      throw refusal ?? noSource(this.#why, missing, hints, next);
    }
    throw new ThemisError(
      'THEMIS_IO',
      `The state must be rebuilt (${this.#why}), and the disk cannot read files that may have ` +
        'its data. Nothing was discarded. Check the disk and reopen. If they stay unreadable, ' +
        "restore a backup, or move them out of the folder and open with recovery: 'accept-loss'.",
    );
  }
}

function noSource(why: string, missing = '', hints?: ErrorHints, next = advice): ThemisError {
  const what = 'no sound snapshot reaches up to the start of the log';
  const message = `The state must be rebuilt (${why}), but ${what}.${missing} ${next}`;
  return new ThemisError('THEMIS_SNAPSHOT_CORRUPT', message, undefined, hints);
}
