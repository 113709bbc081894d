/**
 * Opens a folder step by step; a failing step undoes the earlier ones.
 *
 *   1  lock       one process at a time
 *   2  folder     read its identity, or create it
 *   3  prepare    list the snapshots, check the state, open or rebuild it with the read handle
 *   4  log        superblock, recovery, ballot; records that the state lacks become the backlog
 *   5  decide     refuse if the log lost records that the state lacks
 *   6  serve      the state thread applies the backlog while reads begin
 */

import { type ReplicatedLog, SingleVoter } from '../../protocols/consensus/index.js';
import { bufferOf, isThemisError, must, ThemisError, Undo } from '../../runtime/base/index.js';
import {
  checkReplicasObjective,
  limits,
  type ValidatedOptions,
} from '../../runtime/config/index.js';
import { alignedBytes, systemFailure } from '../../runtime/io/index.js';
import { CallMeter, historyName } from '../../runtime/slo/index.js';
import { MetricsArena } from '../../runtime/telemetry/index.js';
import { tableName } from '../../storage/device/index.js';
import {
  BlobReference,
  guardedStore,
  LiveSnapshots,
  PendingIndex,
  ReadCache,
  rangeDamaged,
  StateControl,
  SwitchedStore,
  VersionedReader,
} from '../../storage/state/index.js';
import {
  isShortOfSpace,
  type Log,
  type LogWriterStatus,
  setSnapshotAside,
  withWholeReserve,
} from '../../storage/wal/index.js';
import { type RecoveryReport, skipLostVersions } from '../contract/index.js';
import { createPins } from '../scans/index.js';
import { ValueWriter } from '../values/index.js';
import { unpackPage } from '../watch/index.js';
import { AuditPace } from './audit-loop.js';
import type { Backend, SharedDeps, StartedLogClient } from './backend/backend.js';
import { createNodeBackend, type NodeBackendOptions } from './backend/backend-node.js';
import type { ComputeTarget } from './backend/compute-tasks.js';
import { openFolder, prepareFolder } from './backend/folder.js';
import { LogSearch } from './backend/log-search.js';
import { commandStream, type LogStart, stagingBytes } from './backend/log-service.js';
import { readLossNote, removeLossNote } from './backend/loss-note.js';
import { defineMetrics, type EngineMetrics } from './backend/metric-catalog.js';
import { createReadOnlyBackend, readOnlyError } from './backend/read-only-backend.js';
import type { SnapshotSurvey } from './backend/snapshot-tasks.js';
import type { StateClient } from './backend/state-client.js';
import { StateOpener } from './backend/state-opener.js';
import type { LoneStore, PreparedState } from './backend/state-prepare.js';
import { findInLog, StateReader } from './backend/state-reader.js';
import { StateRenewal } from './backend/state-renewal.js';
import { stateDirectory } from './backend/state-service.js';
import { BlobCatalog } from './blob-catalog.js';
import { BlobLayer } from './blob-layer.js';
import { Checkpoint } from './checkpoint.js';
import type { Committer } from './committer.js';
import { judgeLog, type LogVerdict } from './damage-verdict.js';
import { DiskWatch } from './disk-watch.js';
import { createExpiringCommitter } from './expiring-committer.js';
import { FileConditions } from './file-conditions.js';
import { Observation, type ObservedDeps } from './observation.js';
import { ShardSpace } from './shard-space.js';
import { freeSpace } from './space-relief.js';
import { StateAudit } from './state-audit.js';
import { StateRepair } from './state-repair.js';
import { Store } from './store.js';
import type { ReadChanges } from './store-changes.js';

/** Dependencies of every step. */
interface StoreOpening {
  readonly backend: Backend;
  readonly options: ValidatedOptions;
  readonly shared: SharedDeps;
  readonly metrics: EngineMetrics;
  readonly calls: CallMeter;
  readonly undo: Undo;
  readonly beganMs: number;
}

