/** Opens an embedded cluster: locks its folder, starts its nodes and creates their router. */

import { groupOf, SlotMap, shardTitle } from '../../../protocols/metadata/index.ts';
import { harmless, invalid, isLeaderLost, Undo } from '../../../runtime/base/index.ts';
import {
  checkReplicasObjective,
  limits,
  type ValidatedOptions,
} from '../../../runtime/config/index.ts';
import { countRepairs } from '../../../runtime/events/index.ts';
import {
  backgroundFilesOver,
  makeWithParents,
  pause,
  type Runtime,
  systemFailure,
  type Timers,
} from '../../../runtime/io/index.ts';
import { Runs, runsKey, unlessDamaged } from '../../../storage/state/index.ts';
import { ArchiveBinding, type RecoveryReport } from '../../../store/contract/index.ts';
import {
  type Backend,
  type ClusterBackends,
  checkFolderAt,
  clusterName,
  damageText,
  migrateReplicas,
} from '../../../store/core/index.ts';
import { createPins } from '../../../store/scans/index.ts';
import type { Watches } from '../../../store/watch/index.ts';
import { type NodeMachine, nodeTelemetry, observeNodes, portsOf } from '../../replica/index.ts';
import { randomId } from '../directory/founding.ts';
import { initialManifest } from '../stopped/cluster-folder.ts';
import { type FoundCluster, findCluster } from '../stopped/survey.ts';
import { Cluster } from './cluster.ts';
import { ClusterStore } from './cluster-store.ts';
import { ClusterStart } from './start-cluster.ts';

const settlePollMs = 10;

export async function openClusterOn(
  backends: ClusterBackends,
  options: ValidatedOptions,
): Promise<ClusterStore> {
  const undo = new Undo();
  undo.add(() => backends.own.close());
  if (options.onEvent !== undefined) backends.own.events.subscribe(options.onEvent);
  // Nodes wait on timers that do not hold the event loop.
  const release = backends.own.keepAlive();
  try {
    checkOptions(options);
    return await openAll(backends, options, undo);
  } catch (error) {
    await undo.runAfterFailure();
    throw systemFailure(`Opening ${options.location}`, error);
  } finally {
    release();
  }
}

function checkOptions({ durability, devices, spares }: ValidatedOptions): void {
  const wrong =
    durability === 'sync'
      ? 'devices are given; each replica keeps large values in its own folder.'
      : 'durability is "buffered"; replicas need "sync", or a power cut breaks promises.';
  if (durability === 'sync' && devices === undefined && spares === undefined) return;
  throw invalid(wrong);
}

async function openAll(
  backends: ClusterBackends,
  options: ValidatedOptions,
  undo: Undo,
): Promise<ClusterStore> {
  const { own: backend, network } = backends;
  const beganMs = backend.clock.monotonicMs();
  const { kind } = checkFolderAt('replicas', backend.fileSystem, options.location, options);
  if (kind === 'missing') makeWithParents(backend.fileSystem, options.location);
  undo.add(await backend.lock(options.location));
  const { manifest, isManifestLost } = await findOrCreate(backend, options);
  checkReplicasObjective(options.slo, manifest.nodes);
  const findings: string[] = isManifestLost ? [lostManifestText(options)] : [];
  const cluster = new Cluster(manifest, backend);
  undo.add(() => cluster.close());
  const telemetry = nodeTelemetry(manifest.groups, backend, 'database');
  countRepairs(backend.events, telemetry.arena);
  const deps = { options, backend, network, telemetry, cluster, manifest, findings };
  const start = new ClusterStart({ ...deps, machine: machineOf(backends, options) });
  await start.run();
  if (isManifestLost && !options.readOnly) recordNewManifest(backend, options);
  const pins = createPins(backend, options, telemetry.metrics);
  let store: ClusterStore | null = null;
  const nodes = () => cluster.nodes.filter((node) => node !== null);
  const health = () => store?.health() ?? null;
  const archive = new ArchiveBinding(backend.events);
  const metrics = observeNodes({
    node: 0,
    nodes,
    health,
    archive,
    backend,
    options,
    telemetry,
    pins,
  });
  metrics.monitor.start();
  undo.add(() => metrics.close());
  await metrics.listen(options, () => {
    const group = store?.health().groups.find(({ isReadable }) => !isReadable);
    return group === undefined ? null : `${shardTitle(group.group)} has no leader.`;
  });
  store = new ClusterStore({
    options,
    backend,
    cluster,
    clusterId: manifest.clusterId,
    slots: SlotMap.initial(cluster.numbers.slice(1)),
    pins,
    meters: telemetry.metrics,
    metrics,
    archive,
    recovery: recoveryReport(cluster, backend.clock.monotonicMs() - beganMs),
    findings,
    rejoins: start.rejoins,
    shutDown: () => undo.run(),
  });
  await store.whenServed();
  await whenSettled(cluster, backend.timers);
  if (!options.readOnly) await start.finishRecovery(store);
  await store.watches.fixRuns();
  const ends = start.originalEnds;
  if (manifest.state !== 'creating') await beginRuns(store.watches, ends, backend, options);
  await finishClears(cluster, backend.timers);
  // Lag is measured against earlier reports; without one, the first burst of writes would be lag.
  store.health();
  return store;
}

