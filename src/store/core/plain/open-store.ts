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

import { type ReplicatedLog, SingleVoter } from '../../../protocols/consensus/index.ts';
import { RateLimit } from '../../../runtime/background/index.ts';
import {
  bufferOf,
  copyRepair,
  harmless,
  isThemisError,
  must,
  ThemisError,
  Undo,
} from '../../../runtime/base/index.ts';
import {
  checkReplicasObjective,
  limits,
  type ValidatedOptions,
} from '../../../runtime/config/index.ts';
import { countRepairs } from '../../../runtime/events/index.ts';
import { alignedBytes, systemFailure, type Timing } from '../../../runtime/io/index.ts';
import { CallMeter, historyName } from '../../../runtime/slo/index.ts';
import { MetricsArena } from '../../../runtime/telemetry/index.ts';
import { tableName } from '../../../storage/device/index.ts';
import {
  BlobReference,
  guardedStore,
  type KeyValueStore,
  LiveSnapshots,
  Runs,
  rangeDamaged,
  StateControl,
  SwitchedStore,
} from '../../../storage/state/index.ts';
import { isShortOfSpace, setSnapshotAside, withWholeReserve } from '../../../storage/wal/index.ts';
import { type RecoveryReport, type StoreUse, skipLostVersions } from '../../contract/index.ts';
import { unpackPage } from '../../watch/index.ts';
import { findInLog, type LogBacklog } from '../apply/backlog-reader.ts';
import { LogSearch } from '../apply/log-search.ts';
import type { StateServe } from '../apply/state-service.ts';
import type {
  Backend,
  OpenState,
  RenewState,
  SharedDeps,
  StartedLogClient,
} from '../backend/backend.ts';
import { createNodeBackend } from '../backend/backend-node.ts';
import type { ComputeTarget } from '../backend/compute-tasks.ts';
import { readOnlyError } from '../backend/read-only-error.ts';
import { StateOpener } from '../backend/state-opener.ts';
import { BlobLayer } from '../blobs/blob-layer.ts';
import { openFolder, prepareFolder } from '../folder/folder.ts';
import { identityName } from '../folder/folder-kind.ts';
import { stateDirectory } from '../folder/state-copy.ts';
import type { LogLocation, LogStart } from '../log/log-service.ts';
import { commandStream, stagingBytes } from '../log/log-terms.ts';
import { WatchHistory } from '../log/watch-history.ts';
import { defineMetrics, type EngineMetrics } from '../metrics/metric-catalog.ts';
import { judgeLog, type LogVerdict } from '../recovery/damage-verdict.ts';
import { readLossNote, removeLossNote } from '../recovery/loss-note.ts';
import { logRepair, stateRepairs } from '../recovery/start-repairs.ts';
import type { LoneStore, PreparedState } from '../recovery/state-prepare.ts';
import { stateListenerOf } from '../shard/store.ts';
import type { ReadChanges } from '../shard/store-changes.ts';
import type { SnapshotSurvey } from '../state-files/snapshot-tasks.ts';
import { Checkpoint } from '../upkeep/checkpoint.ts';
import { DiskWatch } from '../upkeep/disk-watch.ts';
import { FileConditions } from '../upkeep/file-conditions.ts';
import { IdleCleanup } from '../upkeep/idle-cleanup.ts';
import { StateAudit } from '../upkeep/state-audit.ts';
import { StateFlush } from '../upkeep/state-flush.ts';
import { StateRenewal } from '../upkeep/state-renewal.ts';
import { StateRepair } from '../upkeep/state-repair.ts';
import { openPlainCache } from './plain-cache.ts';
import { PlainStore } from './plain-store.ts';

/** Dependencies of every step. */
interface StoreOpening {
  readonly backend: Backend;
  readonly options: ValidatedOptions;
  readonly shared: SharedDeps;
  readonly metrics: EngineMetrics;
  readonly calls: CallMeter;
  readonly undo: Undo;
  readonly beganMs: number;
  /** This open has a reader of the log's history from its start; see watch-history.ts. */
  readonly hasReader: boolean;
  /** Log and state report to it, once `assemble` has built it. */
  store?: PlainStore;
}