/** Results of steps 3 to 6. */
interface Recovered extends StartedLogClient {
  readonly state: StateClient;
  readonly setting: ComputeTarget;
  readonly survey: SnapshotSurvey;
  readonly prepared: PreparedState;
  readonly verdict: LogVerdict;
  /** Losses that an earlier open accepted, which ended before it could report them. */
  readonly earlierLosses: readonly string[];
  readonly readHandle: SwitchedStore;
  readonly conditions: FileConditions;
  readonly repair: StateRepair;
  readonly renewal: StateRenewal;
  readonly replicated: ReplicatedLog;
  /** The newest record that log or state had at the open. */
  readonly lastIndex: number;
}

/** Opens the store of a folder that holds one log. */
export const openStore = (
  options: ValidatedOptions,
  use: Pick<NodeBackendOptions, 'keepsExpired'> = {},
): Promise<Store> => {
  const { readOnly, location, kernel, coder, computeThreads, deviceThreads } = options;
  const { cacheBytes = limits.plainCacheBytes, compression } = options;
  const given = { kernel, coder, computeThreads, deviceThreads, cacheBytes, compression, ...use };
  const backend = readOnly ? createReadOnlyBackend(location, given) : createNodeBackend(given);
  return openStoreOn(backend, readOnly ? { ...options, createIfMissing: false } : options);
};

/** Upper bound of a command's bytes beyond its key and value. */
const commandOverheadBytes = 64;

export async function openStoreOn(backend: Backend, options: ValidatedOptions): Promise<Store> {
  const undo = new Undo();
  undo.add(() => backend.close());
  if (options.onEvent !== undefined) backend.events.subscribe(options.onEvent);
  const arena = new MetricsArena();
  const calls = new CallMeter(backend, 'reported');
  const opening: StoreOpening = {
    backend,
    options,
    undo,
    calls,
    metrics: defineMetrics(arena, calls.failed),
    shared: {
      // Not a WebAssembly.Memory: each of those reserves 10 GiB of addresses until it is collected.
      ring: new Uint8Array(new SharedArrayBuffer(options.ringBytes)),
      stateControl: new StateControl(),
      liveSnapshots: new LiveSnapshots(),
      metrics: arena,
    },
    beganMs: backend.clock.monotonicMs(),
  };
  try {
    checkReplicasObjective(options.slo, 1);
    const store = await assemble(opening, await recover(opening));
    await store.watches.fixEra();
    // Last, because only an open that returns reports the loss.
    if (!options.readOnly) removeLossNote(backend.fileSystem, options.location);
    return store;
  } catch (error) {
    await undo.runAfterFailure();
    throw systemFailure(`Opening ${options.location}`, error);
  }
}

