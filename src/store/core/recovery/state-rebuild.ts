/**
 * Builds a state beside a failed one that still serves reads. It begins with a snapshot if the
 * state is damaged, and otherwise with the state's own tables. It then applies the log up to the
 * failed state's last record, and keeps the replaced values that open snapshots read.
 */
import { ThemisError } from '../../../runtime/base/index.ts';
import { alignedBytes, unchangedFiles } from '../../../runtime/io/index.ts';
import {
  Applier,
  historyRange,
  LiveSnapshots,
  LogReplay,
  readMeta,
} from '../../../storage/state/index.ts';
import type { StateDamage } from '../../../storage/tables/index.ts';
import {
  type Identity,
  LogReader,
  logDirectory,
  segmentSequences,
} from '../../../storage/wal/index.ts';
import type { StateDeps } from '../apply/state-service.ts';
import { copyingPath, copyState, type StateCopy } from '../folder/state-copy.ts';
import { firstIndexIn } from '../log/log-changes.ts';
import type { LogLocation } from '../log/log-service.ts';
import { commandStream, stagingBytes } from '../log/log-terms.ts';
import { checkStop, findSnapshots, type StoredSnapshot } from '../state-files/snapshot-tasks.ts';
import { removeCorruptionMarker } from './corruption-marker.ts';
import { prepareState } from './state-prepare.ts';

/** Plain data, sent between threads. */
export interface StateReplay {
  /** The data folder. */
  readonly directory: string;
  readonly identity: Identity;
  /** Folders of the failed state, and of the new one. */
  readonly from: string;
  readonly to: string;
  readonly log: LogLocation;
  /** The last record that the failed state had applied. */
  readonly appliedIndex: number;
  /** Versions that open snapshots read. */
  readonly versions: Float64Array;
  /** Its first word is set to 1 when the store closes. */
  readonly stop: Int32Array;
}

export interface StateRebuild extends StateReplay {
  readonly damage: StateDamage;
}

export interface StateReopen extends StateReplay, StateCopy {
  /** The tables have every record before this position of the log, which may be damaged there. */
  readonly unappliedFrom: number;
}

type BuildDeps = StateDeps & { readonly checkStop: () => void };

export interface RebuiltState {
  readonly from: string;
  /** Values that were replaced before this version are not in the new state. */
  readonly firstVersion: number;
  /** See LiveSnapshots.historyRecords. */
  readonly historyRecords: number;
}

/** A position to read the log from, and the first command after it. */
interface ReplayStart {
  readonly position: number;
  readonly firstIndex: number;
}

/**
 * Returns null when the store closes meanwhile. Throws THEMIS_SNAPSHOT_CORRUPT and
 * THEMIS_LOG_CORRUPT when snapshots and log do not have all of the state.
 */
export function rebuildState(rebuild: StateRebuild, deps: StateDeps): Promise<RebuiltState | null> {
  return buildBeside(rebuild, deps, async (statePath, building) => {
    const { directory, identity, appliedIndex, damage } = rebuild;
    const starts = logStarts(rebuild.log, deps);
    const logStart = (starts.at(-1)?.firstIndex ?? appliedIndex + 1) - 1;
    const sources = { logStart, snapshots: snapshotsFor(rebuild, deps), serving: rebuild.from };
    const prepare = { directory, identity, statePath, damage, ...sources };
    const { appliedIndex: firstVersion } = (await prepareState(prepare, building)).meta;
    const historyRecords = await catchUp(statePath, starts, rebuild, building);
    const from = firstVersion === 0 ? 'the log' : `the snapshot of ${firstVersion} and the log`;
    return { from, firstVersion, historyRecords };
  }).then((built) => {
    if (built !== null) removeCorruptionMarker(deps.fileSystem, rebuild.directory);
    return built;
  });
}

/**
 * For a LevelDB that could not write its memtables, which only the log has besides. Returns null
 * when its tables change or the store closes meanwhile. Throws THEMIS_LOG_CORRUPT.
 */
export function reopenState(
  reopen: StateReopen,
  deps: StateDeps,
): Promise<Pick<RebuiltState, 'historyRecords'> | null> {
  return buildBeside(reopen, deps, async (statePath, building) => {
    if (!(await copyState(reopen, deps))) return null;
    const starts = logStarts(reopen.log, deps).map(({ position, firstIndex }) => {
      return { position: Math.max(position, reopen.unappliedFrom), firstIndex };
    });
    return { historyRecords: await catchUp(statePath, starts, reopen, building) };
  });
}