/** Results of steps 3 to 5. */
interface Recovered extends StartedLogClient {
  readonly setting: ComputeTarget;
  readonly survey: SnapshotSurvey;
  readonly prepared: PreparedState;
  readonly verdict: LogVerdict;
  /** Losses that an earlier open accepted, which ended before it could report them. */
  readonly earlierLosses: readonly string[];
  /** The read handle of the prepared state. */
  readonly handle: KeyValueStore;
  /** The newest record that log or state had at the open. */
  readonly lastIndex: number;
  /** Whether this open has created the store. */
  readonly isNew: boolean;
}

/** Results of steps 3 to 6. */
interface ServedFolder extends Recovered {
  readonly state: OpenState;
  readonly conditions: FileConditions;
  readonly repair: StateRepair;
  readonly renewal: StateRenewal;
  readonly replicated: ReplicatedLog;
}

/** Opens the store of a folder that holds one log. */
export const openStore = async (
  options: ValidatedOptions,
  use: StoreUse = {},
): Promise<PlainStore> => {
  const { readOnly, location, kernel, coder, computeThreads, deviceThreads } = options;
  const { cacheBytes, compression } = options;
  const given = { kernel, coder, computeThreads, deviceThreads, cacheBytes, compression, ...use };
  if (!readOnly) return openStoreOn(createNodeBackend(given), options, use);
  const { createReadOnlyBackend } = await import('../backend/read-only-backend.ts');
  const backend = createReadOnlyBackend(location, given);
  return openStoreOn(backend, { ...options, createIfMissing: false });
};

/** Loaded on demand: with these backends the code of all threads runs in this one. */
export async function loadVolatileBackends(callTiming: Timing) {
  return (await import('../backend/volatile-backend.ts')).volatileBackends(callTiming);
}

/** Upper bound of a command's bytes beyond its key and value. */
const commandOverheadBytes = 64;

export async function openStoreOn(
  backend: Backend,
  options: ValidatedOptions,
  { writesCopy = false }: StoreUse = {},
): Promise<PlainStore> {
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
    hasReader: !options.readOnly && (options.archive !== undefined || options.shared || writesCopy),
  };
  countRepairs(backend.events, arena);
  try {
    checkReplicasObjective(options.slo, 1);
    const store = await assemble(opening, await serve(opening, await recover(opening)));
    await store.watches.fixRuns();
    // Last, because only an open that returns reports the loss.
    if (!options.readOnly) removeLossNote(backend.fileSystem, options.location);
    return store;
  } catch (error) {
    await undo.runAfterFailure();
    throw systemFailure(`Opening ${options.location}`, error);
  }
}

/** Steps 1 to 5. */
async function recover(opening: StoreOpening): Promise<Recovered> {
  const { backend, options, undo } = opening;
  const directory = options.location;
  prepareFolder(backend, options);
  undo.add(await backend.lock(directory).catch((error) => adviseSharing(error, options)));
  const { clusterId, nodeId, isNew, repaired } = openFolder(backend, options);
  if (repaired > 0) backend.events.repaired(copyRepair('identity', `${directory}/${identityName}`));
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
  const decide = async () => {
    const { first, ...started } = await startBoth(opening, setting, opener, isNew ? null : survey);
    const prepared = await opener.closeGap(started.report, first);
    const verdict = judgeLog(started.report, prepared.meta.appliedIndex, options.recovery);
    const { lastIndex, damages } = started.report;
    const found = { ...first, rebuilt: prepared.rebuilt ?? first.rebuilt };
    stateRepairs(directory, found, lastIndex > 0).forEach(backend.events.repaired);
    for (const one of damages) backend.events.repaired(logRepair(one, 'a snapshot replaces it'));
    return { ...started, prepared, verdict };
  };
  const { log, report, prepared, verdict } = await decide().catch((error) => opener.fail(error));
  if (verdict.restartLog) await log.restart(commandStream);
  const { damagedRanges } = prepared;
  const opened = await opener.handle();
  const handle = damagedRanges ? guardedStore(opened, damagedRanges) : opened;
  const lastIndex = Math.max(report.lastIndex, prepared.meta.appliedIndex);
  const found = { setting, survey, prepared, verdict, earlierLosses, handle, lastIndex, isNew };
  return { log, report, ...found };
}