/** Steps 1 to 6. */
async function recover(opening: StoreOpening): Promise<Recovered> {
  const { backend, options, shared, undo } = opening;
  const directory = options.location;
  prepareFolder(backend, options);
  undo.add(await backend.lock(directory).catch((error) => adviseSharing(error, options)));
  const { clusterId, nodeId, isNew } = openFolder(backend, options);
  const identity = { clusterId, nodeId };
  const { kernel, compression } = options;
  const setting: ComputeTarget = { directory, kernel, compression, identity };
  const earlierLosses = readLossNote(backend.fileSystem, directory);
  const survey = await backend.compute('survey-snapshots', setting);
  const opener = new StateOpener(
    backend,
    setting,
    survey,
    isNew ? undefined : aloneOf(opening, setting),
  );
  undo.add(() => opener.close());
  const { first, log, report } = await startBoth(opening, setting, opener, isNew ? null : survey);
  const prepared = await opener.closeGap(report, first);
  const { appliedIndex } = prepared.meta;
  const verdict = judgeLog(report, appliedIndex, recoveryOf(options));
  if (verdict.restartLog) await log.restart(commandStream);
  const { damagedRanges } = prepared;
  const handle = await opener.handle();
  const readHandle = new SwitchedStore(
    damagedRanges ? guardedStore(handle, damagedRanges) : handle,
  );
  const conditions = conditionsAtOpen(survey, prepared, verdict);
  const running = (): Pick<Recovered, 'state' | 'renewal'> => ({ state, renewal });
  const repair = createRepair(backend, { setting, prepared, conditions }, running);
  const renewal = createRenewal(opening, {
    setting,
    log,
    report,
    readHandle,
    repair,
  });
  undo.add(() => renewal.close());
  undo.add(() => readHandle.close());
  undo.add(() => repair.close());
  const lastIndex = Math.max(report.lastIndex, appliedIndex);
  shared.stateControl.reset(0, appliedIndex);
  const { segmentBytes, tail, replayFrom } = report;
  const files = { directory, segmentBytes, tail, replayFrom };
  const { meta } = prepared;
  const statePath = stateDirectory(directory);
  const metrics = shared.metrics.layout('themis_state_');
  const state = await backend.startState(
    { kind: 'store', statePath, meta, stream: commandStream, lastIndex, ...files, metrics },
    shared,
    (why, isWanted, canStay) => {
      const { appliedIndex: index } = shared.stateControl;
      return canStay ? renewal.replace(why, index, isWanted) : renewal.renew(why, index, isWanted);
    },
  );
  readHandle.repair = (damage) => repair.afterRepair(damage);
  renewal.onStalled = () => state.restartStalled();
  log.isStateFull = () => state.isStalled || state.interruption?.code === 'THEMIS_DISK_FULL';
  undo.add(() => state.close());
  const replicated = new SingleVoter({
    storage: log,
    stream: commandStream,
    ballot: report.ballot,
    lastIndex,
  });
  const current = withoutNewer(backend, directory, survey, lastIndex);
  const found = { setting, survey: current, prepared, verdict, earlierLosses, lastIndex };
  return { ...found, log, report, state, readHandle, conditions, repair, renewal, replicated };
}

/** `running` is called only after the open, when state and renewal exist. */
function createRepair(
  backend: Backend,
  { setting, prepared, conditions }: Pick<Recovered, 'setting' | 'prepared' | 'conditions'>,
  running: () => Pick<Recovered, 'state' | 'renewal'>,
): StateRepair {
  return new StateRepair({
    clock: backend.clock,
    timers: backend.timers,
    conditions,
    mark: (why) => backend.compute('mark-corrupt', { ...setting, why }),
    // A salvaged state has no source, and a rebuilt one would lack its guard.
    rebuild: (why) => (prepared.damagedRanges ? undefined : running().state.replace(why)),
    whenRebuilt: () => running().state.whenRestarted(),
    verify: (stop) => {
      const statePath = running().renewal.path;
      return backend.compute('verify-tables', { ...setting, statePath, stop });
    },
  });
}

function aloneOf(opening: StoreOpening, setting: ComputeTarget): LoneStore {
  const { recovery, readOnly } = opening.options;
  const log = logStartOf(opening, setting, { appliedIndex: 0 });
  if (recovery === 'accept-loss') return { log, onLoss: 'accept' };
  return { log, onLoss: readOnly ? 'report' : 'refuse' };
}

function conditionsAtOpen(
  survey: SnapshotSurvey,
  { setAside, damagedRanges }: PreparedState,
  { snapshotWanted }: LogVerdict,
): FileConditions {
  const conditions = new FileConditions();
  if (survey.setAside.length + setAside.length > 0) conditions.sourceIs('snapshot', 'damaged');
  if (snapshotWanted) conditions.sourceIs('log', 'damaged');
  if (damagedRanges === undefined) return conditions;
  conditions.sourceIs('snapshot', 'missing');
  conditions.stateIs('damaged', `${rangeDamaged(damagedRanges).message} Writes are refused.`);
  return conditions;
}