function lostManifestText({ readOnly }: ValidatedOptions): string {
  return readOnly
    ? 'The file cluster was lost. An open without readOnly writes it again.'
    : 'The file cluster was lost and was written again.';
}

function recordNewManifest(backend: Backend, options: ValidatedOptions): void {
  const path = `${options.location}/${clusterName}`;
  backend.events.repaired({ kind: 'identity', path, what: 'it was lost, and was written again' });
}

/** The existing cluster, migrated, or a new one built from the options and not yet written. */
async function findOrCreate(backend: Backend, options: ValidatedOptions): Promise<FoundCluster> {
  const { location, replicas, shards } = options;
  await migrateReplicas(backend, location);
  const found = findCluster(portsOf(backend), location);
  if (found === null) {
    const shape = {
      clusterId: randomId(backend.random),
      nodes: replicas ?? 1,
      groups: (shards ?? 1) + 1,
    };
    return { manifest: initialManifest(shape, 'creating'), isManifestLost: false };
  }
  const { nodes, groups } = found.manifest;
  if ((replicas ?? nodes) === nodes && (shards ?? groups - 1) === groups - 1) return found;
  throw invalid(`${location} is a cluster of ${nodes} replicas and ${groups - 1} shards.`);
}

/** Waits for the transactions that a crash left open, since `getSync` and `snapshot` cannot. */
async function whenSettled(cluster: Cluster, timers: Timers): Promise<void> {
  const isSettled = (group: number) => cluster.leaderOf(group)?.barriers.settle() !== false;
  for (let leftMs: number = limits.settleAtOpenMs; leftMs > 0; leftMs -= settlePollMs) {
    if (cluster.numbers.every(isSettled)) return;
    await pause(timers, settlePollMs);
  }
}

/** Finishes the clears that a crash has interrupted, so that no read sees them half done. */
async function finishClears(cluster: Cluster, timers: Timers): Promise<void> {
  const finish = async (group: number): Promise<void> => {
    for (let leftMs: number = limits.settleAtOpenMs; leftMs > 0; leftMs -= settlePollMs) {
      const leader = cluster.leaderOf(group);
      const ballot = leader?.log.ballot;
      if (leader?.barriers.settle() === true) {
        // After any other error, the leader retries in the background.
        const isLost = await leader.store.clears.finish().then(() => false, isLeaderLost);
        if (!isLost && leader.log.ballot === ballot) return;
      }
      await pause(timers, settlePollMs);
    }
  };
  await Promise.all(cluster.numbers.slice(1).map(finish));
}

/** All nodes share the threads, the cache and the options of the store. */
function machineOf(
  { own, member, files }: ClusterBackends,
  options: ValidatedOptions,
): NodeMachine {
  const { fileSystem, kernel, clock, random } = own;
  const borrowed = { ...own, close: async () => undefined };
  return {
    fileSystem,
    kernel,
    clock,
    random,
    files: files ?? backgroundFilesOver(fileSystem),
    lock: (directory) => own.lock(directory),
    engine: () => ({ own: borrowed, member, options }),
  };
}

function recoveryReport(cluster: Cluster, durationMs: number): RecoveryReport {
  const reports = cluster.nodes.flatMap((node) => (node === null ? [] : [node.report]));
  const sum = (of: (report: (typeof reports)[number]) => number) =>
    reports.reduce((total, report) => total + of(report), 0);
  return {
    durationMs,
    logRecords: sum(({ records }) => records),
    logBytes: sum(({ bytes }) => bytes),
    replayedRecords: 0,
    tornTail: null,
    damages: reports.flatMap(({ damages }) => damages.map(damageText)),
    rebuilt: null,
    setAside: [],
  };
}

/**
 * Begins the run of this open in all shards (docs/internals/RUNS.md).
 *
 * `ends` has the last log index of each group before any election. A read-only copy logs entries
 * that the real store lacks, so it has a run too, but only in memory.
 */
async function beginRuns(
  watches: Watches,
  ends: readonly number[],
  { clock, random }: Pick<Runtime, 'clock' | 'random'>,
  { readOnly }: { readonly readOnly: boolean },
): Promise<void> {
  const { logs, fixedRuns } = watches;
  if (readOnly) watches.originalEnds = ends;
  const ids = random.stream('run');
  const begin = async (shard: number): Promise<void> => {
    // An election may have cut entries that were not committed.
    const end = Math.min(ends[groupOf(shard)] ?? 0, await logs.newestOf(shard));
    const runs = await unlessDamaged(Runs.read((key) => logs.record(shard, key)));
    // A new run replaces all that were lost.
    const next = (runs ?? new Runs()).withRun(runs ? end + 1 : 1, ids, clock.wallMs());
    if (!readOnly) await logs.writeRecord(shard, runsKey, next.record);
    fixedRuns.set(shard, next);
  };
  const onFailure = harmless('a full disk must not stop the open; the earlier run continues');
  await Promise.all(logs.shardsOf({}).map((shard) => begin(shard).catch(onFailure)));
}
