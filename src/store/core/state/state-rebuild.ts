/**
 * Rebuilds a state beside a damaged one that still serves reads. It applies a snapshot and the log
 * up to the damaged state's last record, and keeps the replaced values that open snapshots read.
 */
import { ThemisError } from '../../../runtime/base/index.js';
import { alignedBytes, unchangedFiles } from '../../../runtime/io/index.js';
import { Applier, LiveSnapshots, LogReplay } from '../../../storage/state/index.js';
import type { StateDamage } from '../../../storage/tables/index.js';
import {
  type Identity,
  LogReader,
  logDirectory,
  segmentSequences,
} from '../../../storage/wal/index.js';
import { firstIndexIn } from '../log/log-changes.js';
import type { LogLocation } from '../log/log-service.js';
import { commandStream, stagingBytes } from '../log/log-terms.js';
import { removeCorruptionMarker } from './corruption-marker.js';
import { checkStop, findSnapshots, type StoredSnapshot } from './snapshot-tasks.js';
import { copyingPath } from './state-copy.js';
import { prepareState } from './state-prepare.js';
import type { StateDeps } from './state-service.js';

/** Plain data, sent between threads. */
export interface StateRebuild {
  /** The data folder. */
  readonly directory: string;
  readonly identity: Identity;
  /** Folders of the damaged state, and of the new one. */
  readonly from: string;
  readonly to: string;
  readonly log: LogLocation;
  readonly damage: StateDamage;
  /** The last record that the damaged state had applied. */
  readonly appliedIndex: number;
  /** Versions that open snapshots read. */
  readonly versions: Float64Array;
  /** Its first word is set to 1 when the store closes. */
  readonly stop: Int32Array;
}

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
export async function rebuildState(
  rebuild: StateRebuild,
  deps: StateDeps,
): Promise<RebuiltState | null> {
  const { directory, to, stop } = rebuild;
  const { stores, fileSystem } = deps;
  const statePath = copyingPath(directory);
  for (const left of [statePath, to]) stores.remove(left);
  try {
    const built = await buildIn(statePath, rebuild, { ...deps, checkStop: () => checkStop(stop) });
    stores.rename(statePath, to);
    fileSystem.syncDirectory(directory);
    removeCorruptionMarker(fileSystem, directory);
    return built;
  } catch (error) {
    // The unfinished state may be all that fills the disk.
    stores.remove(statePath);
    if (Atomics.load(stop, 0) !== 0) return null;
    throw error;
  }
}

async function buildIn(
  statePath: string,
  rebuild: StateRebuild,
  deps: StateDeps & { readonly checkStop: () => void },
): Promise<RebuiltState> {
  const { directory, identity, appliedIndex, versions, damage } = rebuild;
  const starts = logStarts(rebuild.log, deps);
  const logStart = (starts.at(-1)?.firstIndex ?? appliedIndex + 1) - 1;
  const snapshots = snapshotsFor(rebuild, deps);
  const prepare = {
    directory,
    identity,
    statePath,
    damage,
    logStart,
    snapshots,
    serving: rebuild.from,
  };
  const { meta } = await prepareState(prepare, deps);
  const live = new LiveSnapshots();
  for (const version of versions) live.acquire(version);
  const store = await deps.stores.open(statePath);
  try {
    const { kernel } = deps;
    const applier = new Applier({
      store,
      kernel,
      liveSnapshots: live,
      meta,
      stream: commandStream,
    });
    await applier.load();
    const start = starts.find(({ firstIndex }) => firstIndex <= meta.appliedIndex + 1);
    if (start !== undefined) await replay(applier, start, rebuild, deps);
    await applier.flush({ sync: true });
    if (applier.appliedIndex < appliedIndex) throw tooShort(applier.appliedIndex, appliedIndex);
  } finally {
    await store.close();
  }
  const { appliedIndex: firstVersion } = meta;
  const from = firstVersion === 0 ? 'the log' : `the snapshot of ${firstVersion} and the log`;
  return { from, firstVersion, historyRecords: live.historyRecords };
}

/** Applies the log up to the damaged state's last record. */
async function replay(
  applier: Applier,
  { position }: ReplayStart,
  { log, appliedIndex: upTo }: StateRebuild,
  deps: StateDeps & { readonly checkStop: () => void },
): Promise<void> {
  const staging = alignedBytes(stagingBytes);
  const reader = new LogReader({ ...deps, ...log, staging }, position);
  const records = new LogReplay({
    reader,
    applier,
    stream: commandStream,
    limit: log.limit,
    upTo,
  });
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