function adviseSharing(error: unknown, { readOnly, shared }: ValidatedOptions): never {
  if (readOnly || shared || !isThemisError(error, 'LEVEL_LOCKED')) throw error;
  const advice = 'To use it from several processes, open it with shared: true in each.';
  throw new ThemisError(error.code, `${error.message} ${advice}`);
}

function createRenewal(
  { backend, shared, metrics }: StoreOpening,
  found: Pick<Recovered, 'setting' | 'log' | 'report' | 'readHandle' | 'repair'>,
): StateRenewal {
  const { setting, log, report, readHandle: handle, repair } = found;
  const { directory } = setting;
  const { segmentBytes } = report;
  return new StateRenewal({
    backend,
    setting,
    handle,
    liveSnapshots: shared.liveSnapshots,
    makeRoom: () => log.makeRoom(),
    findLog: async () => {
      const { position: limit } = await log.status<LogWriterStatus>();
      return { directory, segmentBytes, limit };
    },
    rebuilt: () => {
      repair.stateSound();
      metrics.stateRebuilds.inc();
    },
    rebuildFailed: (why, error) => repair.rebuildFailed(why, error),
  });
}

/**
 * Sets aside snapshots that are newer than log and state: a backup was copied over the folder.
 * Otherwise new snapshots, with lower indexes, would be pruned in their place.
 */
function withoutNewer(
  { fileSystem }: Backend,
  directory: string,
  survey: SnapshotSurvey,
  lastIndex: number,
): SnapshotSurvey {
  const why = `It is newer than record ${lastIndex}, the last one of log and state.`;
  // A rebuild may have set some aside.
  const present = survey.snapshots.filter(({ path }) => fileSystem.stat(path) !== null);
  const snapshots = present.filter(({ index }) => index <= lastIndex);
  const newer = present.filter(({ index }) => index > lastIndex);
  const setAside = newer.map(({ path }) => {
    return { path: setSnapshotAside(fileSystem, directory, path), why };
  });
  return { snapshots, setAside: [...survey.setAside, ...setAside] };
}

/**
 * Prepares the state, then starts the log; concurrently in a new folder, where both are empty. Both
 * write, and a quota may refuse that although the system reports free space.
 */
async function startBoth(
  opening: StoreOpening,
  setting: ComputeTarget,
  opener: StateOpener,
  /** Null for a new store. */
  survey: Recovered['survey'] | null,
) {
  if (survey !== null) {
    const start = async () => {
      const first = await opener.prepare(0);
      const { appliedIndex, appliedBallot } = first.meta;
      const indexes = { appliedIndex, appliedBallot, snapshotIndex: opener.reach(first) };
      const checkpointIndex = survey.snapshots[0]?.index ?? 0;
      return { first, ...(await startLog(opening, setting, { ...indexes, checkpointIndex })) };
    };
    return withWholeReserve(opening.backend.fileSystem, setting.directory, start);
  }
  const starting = [opener.prepare(0), startLog(opening, setting, { appliedIndex: 0 })] as const;
  // Wait for both, so that the undo steps find nothing still running.
  await Promise.allSettled(starting);
  const [first, started] = await Promise.all(starting);
  return { first, ...started };
}

type LogIndexes = Pick<
  LogStart,
  'appliedIndex' | 'appliedBallot' | 'snapshotIndex' | 'checkpointIndex'
>;

function logStartOf(
  { backend, options }: StoreOpening,
  setting: ComputeTarget,
  indexes: LogIndexes,
): LogStart {
  const has = (name: string) => backend.fileSystem.stat(`${setting.directory}/${name}`) !== null;
  return {
    hasRun: indexes.appliedIndex > 0 || [historyName, tableName].some(has),
    directory: setting.directory,
    identity: setting.identity,
    syncMode: syncModeOf(options),
    inlineCommit: options.inlineCommit,
    segmentBytes: options.segmentBytes,
    historyBytes: options.snapshotLogBytes,
    acceptLoss: options.recovery === 'accept-loss',
    ...indexes,
  };
}