/** The new state gets its name, and so replaces the old one at an open, only once it is complete. */
async function buildBeside<T>(
  { directory, to, stop }: StateReplay,
  deps: StateDeps,
  build: (statePath: string, deps: BuildDeps) => Promise<T | null>,
): Promise<T | null> {
  const { stores, fileSystem } = deps;
  const statePath = copyingPath(directory);
  for (const left of [statePath, to]) stores.remove(left);
  try {
    const built = await build(statePath, { ...deps, checkStop: () => checkStop(stop) });
    if (built === null) return null;
    stores.rename(statePath, to);
    fileSystem.syncDirectory(directory);
    return built;
  } catch (error) {
    if (Atomics.load(stop, 0) !== 0) return null;
    throw error;
  } finally {
    // An unfinished state may be all that fills the disk.
    stores.remove(statePath);
  }
}

/** Brings a closed state up to the failed one, durably. Returns its number of history records. */
async function catchUp(
  statePath: string,
  starts: readonly ReplayStart[],
  order: StateReplay,
  deps: BuildDeps,
): Promise<number> {
  const { kernel } = deps;
  const store = await deps.stores.open(statePath);
  try {
    const live = new LiveSnapshots();
    for (const version of order.versions) live.acquire(version);
    // The failed state may have removed some of them, in the memtables that it has lost.
    live.setHistoryRecords((await store.countKeys(historyRange, Number.POSITIVE_INFINITY)).keys);
    const meta = await readMeta(store, kernel);
    const applier = new Applier({
      store,
      kernel,
      liveSnapshots: live,
      meta,
      stream: commandStream,
    });
    await applier.load();
    const start = starts.find(({ firstIndex }) => firstIndex <= meta.appliedIndex + 1);
    if (start !== undefined) await replay(applier, start, order, deps);
    const { appliedIndex } = applier;
    if (appliedIndex < order.appliedIndex) throw tooShort(appliedIndex, order.appliedIndex);
    while (await applier.prune()) deps.checkStop();
    await applier.flush({ sync: true });
    return live.historyRecords;
  } finally {
    await store.close();
  }
}

async function replay(
  applier: Applier,
  { position }: ReplayStart,
  { log, appliedIndex: upTo }: StateReplay,
  deps: BuildDeps,
): Promise<void> {
  const staging = alignedBytes(stagingBytes);
  const reader = new LogReader({ ...deps, ...log, staging }, position);
  const { limit } = log;
  const records = new LogReplay({ reader, applier, stream: commandStream, limit, upTo });
  try {
    while (applier.appliedIndex < upTo && (await records.step())) deps.checkStop();
  } finally {
    records.close();
  }
}

/** The possible starts of a replay, newest first, back to the first unreadable segment. */
function logStarts(log: LogLocation, { fileSystem, kernel }: StateDeps): ReplayStart[] {
  const query = { log, stream: commandStream };
  const deps = { fileSystem, kernel, staging: alignedBytes(stagingBytes) };
  const starts: ReplayStart[] = [];
  const names = deps.fileSystem.list(logDirectory(query.log.directory));
  for (const sequence of segmentSequences(names).reverse()) {
    try {
      const firstIndex = firstIndexIn(sequence, query, deps);
      if (firstIndex !== null) starts.push({ position: sequence * log.segmentBytes, firstIndex });
    } catch {
      // Damaged, or truncated meanwhile; a snapshot may cover it.
      break;
    }
  }
  return starts;
}

/**
 * The snapshots to try, newest first. Those that can rebuild every pinned version are preferred.
 */
function snapshotsFor(rebuild: StateRebuild, deps: StateDeps): StoredSnapshot[] {
  const { appliedIndex, versions } = rebuild;
  const [oldest = appliedIndex] = versions;
  // A snapshot that cannot be read now stays where it is.
  const files = { ...deps, fileSystem: unchangedFiles(deps.fileSystem) };
  const found = findSnapshots(rebuild, files).snapshots.filter(
    ({ index }) => index <= appliedIndex,
  );
  return [
    ...found.filter(({ index }) => index <= oldest),
    ...found.filter(({ index }) => index > oldest),
  ];
}

function tooShort(endsAt: number, appliedIndex: number): ThemisError {
  const message = `The log can be read up to record ${endsAt}, and the state had ${appliedIndex}. `;
  return new ThemisError(
    'THEMIS_LOG_CORRUPT',
    `${message}Open the store again: it says what is lost.`,
  );
}