/**
 * Step 6. The parts of the state form the loop that repairs it: a failed read tells `repair`, which
 * has `client` stop the thread; `renewal` rebuilds the state, switches `store` and tells `repair`.
 */
async function serve(opening: StoreOpening, recovered: Recovered): Promise<ServedFolder> {
  const { backend, shared, undo, metrics } = opening;
  const { log, setting, survey, prepared, verdict, lastIndex } = recovered;
  const { liveSnapshots, stateControl } = shared;
  const conditions = conditionsAtOpen(survey, prepared, verdict);
  const store = new SwitchedStore(recovered.handle, (damage) => repair.afterRepair(damage));
  const repair: StateRepair = new StateRepair({
    clock: backend.clock,
    timers: backend.timers,
    conditions,
    mark: (damage) => backend.compute('mark-corrupt', { ...setting, damage }),
    // A salvaged state has no source, and a rebuilt one would lack its guard.
    rebuild: (why) => (prepared.damagedRanges ? undefined : client.replace(why)),
    whenRebuilt: () => client.whenRestarted(),
    verify: (stop) => backend.compute('verify-tables', { ...setting, statePath: state.path, stop }),
  });
  const renewal: StateRenewal = new StateRenewal({
    backend,
    setting,
    handle: store,
    liveSnapshots,
    control: stateControl,
    repair,
    metrics,
    makeRoom: () => log.makeRoom(),
    findLog: () => findLog(recovered),
    unappliedFrom: unappliedFrom(recovered),
    stalled: () => client.restartStalled(),
  });
  undo.add(() => renewal.close());
  undo.add(() => store.close());
  undo.add(() => repair.close());
  stateControl.reset(0, prepared.meta.appliedIndex);
  const renew: RenewState = (why, isWanted, canStay) =>
    canStay ? renewal.replace(why, isWanted) : renewal.renew(why, isWanted);
  const listener = stateListenerOf(() => opening.store);
  const start = stateServeOf(opening, recovered);
  const client = await backend.startState(start, shared, listener, renew);
  undo.add(() => client.close());
  log.lane = backend.disk.lane('writes of the log');
  log.isStateFull = () => client.isStalled || client.interruption?.code === 'THEMIS_DISK_FULL';
  const state: OpenState = {
    setting,
    client,
    store,
    liveSnapshots,
    get path() {
      return renewal.path;
    },
  };
  const replicated = createReplicatedLog(opening, recovered);
  const current = withoutNewer(backend, setting.directory, survey, lastIndex);
  return { ...recovered, survey: current, state, conditions, repair, renewal, replicated };
}

function createReplicatedLog(opening: StoreOpening, { log, report, lastIndex }: Recovered) {
  return new SingleVoter({
    storage: log,
    timers: opening.backend.timers,
    stream: commandStream,
    ballot: report.ballot,
    lastIndex,
    committed: (index, position) => opening.store?.logCommitted(index, position),
    failed: (error) => opening.store?.fail(error),
  });
}

function stateServeOf({ shared }: StoreOpening, recovered: Recovered): StateServe {
  const { setting, report, prepared, lastIndex } = recovered;
  const { directory } = setting;
  const { segmentBytes, tail, replayFrom } = report;
  const state = { statePath: stateDirectory(directory), meta: prepared.meta };
  const log = { stream: commandStream, lastIndex, directory, segmentBytes, tail, replayFrom };
  return { kind: 'store', ...state, ...log, metrics: shared.metrics.layout('themis_state_') };
}

/** The position in the log of the first record that the state lacked at the open. */
function unappliedFrom({ report: { replayFrom, tail, segmentBytes } }: Recovered): number {
  const { sequence, offset } = replayFrom ?? tail;
  return sequence * segmentBytes + offset;
}

/** Locates the log, including all committed records. */
async function findLog({ log, report, setting }: Recovered): Promise<LogLocation> {
  const { position: limit } = await log.status();
  return { directory: setting.directory, segmentBytes: report.segmentBytes, limit };
}

function aloneOf(opening: StoreOpening, setting: ComputeTarget): LoneStore {
  const { recovery, readOnly } = opening.options;
  const log = logStartOf(opening, setting, { appliedIndex: 0 });
  if (recovery === 'accept-loss') return { log, onLoss: 'accept' };
  return { log, onLoss: readOnly ? 'report' : 'refuse' };
}