async function startLog(
  opening: StoreOpening,
  setting: ComputeTarget,
  indexes: LogIndexes,
): Promise<StartedLogClient> {
  const { backend, options, shared, undo } = opening;
  const ballotStep = 1 + backend.random.stream('ballot').below(limits.ballotStepMax);
  const start = { ...logStartOf(opening, setting, indexes), ballotStep };
  const started = await backend.startLog(start, shared);
  undo.add(() => started.log.close());
  const windowBytes = Math.min(limits.ringWindowBytes, options.ringBytes / limits.plainRingWindows);
  started.log.limitMemory(windowBytes, backend.discard);
  return started;
}

/** `auto` is `direct`, the fastest durable mode measured: see docs/internals/ARCHITECTURE.md. */
function syncModeOf(options: ValidatedOptions) {
  if (options.durability === 'buffered') return 'buffered';
  return options.syncMode === 'auto' ? 'direct' : options.syncMode;
}

async function assemble(opening: StoreOpening, recovered: Recovered): Promise<Store> {
  const { backend, shared, undo, metrics, options } = opening;
  const { log, report, state, replicated, readHandle } = recovered;
  const { liveSnapshots } = shared;
  const { kernel } = backend.kernel;
  const pending = new PendingIndex(shared.ring);
  const commandBytesMax = Math.min(limits.commandBytesMax, report.batchBytesMax - 64);
  const { committer, expiries } = createExpiringCommitter({
    backend,
    log: replicated,
    state,
    store: readHandle,
    pending,
    commandBytesMax,
    rejected: metrics.countFailure,
  });
  const reader = createReader(opening, recovered, pending);
  const blobs = createBlobLayer(opening, recovered, reader);
  const checkpoint = createCheckpoint(opening, recovered);
  const audit = createAudit(opening, recovered, checkpoint);
  watchDisk(opening, recovered, checkpoint, committer);
  const pins = createPins({ ...backend, ...backend.callTiming }, options, metrics);
  const parts = { pending, liveSnapshots, pins, checkpoint, blobs };
  const observation = createObservation(opening, recovered, parts, committer);
  undo.add(() => observation.close());
  await observation.listen();
  await blobs.openIfUsed();
  const inlineBytesMax = inlineBytesMaxOf(options, commandBytesMax);
  const writer = new ValueWriter({
    committer,
    blobs,
    timers: backend.timers,
    inlineBytesMax,
    rejected: metrics.countFailure,
  });
  const store = new Store({
    ...parts,
    log: replicated,
    reader,
    state,
    backend,
    storeId: Buffer.from(recovered.setting.identity.clusterId).toString('hex'),
    isShared: options.shared,
    confirm: async () => undefined,
    readChanges: createChangeReader(opening, recovered),
    committer,
    writer,
    audit,
    expiries,
    space: new ShardSpace({ ...parts, store: readHandle, kernel, state, log: replicated }),
    observation,
    measured: observation.metrics,
    metrics,
    dropHistory: () => cutLog(recovered, checkpoint),
    endLog: () => log.close(),
    shutDown: () => undo.run(),
  });
  observation.health = () => store.health();
  if (options.readOnly) return store;
  await settleDamage(opening, recovered, store, checkpoint);
  // The log measures free space only after a write, but health() must report a full disk at once.
  if (isShortOfSpace(backend.fileSystem, options.location, 2)) await log.makeRoom();
  expiries.start();
  return store;
}

