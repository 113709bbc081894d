/** Opens the folder of a cluster's node: its states, its log, and its part of the large values. */

import type { RecoveredGroup } from '../../protocols/consensus/index.ts';
import {
  clusterLevel,
  featureLevel,
  type NodeMembership,
  type NodeStart,
  replicasWantedIn,
} from '../../protocols/metadata/index.ts';
import { RateLimit } from '../../runtime/background/index.ts';
import {
  copyRepair,
  inParallel,
  isThemisError,
  ThemisError,
  Undo,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { makeSyncedFolder } from '../../runtime/io/index.ts';
import { outcomeOf } from '../../runtime/pool/index.ts';
import { MetricsArena } from '../../runtime/telemetry/index.ts';
import { replacedBytesMax } from '../../storage/blob/index.ts';
import { floorOf, versionFloorKey } from '../../storage/state/index.ts';
import {
  type Identity,
  isShortOfSpace,
  segmentName,
  spendReserve,
  withWholeReserve,
} from '../../storage/wal/index.ts';
import type { FragmentNode } from '../../store/contract/index.ts';
import {
  type Backend,
  type ComputeTarget,
  damageText,
  defineMetrics,
  identityName,
  isEmptyFolder,
  type LogReport,
  openFolder,
  reviveGroup,
  stateDirectory,
  stateRepairs,
} from '../../store/core/index.ts';
import { unpackPage } from '../../store/watch/index.ts';
import { NodeMemory } from './apply/node-memory.ts';
import {
  lacksTable,
  type PreparedReplica,
  prepareOrSalvage,
  prepareReplicaState,
} from './apply/replica-state.ts';
import { ClusterNode, type ClusterNodeOptions, type OpenedNode } from './cluster-node.ts';
import type { LogOnDisk } from './driver/lagging-members.ts';
import { ShardHost, type ShardHostOptions } from './host/shard-host.ts';
import { readLogEnds } from './log-ends.ts';
import {
  blockBytesMaxOf,
  commandBytesMaxOf,
  groupSnapshotLogBytesMax,
  recoveredBytesMaxOf,
} from './log-limits.ts';
import { shardFolder } from './node-folder.ts';
import { portsOf } from './sealed-file.ts';
import { LeaderRuns } from './shard/leader-runs.ts';
import { isSameMember } from './unsafe-recover.ts';
import { ClusterValues, type LargeValues } from './values/cluster-values.ts';
import { LocalFragments, type LocalFragmentsDeps } from './values/local-fragments.ts';

/**
 * Opens the folder of a node, its states and its log. Throws errors for which `isDamage` is true,
 * also when a journal has lost this node's promises.
 */
export async function openClusterNode(options: ClusterNodeOptions): Promise<ClusterNode> {
  const undo = new Undo();
  undo.add(() => options.backend.close());
  try {
    return await openNode(options, undo);
  } catch (error) {
    await undo.runAfterFailure();
    throw error;
  }
}

async function openNode(options: ClusterNodeOptions, undo: Undo): Promise<ClusterNode> {
  const { backend, directory, clusterId } = options;
  const beganMs = backend.clock.monotonicMs();
  const identity = openIdentity(options);
  backend.warmNodeLog?.(directory);
  // On a full disk, one state at a time: the open of a state needs space before it frees any.
  let isShort = isShortOfSpace(backend.fileSystem, directory, limits.statesOpenedAtOnce);
  const { prepared, log, ...started } = await withWholeReserve(
    backend.fileSystem,
    directory,
    async () => {
      const concurrency = isShort ? 1 : limits.statesOpenedAtOnce;
      // Only a full disk causes a second attempt.
      isShort = true;
      const prepared = await prepareShards(options, identity, concurrency);
      return { prepared, ...(await startLog(options, identity, prepared)) };
    },
  );
  undo.add(() => log.close());
  started.report.repairs?.forEach(backend.events.repaired);
  const recovered = recoveredGroups(options, started.report);
  // The report lives as long as the node, so it must not retain the journals' entries.
  const report = { ...started.report, journals: [] };
  const hosts: ShardHost[] = [];
  const hasSnapshot = (group: number): boolean => (hosts[group]?.replica?.liveSnapshots ?? 0) > 0;
  const largeValues = await openValues(options, { identity, hasSnapshot }, log, undo);
  const shared = {
    values: largeValues.values,
    memory: new NodeMemory(backend.memory),
    auditRate: auditRateOf(options),
    copyRate: copyRateOf(backend),
    floorRecord: () => floorRecordIn(hosts),
  };
  log.limitMemory(backend.memory.logRingBytes, backend.discard);
  const lost = new Map<number, ThemisError>();
  const openHost = async (group: number): Promise<ShardHost> => {
    const setting = settingOf(options, identity, group);
    const found = prepared[group] ?? null;
    const whole = await reachJournal(backend, setting, found, recovered.get(group)).catch(
      (error) => {
        if (!isThemisError(error, 'THEMIS_SNAPSHOT_CORRUPT')) throw error;
        lost.set(group, error);
        return found;
      },
    );
    return createHost(options, shared, { setting, prepared: whole }, group, { log, report });
  };
  for (const group of prepared.keys()) hosts.push(await openHost(group));
  refuseIfUseless(prepared, lost);
  for (const group of lost.keys()) recordLostState(options, group, recovered.get(group));
  const lastStart = { clusterId, ...storedStart(options.membership) };
  const ends = readLogEnds(portsOf(backend), directory, lastStart);
  return new ClusterNode(options, {
    log,
    undo,
    report,
    largeValues,
    hosts,
    openHost,
    recovered,
    lostStates: new Set(lost.keys()),
    ends,
    openMs: backend.clock.monotonicMs() - beganMs,
  });
}

function openIdentity({ backend, directory, clusterId }: ClusterNodeOptions): Identity {
  const folder = { location: directory, createIfMissing: true, errorIfExists: false };
  const { nodeId, clusterId: found, repaired } = openFolder(backend, folder, clusterId);
  if (repaired > 0) backend.events.repaired(copyRepair('identity', `${directory}/${identityName}`));
  return { clusterId: found, nodeId };
}

/**
 * A host restores a `lost` state while the other shards serve. The node does not open without its
 * metadata, or without any other shard: it then rejoins empty, or its files must be put back.
 */
function refuseIfUseless(
  prepared: readonly (PreparedReplica | null)[],
  lost: ReadonlyMap<number, ThemisError>,
): void {
  const hasShard = prepared.some((one, group) => group > 0 && one !== null && !lost.has(group));
  const refusal = hasShard ? lost.get(0) : lost.values().next().value;
  if (refusal === undefined) return;
  const rule = `A node does not open without ${lost.has(0) ? 'its metadata shard' : 'a data shard'}.`;
  throw new ThemisError(refusal.code, `${rule} ${refusal.message}`, refusal, refusal.hints);
}

/** A lone replica has no repair to record: it reports its lost keys. */
function recordLostState(node: ClusterNodeOptions, group: number, journal?: RecoveredGroup): void {
  if (journal?.membership.members.length === 1) return;
  const path = stateDirectory(shardFolder(node.directory, group));
  const what = 'no file of this node has its data, so it is taken from the other replicas';
  node.backend.events.repaired({ kind: 'state', path, what });
}

/** See RestoreSourcesDeps. A replica may lag, so the highest floor counts. */
async function floorRecordIn([, ...shards]: readonly ShardHost[]) {
  const whole = shards.flatMap((host) => (host.isRestoring ? [] : (host.replica ?? [])));
  if (whole.length === 0) return null;
  const records = await Promise.all(whole.map(({ store }) => store.get(versionFloorKey)));
  return records.sort((a, b) => floorOf(b) - floorOf(a))[0];
}

/**
 * Replaces a state that ends before its journal begins, and records the repairs of this start.
 * Throws THEMIS_SNAPSHOT_CORRUPT if no file of the node has that state.
 */
async function reachJournal(
  backend: Backend,
  setting: ComputeTarget,
  found: PreparedReplica | null,
  journal: RecoveredGroup | undefined,
): Promise<PreparedReplica | null> {
  if (found === null) refuseMissingState(setting, journal);
  let reached = found;
  let rebuilt = found?.prepared.rebuilt ?? null;
  if (found && journal && found.prepared.meta.appliedIndex < journal.baseIndex) {
    // The first rebuild has only put an empty state in the place of the damaged one.
    rebuilt &&= { ...rebuilt, from: 'its sound blocks or from other replicas' };
    // With peers, the host restores the state while the node already votes.
    const hasPeers = journal.membership.members.length > 1;
    if (!hasPeers || !lacksTable(backend, found, journal.baseIndex)) {
      reached = await prepareOrSalvage(backend, setting, journal.baseIndex);
      rebuilt = reached.prepared.rebuilt ?? rebuilt;
    }
  }
  const state = { wasMissing: true, ...found?.prepared, rebuilt };
  const hasWrites = journal !== undefined && journal.commitIndex > 0;
  stateRepairs(setting.directory, state, hasWrites).forEach(backend.events.repaired);
  return reached;
}

/** The last start in which the node may have voted. A refused open counts a boot, but no start. */
function storedStart({ self, starts }: NodeMembership): NodeStart {
  return starts.find((start) => isSameMember(start, self)) ?? self;
}

/** The scheduler times the reads of a copy, but not its load on the network and the receiver. */
function copyRateOf({ background }: Backend): RateLimit {
  return new RateLimit(() =>
    background.load.level === 'idle' ? Infinity : limits.copyBytesPerSecond,
  );
}

function auditRateOf({ backend, options }: ClusterNodeOptions): RateLimit | null {
  if (!backend.repairsTables || options.readOnly) return null;
  return new RateLimit(() => options.scrubBytesPerSecond);
}

function refuseMissingState({ directory }: ComputeTarget, journal?: RecoveredGroup): void {
  if (journal === undefined || journal.baseIndex === 0) return;
  const message =
    `${directory} is missing or has no state and no sound snapshot, and the log begins after ` +
    `entry ${journal.baseIndex}. Put the missing files back or mount their drive, and start again.`;
  throw new ThemisError('THEMIS_SNAPSHOT_CORRUPT', message);
}

/**
 * Recovers the groups from their journals. Throws THEMIS_LOG_CORRUPT when one is lost: a member has
 * a journal of every group.
 */
function recoveredGroups(
  { directory, membership }: ClusterNodeOptions,
  { journals, damages, tail }: LogReport,
): Map<number, RecoveredGroup> {
  const refusal = (why: string): ThemisError => {
    const where = damages.map((damage) => `${damageText(damage)}.`);
    const { sequence } = tail.sealed[0] ?? tail;
    // An old superblock does not say where the log begins.
    if (where.length === 0 && sequence > 1) {
      where.push(`Files before ${segmentName(sequence)} may be missing.`);
    }
    return new ThemisError('THEMIS_LOG_CORRUPT', [why, ...where].join(' '));
  };
  const found = new Map<number, RecoveredGroup>();
  for (const { group, recovered, lost } of journals) {
    if (lost !== null) throw refusal(lost);
    if (recovered !== null) found.set(group, reviveGroup(recovered));
    else if (membership.phase === 'member' && group < membership.groups) {
      throw refusal(`The log of ${directory} has lost the journal of group ${group}.`);
    }
  }
  return found;
}

async function openValues(
  { backend, options, membership, directory, others, topology }: ClusterNodeOptions,
  { identity, hasSnapshot }: Pick<LocalFragmentsDeps, 'identity' | 'hasSnapshot'>,
  log: { readonly spaceLeft: number },
  undo: Undo,
): Promise<LargeValues> {
  const { node } = membership.self;
  const { clusterId } = identity;
  const kernelName = options.kernel;
  const deps = { backend, node, identity, directory, kernelName, hasSnapshot };
  const fragments = new LocalFragments(deps);
  undo.add(() => fragments.close());
  // The node serves without fragments; calls that need them open the device again.
  await fragments.openIfUsed().catch((why) => backend.events.workFailed('Opening device-0', why));
  const nodes = (): readonly FragmentNode[] => [fragments, ...others()];
  const zones = () => new Map(topology?.().nodes.map((record) => [record.node, record.zone]));
  const replicas = () => replicasWantedIn(topology?.() ?? {});
  const compresses = () => options.compression;
  const lost = () => topology?.().nodes.filter(({ state }) => state === 'LOST').length ?? 0;
  const adaptsValues = () => topology !== undefined && clusterLevel(topology()) >= featureLevel;
  const cluster = { clusterId, node, nodes, zones, replicas, lost, adaptsValues, compresses };
  const bytesMax = (): number => {
    // A node can leave only without fragments, and repair moves no replaced value.
    if (topology?.().nodes.some(({ state }) => state === 'DRAINING')) return 0;
    const devices = fragments.opened?.devices ?? [];
    return replacedBytesMax(options.snapshotLogBytes, log.spaceLeft, devices);
  };
  const own = { backend, options, fragments, replacedBytesMax: bytesMax };
  const values = new ClusterValues({ ...own, ...cluster });
  undo.add(() => values.close());
  return { fragments, values, replacedBytesMax: bytesMax };
}

/** The state of each group; null for a group that has neither state nor snapshot here. */
async function prepareShards(
  options: ClusterNodeOptions,
  identity: Identity,
  concurrency: number,
): Promise<(PreparedReplica | null)[]> {
  const { backend, directory, membership } = options;
  const prepared = new Array<PreparedReplica | null>(membership.groups).fill(null);
  makeSyncedFolder(backend.fileSystem, `${directory}/shards`);
  await inParallel(membership.groups, concurrency, async (group) => {
    const setting = settingOf(options, identity, group);
    if (await hasData(backend, setting)) {
      prepared[group] = await prepareReplicaState(backend, setting, 0);
    }
  });
  return prepared;
}

async function hasData(backend: Backend, setting: ComputeTarget): Promise<boolean> {
  const { fileSystem } = backend;
  if (fileSystem.stat(setting.directory) === null) return false;
  const isFilled = (name: string) => !isEmptyFolder(fileSystem, `${setting.directory}/${name}`);
  if (fileSystem.list(setting.directory).some(isFilled)) return true;
  return (await backend.compute('audit-state', setting)).kind !== 'absent';
}

function settingOf(
  { options, directory }: ClusterNodeOptions,
  identity: Identity,
  group: number,
): ComputeTarget {
  const { kernel, compression } = options;
  return {
    directory: shardFolder(directory, group),
    kernel,
    compression,
    identity: { ...identity, group },
  };
}

function startLog(
  { backend, options, directory, arena, reserveBytes, membership, throttle }: ClusterNodeOptions,
  identity: Identity,
  prepared: readonly (PreparedReplica | null)[],
) {
  const ring = new Uint8Array(new SharedArrayBuffer(options.ringBytes));
  const hasArchive = throttle !== undefined || options.archive !== undefined;
  // Each log gets its own arena: a counter has one writer, and each log may have its own thread.
  const metrics = new MetricsArena();
  defineMetrics(metrics);
  arena.include(metrics);
  const groups = prepared.map((replica, group) => {
    return { group, appliedIndex: replica?.prepared.meta.appliedIndex ?? 0, snapshot: null };
  });
  return backend.startLog(
    {
      directory,
      identity,
      syncMode: options.syncMode === 'auto' ? 'direct' : options.syncMode,
      segmentBytes: options.segmentBytes,
      newSegmentBytes: membership.segmentBytes,
      historyBytes: options.snapshotLogBytes,
      mayBeUnwatched: backend.repairsTables && (options.readOnly || !hasArchive),
      compression: options.compression,
      reserveBytes: reserveBytes ?? limits.nodeReserveBytes,
      acceptLoss: false,
      appliedIndex: 0,
      journals: {
        groups,
        keptBytesMax: recoveredBytesMaxOf(backend.memory, prepared.filter(Boolean).length),
      },
    },
    { ring, metrics },
  );
}

function createHost(
  node: ClusterNodeOptions,
  shared: Pick<ShardHostOptions, 'values' | 'memory' | 'auditRate' | 'copyRate' | 'floorRecord'>,
  { setting, prepared }: { setting: ComputeTarget; prepared: PreparedReplica | null },
  group: number,
  { log, report }: Pick<OpenedNode, 'log' | 'report'>,
): ShardHost {
  const { backend, metrics, options, changed, peerOf, slots } = node;
  const { groups } = node.membership;
  const { segmentBytes } = report;
  const isProcess = node.timedAt === 'replicas';
  const mayRaiseVersions = node.membership.level !== undefined;
  const journal = async () => {
    const { position: limit } = await log.status();
    return { ...setting, stream: group, log: { directory: node.directory, segmentBytes, limit } };
  };
  const logOnDisk: LogOnDisk = {
    read: async (query) => {
      const argument = { ...(await journal()), ...query, bytesMax: blockBytesMaxOf(report) };
      const read = await backend.compute('read-journal-entries', argument);
      // A segment's file fills only a part of its positions.
      const filled = Math.min(1, limits.segmentFileBytes / segmentBytes);
      return { ...read, leftBytes: (argument.log.limit - read.position) * filled };
    },
    // The log reports its failure to its own listener, and a closed one retains nothing.
    retain: (bytes) => void outcomeOf(() => log.retainHistory(group, bytes)),
  };
  return new ShardHost(
    {
      backend,
      group,
      setting,
      readJournalChanges: async (query) => {
        const argument = { ...(await journal()), ...query };
        return unpackPage(await backend.compute('read-journal-changes', argument));
      },
      logOnDisk,
      acceptsLoss: options.recovery === 'accept-loss',
      shortening: {
        isAllowed: options.compression,
        loggedBytes: () => log.appendedBytes,
        reachBytes: Math.min(options.snapshotLogBytes, limits.laggingLogBytesMin) / 2,
      },
      pinnableBytesMax: options.snapshotLogBytes,
      spendReserve: () =>
        void spendReserve(
          backend.fileSystem,
          node.directory,
          limits.reserveStepBytes,
          limits.reserveStepBytes,
        ),
      metrics,
      ...shared,
      changed,
      peerOf,
      slots,
      // An embedded cluster has one release.
      isUpgraded: () => !isProcess || clusterLevel(node.topology?.() ?? null) >= featureLevel,
      isReadOnly: options.readOnly,
      runs: node.topology && new LeaderRuns({ ...backend, mayRaiseVersions }),
      commandBytesMax: commandBytesMaxOf(report),
      blockBytesMax: blockBytesMaxOf(report),
      ringBytes: options.ringBytes,
      snapshotsMax: isProcess ? limits.nodeLiveSnapshotsMax : limits.liveSnapshotsMax,
      snapshotLogBytes: Math.min(options.snapshotLogBytes, groupSnapshotLogBytesMax(groups)),
    },
    prepared,
  );
}