function conditionsAtOpen(
  survey: SnapshotSurvey,
  { setAside, damagedRanges, cost }: PreparedState,
  { snapshotWanted }: LogVerdict,
): FileConditions {
  const conditions = new FileConditions();
  if (survey.setAside.length + setAside.length > 0) conditions.sourceIs('snapshot', 'damaged');
  if (snapshotWanted) conditions.sourceIs('log', 'damaged');
  if (damagedRanges === undefined) return conditions;
  conditions.sourceIs('snapshot', 'missing');
  const { message } = rangeDamaged(damagedRanges);
  conditions.stateIs('damaged', `${message} ${cost} Until then, writes are refused.`);
  return conditions;
}

/** Adds the ways into a store that is in use to the error of its lock. */
export function adviseSharing(error: unknown, { shared }: ValidatedOptions): never {
  if (shared || !isThemisError(error, 'LEVEL_LOCKED')) throw error;
  const advice =
    'A script reaches the running store with attach: true. ' +
    'Several servers need shared: true in each, without replicas.';
  throw new ThemisError(error.code, `${error.message} ${advice}`);
}

/**
 * Sets aside snapshots that are newer than log and state: a backup was copied over the folder.
 * Otherwise new snapshots, with lower indexes, would be pruned in their place.
 */
function withoutNewer(
  { fileSystem, events }: Backend,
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
    events.repaired({ kind: 'snapshot', path, what: `it was set aside. ${why}` });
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
  { backend, options, hasReader }: StoreOpening,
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
    mayBeUnwatched: !hasReader,
    hasRuns: true,
    compression: options.compression,
    statePath: stateDirectory(setting.directory),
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
  started.report.repairs?.forEach(backend.events.repaired);
  const windowBytes = Math.min(limits.ringWindowBytes, options.ringBytes / limits.plainRingWindows);
  started.log.limitMemory(windowBytes, backend.discard);
  return started;
}

/** `auto` is `direct`, the fastest durable mode measured: see docs/internals/LOG.md. */
function syncModeOf(options: ValidatedOptions) {
  if (options.durability === 'buffered') return 'buffered';
  return options.syncMode === 'auto' ? 'direct' : options.syncMode;
}

async function assemble(opening: StoreOpening, served: ServedFolder): Promise<PlainStore> {
  const { backend, options, shared, metrics, calls, undo } = opening;
  const { log: wal, replicated: log, report, state, repair, renewal } = served;
  const { cache, close } = openPlainCache(backend, metrics.cachedReads);
  undo.add(async () => close());
  const blobs = new BlobLayer({
    backend,
    options,
    log,
    state,
    cache: cache.large,
    syncLog: () => wal.sync(),
    logSpaceLeft: () => wal.spaceLeft,
    // Only repair calls it, after the open.
    find: async (key) => {
      const value = await store.reader.get(key, log.committedIndex);
      if (!(value instanceof BlobReference)) return null;
      return { blob: value.blob, key: bufferOf(key), manifest: value.manifest };
    },
    metrics: metrics.repair,
  });
  undo.add(() => blobs.close());
  const checkpoint = createCheckpoint(opening, served);
  const audit = createAudit(opening, served, checkpoint);
  const recovery = reportRecovery(opening, served);
  const commandBytesMax = Math.min(limits.commandBytesMax, report.batchBytesMax - 64);
  const store: PlainStore = new PlainStore({
    backend,
    metrics,
    log,
    state,
    checkpoint,
    cache,
    blobs,
    commandBytesMax,
    inlineBytesMax: inlineBytesMaxOf(options, commandBytesMax),
    readChanges: createChangeReader(opening, served),
    readFailed: (error) => repair.readFailed(error),
    backlog: backlogOf(opening, served),
    options,
    wal,
    history: new WatchHistory(wal, options, report.isWatched),
    firstSequence: report.tail.sequence,
    syncMode: report.mode,
    audit,
    renewal,
    recovery,
    arena: shared.metrics,
    calls,
    shutDown: () => undo.run(),
  });
  opening.store = store;
  undo.add(() => store.measured.close());
  if (!served.isNew && !options.readOnly) await beginRun(backend, store);
  // Not earlier: the state may fail meanwhile, and reports that to the store.
  await blobs.openIfUsed();
  watchDisk(opening, served, store, checkpoint);
  await store.listen();
  if (options.readOnly) return withoutClearedKeys(store, state);
  await settleDamage(opening, served, store, checkpoint);
  // The log measures free space only after a write, but health() must report a full disk at once.
  if (isShortOfSpace(backend.fileSystem, options.location, 2)) await wal.makeRoom();
  store.expiries.start();
  store.clears.start();
  await store.clears.finishOrRetry();
  startUpkeep(opening, served, store, checkpoint);
  return store;
}