async function settleDamage(
  { options, backend }: StoreOpening,
  { verdict, state, log, report, prepared, earlierLosses }: Recovered,
  store: Store,
  checkpoint: Checkpoint,
): Promise<void> {
  const isLossy = prepared.acceptedLoss !== undefined || earlierLosses.length > 0;
  if (isLossy || verdict.snapshotWanted || report.firstIndex > checkpoint.index + 1) {
    // Until the snapshot is written, only the state has the records that the log lacks.
    await state.unlessStalled(state.sync());
    checkpoint.want();
  }
  const isCut = options.recovery === 'accept-loss' && verdict.notes.length > 0;
  if (!isCut && !verdict.isLossAccepted && !isLossy) return;
  // This also writes a record after the gap, without which the next open would refuse the log.
  await skipLostVersions(store, backend.clock.wallMs());
  if (options.durability === 'buffered') await log.sync();
}

function createObservation(
  opening: StoreOpening,
  recovered: Recovered,
  parts: Pick<ObservedDeps, 'pending' | 'liveSnapshots' | 'pins' | 'checkpoint' | 'blobs'>,
  committer: Committer,
): Observation {
  const { log, report, state, renewal, replicated } = recovered;
  return new Observation({
    ...opening,
    ...parts,
    arena: opening.shared.metrics,
    log,
    replicated,
    state,
    recovery: recoveryReport(opening, recovered),
    rebuilds: renewal,
    syncMode: report.mode,
    openWriters: () => committer.openWriters,
    failure: () => committer.failure,
  });
}

/** A value that fits no command of this log goes to the devices, whatever the options say. */
function inlineBytesMaxOf(options: ValidatedOptions, commandBytesMax: number): number {
  const carried = Math.max(0, commandBytesMax - limits.keyBytesMax - commandOverheadBytes);
  return Math.min(options.inlineBytesMax ?? limits.inlineBytesMax, carried);
}

function createBlobLayer(
  opening: StoreOpening,
  recovered: Recovered,
  reader: StateReader,
): BlobLayer {
  const { backend, options, metrics, undo } = opening;
  const { log, state, replicated, readHandle, lastIndex, setting } = recovered;
  const blobs = new BlobLayer({
    backend,
    options,
    identity: setting.identity,
    catalog: new BlobCatalog(readHandle, backend.kernel.kernel),
    recovered: () => state.whenApplied(lastIndex),
    applied: () => state.tryToApply(replicated.committedIndex),
    unlessStalled: (work) => state.unlessStalled(work),
    syncLog: () => log.sync(),
    find: async (key) => {
      const value = await reader.get(key, replicated.committedIndex);
      if (!(value instanceof BlobReference)) return null;
      return { blob: value.blob, key: bufferOf(key), manifest: value.manifest };
    },
    metrics: metrics.repair,
  });
  undo.add(() => blobs.close());
  return blobs;
}

function recoveryReport(opening: StoreOpening, recovered: Recovered): RecoveryReport {
  const { report, prepared, survey, verdict, replicated } = recovered;
  const { torn } = report;
  return {
    durationMs: opening.backend.clock.monotonicMs() - opening.beganMs,
    logRecords: report.records,
    logBytes: report.bytes,
    replayedRecords: replicated.committedIndex - prepared.meta.appliedIndex,
    tornTail: torn === null ? null : { ...torn, aside: torn.aside.join(', ') },
    damages: [
      ...recovered.earlierLosses.map((loss) => `An interrupted open has accepted a loss: ${loss}`),
      ...verdict.notes,
      ...(prepared.acceptedLoss ? [prepared.acceptedLoss] : []),
    ],
    rebuilt: prepared.rebuilt,
    setAside: [...survey.setAside.map(({ path }) => path), ...prepared.setAside],
  };
}

/** A store without replicas has no majority to lose. */
function recoveryOf({ recovery }: ValidatedOptions): 'refuse' | 'accept-loss' {
  return recovery === 'accept-loss' ? recovery : 'refuse';
}