async function withoutClearedKeys(store: PlainStore, state: OpenState): Promise<PlainStore> {
  const whenApplied = () => state.client.whenApplied(store.committedIndex);
  const onFailure = harmless('the other keys of a damaged store must stay readable');
  await store.clears.finishIn(state.store, whenApplied).catch(onFailure);
  return store;
}

/** The periodic work of a writable store. */
function startUpkeep(
  { backend, options, undo }: StoreOpening,
  { log, state }: ServedFolder,
  store: PlainStore,
  checkpoint: Checkpoint,
): void {
  const polls = backend.timers.every(limits.healthPollMs, () => store.poll());
  undo.add(async () => polls.cancel());
  checkpoint.followCompactions();
  const cleanup = new IdleCleanup({ backend, log, rest: store.rest });
  undo.add(async () => cleanup.close());
  const flush = new StateFlush({
    backend,
    directory: options.location,
    log,
    shards: () => [{ state, checkpoint }],
    isBuffered: options.durability === 'buffered',
  });
  undo.add(async () => flush.close());
}

/** Any open may be that of a copy, so its writes form a new run: see docs/internals/RUNS.md. */
async function beginRun({ clock, random }: Backend, store: PlainStore): Promise<void> {
  const read = Runs.read((key) => store.getRecord(key));
  const runs = await read.catch(harmless('a new run replaces all that were lost'));
  const start = runs === undefined ? 1 : store.committedIndex + 1;
  const next = (runs ?? new Runs()).withRun(start, random.stream('run'), clock.wallMs());
  store.committer.beginRun(next.record);
}

async function settleDamage(
  { options, backend }: StoreOpening,
  { verdict, state, log, report, prepared, earlierLosses }: ServedFolder,
  store: PlainStore,
  checkpoint: Checkpoint,
): Promise<void> {
  const isLossy = prepared.acceptedLoss !== undefined || earlierLosses.length > 0;
  if (isLossy || verdict.snapshotWanted || report.firstIndex > checkpoint.index + 1) {
    // Until the snapshot is written, only the state has the records that the log lacks.
    await state.client.unlessStalled(state.client.sync());
    checkpoint.want();
  }
  const isCut = options.recovery === 'accept-loss' && verdict.notes.length > 0;
  if (!isCut && !verdict.isLossAccepted && !isLossy) return;
  // This also writes a record after the gap, without which the next open would refuse the log.
  await skipLostVersions(store, backend.clock.wallMs());
  if (options.durability === 'buffered') await log.sync();
}

/** A value that fits no command of this log goes to the devices, whatever the options say. */
function inlineBytesMaxOf(options: ValidatedOptions, commandBytesMax: number): number {
  const carried = Math.max(0, commandBytesMax - limits.keyBytesMax - commandOverheadBytes);
  return Math.min(options.inlineBytesMax ?? limits.inlineBytesMax, carried);
}