/** Reads pending writes, the backlog and the state; marks the state corrupt on a damaged record. */
function createReader(opening: StoreOpening, recovered: Recovered, pending: PendingIndex) {
  const { backend, shared, metrics } = opening;
  const { readHandle: store, repair } = recovered;
  const versioned = new VersionedReader({
    store,
    kernel: backend.kernel.kernel,
    pending,
    memory: shared.ring,
    liveSnapshots: shared.liveSnapshots,
    cache: new ReadCache(backend.cacheBytes, metrics.cachedReads),
    failed: (error) => {
      metrics.countFailure(error);
      repair.readFailed(error);
    },
    wallMs: () => backend.expiryClock.wallMs(),
    endOfTurn: (task) => backend.endOfTurn(task),
    defer: backend.isVolatile === true ? (task) => backend.timers.defer(task) : undefined,
    clock: backend.clock,
  });
  return createStateReader(opening, recovered, versioned, pending);
}

function createStateReader(
  { backend, metrics }: StoreOpening,
  { report, setting, state }: Recovered,
  reader: VersionedReader,
  pending: PendingIndex,
): StateReader {
  const { backlog, segmentBytes, tail } = report;
  const limit = tail.sequence * segmentBytes + tail.offset;
  const log = { directory: setting.directory, segmentBytes, limit };
  const { fileSystem } = backend;
  const { kernel } = backend.kernel;
  const query = (keys: readonly Uint8Array[]) => {
    return { log, backlog: must(backlog, 'there is a backlog to read'), keys };
  };
  const search = new LogSearch({
    find: (keys) => backend.compute('find-in-log', { ...setting, ...query(keys) }),
    isNeeded: () => state.appliedIndex < (backlog?.lastIndex ?? 0),
  });
  let staging: Uint8Array | null = null;
  return new StateReader({
    reader,
    pending,
    backlog,
    findSync: (key) => {
      staging ??= alignedBytes(stagingBytes);
      const [found] = findInLog(query([key]), { fileSystem, kernel, staging });
      return must(found, 'one answer for one key');
    },
    find: (key) => search.find(key),
    failed: metrics.countFailure,
  });
}

function createChangeReader(
  { backend }: StoreOpening,
  { log, report, setting }: Recovered,
): ReadChanges {
  const { directory } = setting;
  const { segmentBytes } = report;
  return async (place, range, upTo) => {
    // `upTo` is committed, so the log's position is past it.
    const { position: limit } = await log.status<LogWriterStatus>();
    const query = { ...place, range, upTo, stream: commandStream };
    const page = await backend.compute('read-changes', {
      ...setting,
      ...query,
      log: { directory, segmentBytes, limit },
    });
    return unpackPage(page);
  };
}

function createCheckpoint(opening: StoreOpening, recovered: Recovered): Checkpoint {
  const { backend, options, metrics } = opening;
  const { state, log, replicated, survey, report, setting, renewal, repair } = recovered;
  const checkpoint: Checkpoint = new Checkpoint({
    snapshotLogBytes: options.snapshotLogBytes,
    snapshots: survey.snapshots,
    loggedBytes: report.grownBytes,
    logStart: report.firstIndex - 1,
    whenApplied: () => state.whenApplied(replicated.committedIndex),
    write: async (order) => {
      if (options.readOnly) throw readOnlyError();
      const wallMs = backend.clock.wallMs();
      const snapshot = { ...setting, ...order, statePath: renewal.path, wallMs };
      return backend.compute('write-snapshot', snapshot).catch((error: unknown) => {
        // Other errors may be those of the snapshot's own files.
        const isOfState = isThemisError(error, 'THEMIS_STATE_CORRUPT');
        if (isOfState && snapshot.statePath === renewal.path) repair.readFailed(error);
        throw error;
      });
    },
    prune: async (kept, kind) => {
      // A running rebuild may be reading the previous snapshot.
      await state.whenRestarted();
      await backend.compute('prune-snapshots', { ...setting, kept, kind });
    },
    // A state that is ahead of the log after a power cut is refused at the next open.
    syncState: async () => {
      if (options.durability === 'buffered') await log.sync();
      return state.sync();
    },
    truncateLog: async (index) => {
      const isKept = checkpoint.newest?.kind === 'links' && (await isWholeLogKept(log, options));
      if (!isKept) await log.truncate(commandStream, index);
    },
    logBytes: () => log.appendedBytes,
    taken: () => metrics.snapshotsTaken.inc(),
    spaceLeft: () => log.spaceLeft,
    conditions: recovered.conditions,
    verifyTables: async (stop) => {
      const read = { ...setting, statePath: renewal.path, stop };
      return (await backend.compute('verify-tables', read))?.tables ?? [];
    },
    stateDamaged: (error) => repair.readFailed(error),
  });
  return checkpoint;
}