/** Also sets the metrics of the recovery. */
function reportRecovery(opening: StoreOpening, recovered: Recovered): RecoveryReport {
  const { backend, metrics, beganMs } = opening;
  const { report, prepared, survey, verdict, lastIndex } = recovered;
  const { torn } = report;
  const durationMs = backend.clock.monotonicMs() - beganMs;
  metrics.recoverySeconds.set(durationMs / 1000);
  metrics.recoveryRecords.set(report.records);
  metrics.recoveryCutBytes.set(torn?.bytes ?? 0);
  if (prepared.rebuilt !== null) metrics.stateRebuilds.inc();
  return {
    durationMs,
    logRecords: report.records,
    logBytes: report.bytes,
    replayedRecords: lastIndex - prepared.meta.appliedIndex,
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

function backlogOf(
  { backend, metrics }: StoreOpening,
  { report, setting, state }: ServedFolder,
): LogBacklog | undefined {
  const { backlog, segmentBytes, tail } = report;
  if (backlog === null) return undefined;
  const limit = tail.sequence * segmentBytes + tail.offset;
  const query = { log: { directory: setting.directory, segmentBytes, limit }, backlog };
  const { fileSystem } = backend;
  const { kernel } = backend.kernel;
  const isNeeded = () => state.client.appliedIndex < backlog.lastIndex;
  const search = new LogSearch({
    find: (keys) => backend.compute('find-in-log', { ...setting, ...query, keys }),
    isNeeded,
  });
  let staging: Uint8Array | null = null;
  return {
    data: backlog,
    isNeeded,
    findSync: (key) => {
      staging ??= alignedBytes(stagingBytes);
      const [found] = findInLog({ ...query, keys: [key] }, { fileSystem, kernel, staging });
      return must(found, 'one answer for one key');
    },
    find: (key) => search.find(key),
    failed: metrics.countFailure,
  };
}

function createChangeReader({ backend }: StoreOpening, recovered: Recovered): ReadChanges {
  return async (place, range, upTo) => {
    // `upTo` is committed, so the log's position is past it.
    const query = { ...place, range, upTo, stream: commandStream, log: await findLog(recovered) };
    return unpackPage(await backend.compute('read-changes', { ...recovered.setting, ...query }));
  };
}

function createCheckpoint(opening: StoreOpening, served: ServedFolder): Checkpoint {
  const { backend, options, metrics } = opening;
  const { log, replicated, survey, report, setting, renewal, repair } = served;
  const { client } = served.state;
  return new Checkpoint({
    backend,
    snapshotLogBytes: options.snapshotLogBytes,
    snapshots: survey.snapshots,
    loggedBytes: report.grownBytes,
    logStart: report.firstIndex - 1,
    whenApplied: () => client.whenApplied(replicated.committedIndex),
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
      await client.whenRestarted();
      await backend.compute('prune-snapshots', { ...setting, kept, kind });
    },
    // A state that is ahead of the log after a power cut is refused at the next open.
    syncState: async (flushedIndex) => {
      if (options.durability === 'buffered') await log.sync();
      return flushedIndex ?? client.sync();
    },
    truncateLog: (index) => log.truncate(commandStream, index),
    logBytes: () => log.appendedBytes,
    replacedBytes: () => served.state.store.tables?.replacedBytes ?? 0,
    taken: () => metrics.snapshotsTaken.inc(),
    spaceLeft: () => log.spaceLeft,
    conditions: served.conditions,
    verifyTables: async (stop) => {
      const read = { ...setting, statePath: renewal.path, stop };
      return (await backend.compute('verify-tables', read))?.tables ?? [];
    },
    stateDamaged: (error) => repair.readFailed(error),
  });
}

function createAudit(
  { backend, options, undo }: StoreOpening,
  { state, report, prepared, repair }: ServedFolder,
  checkpoint: Checkpoint,
): StateAudit {
  const { repairs = 0, unreadBytes = 0 } = prepared.checked ?? {};
  const isAudited = backend.repairsTables && !options.readOnly;
  const audit = new StateAudit({
    backend,
    state,
    rate: isAudited ? new RateLimit(() => options.scrubBytesPerSecond) : null,
    checkpoint,
    segmentBytes: report.segmentBytes,
    opened: { repairs, unreadBytes: unreadBytes + report.unreadBytes },
    stateDamaged: (error) => repair.readFailed(error),
    isReadOnly: options.readOnly,
  });
  undo.add(async () => audit.close());
  return audit;
}

function watchDisk(
  { backend, metrics, undo }: StoreOpening,
  { log, replicated }: ServedFolder,
  { space, committer }: PlainStore,
  checkpoint: Checkpoint,
): void {
  const { clock, timers, events } = backend;
  const watch = new DiskWatch({
    log,
    clock,
    timers,
    events,
    checkMs: limits.fullDiskCheckMs,
    committedIndex: () => replicated.committedIndex,
    free: () => space.free(),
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
  log.onFull(() => watch.logFull());
  undo.add(() => watch.close());
}