/**
 * Whether to keep a log that still begins with the first record. Such a log can rebuild the state
 * without any snapshot, and is kept as long as the history for watches would keep its files anyway.
 */
async function isWholeLogKept(log: Log, { snapshotLogBytes }: ValidatedOptions): Promise<boolean> {
  const { sequence, segments, bytesInUse } = await log.status<LogWriterStatus>();
  return segments === sequence && bytesInUse < Math.min(snapshotLogBytes, log.spaceLeft);
}

/** After a requested snapshot: truncates the log up to it, and drops the history for watches. */
async function cutLog({ log }: Recovered, { newest }: Checkpoint): Promise<void> {
  if (newest?.kind === 'links') await log.truncate(commandStream, newest.index);
  await log.dropHistory();
}

function createAudit(
  { backend, options, undo }: StoreOpening,
  { setting, renewal, report, prepared, readHandle, repair }: Recovered,
  checkpoint: Checkpoint,
): StateAudit {
  const { segmentBytes } = report;
  const { repairs = 0, unreadBytes = 0 } = prepared.checked ?? {};
  const isAudited = backend.repairsTables && !options.readOnly;
  const audit = new StateAudit({
    timers: backend.timers,
    pace: isAudited ? new AuditPace(backend.clock, options.scrubBytesPerSecond) : null,
    checkpoint,
    step: (position) =>
      backend.compute('audit-step', {
        ...setting,
        statePath: renewal.path,
        segmentBytes,
        position,
      }),
    opened: { repairs, unreadBytes: unreadBytes + report.unreadBytes },
    events: backend.events,
    tables: () => readHandle.tables,
    stateDamaged: (error) => repair.readFailed(error),
    isReadOnly: options.readOnly,
  });
  undo.add(async () => audit.close());
  return audit;
}

function watchDisk(
  { backend, metrics, undo }: StoreOpening,
  { log, replicated, state, readHandle, renewal, setting }: Recovered,
  checkpoint: Checkpoint,
  committer: Committer,
): void {
  const { clock, timers, events } = backend;
  const watch = new DiskWatch({
    log,
    clock,
    timers,
    events,
    checkMs: limits.fullDiskCheckMs,
    committedIndex: () => replicated.committedIndex,
    free: () =>
      freeSpace({
        applied: () => state.whenApplied(replicated.committedIndex),
        state: readHandle,
        stepAfter: (after) => {
          const paths = { statePath: renewal.path, statePaths: [renewal.path] };
          return backend.compute('plan-compaction', { ...setting, ...paths, after });
        },
        syncState: () => state.sync(),
        checkpoint,
      }),
    failed: metrics.countFailure,
    shed: () => {
      // Keep one record: from an empty log, the next open could not tell that records are missing.
      const index = replicated.committedIndex - 1;
      checkpoint.shed(index, async () => {
        await log.truncate(commandStream, index);
        await log.dropHistory();
        return true;
      });
    },
    blocked: () => {
      if (log.inFlight > 0) committer.logBlocked();
    },
  });
  undo.add(() => watch.close());
}
