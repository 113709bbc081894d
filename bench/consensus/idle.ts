/**
 * The cost of idle groups: three nodes in this process, each with its log and a replica of every
 * group. The groups have no state, so only consensus is measured.
 */
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { clusterBackendsFor } from '../../src/api/database/open-replicas.ts';
import type { GroupListener } from '../../src/cluster/replica/driver/driven-group.ts';
import { NodeDriver } from '../../src/cluster/replica/driver/node-driver.ts';
import { ThemisError } from '../../src/runtime/base/index.ts';
import { limits, type ValidatedOptions, validateOptions } from '../../src/runtime/config/index.ts';
import type { Network } from '../../src/runtime/io/index.ts';
import { MetricsArena } from '../../src/runtime/telemetry/index.ts';
import type { Log } from '../../src/storage/wal/index.ts';
import type { Backend } from '../../src/store/core/backend/backend.ts';
import { openFolder, prepareFolder } from '../../src/store/core/folder/folder.ts';
import { firstGroup, firstMembership } from '../../src/store/core/log/first-group.ts';
import { defineMetrics } from '../../src/store/core/metrics/metric-catalog.ts';

export interface IdleRun {
  readonly kind: 'idle';
  readonly folder: string;
  readonly groups: number;
  readonly durationMs: number;
}

export interface IdleResult {
  /** Until every group had a leader that serves. */
  readonly electedMs: number;
  /** CPU of the process for each second of idleness, in milliseconds. */
  readonly cpuMsPerSecond: number;
  readonly heapBytes: number;
}

const self = [1, 2, 3].map((node) => ({ node, incarnation: 1 }));
const clusterId = new Uint8Array(16).fill(7);
const leaderWaitMs = 60_000;
/** Time for the activity after the elections to settle. */
const settleMsMax = 2_000;

const silent: GroupListener = {
  isBusy: false,
  committed: () => undefined,
  role: () => undefined,
  proposalsLost: () => undefined,
  membership: () => undefined,
  sendSnapshot: () => undefined,
  snapshotPart: () => undefined,
  snapshotProgress: () => undefined,
  compactionWanted: () => undefined,
  stateDiverged: () => undefined,
  failed: (error) => {
    throw error;
  },
};

interface IdleNode {
  readonly node: NodeDriver;
  close(): Promise<void>;
}

export async function measureIdle({ folder, groups, durationMs }: IdleRun): Promise<IdleResult> {
  const backends = clusterBackendsFor(validateOptions(folder, { replicas: 3 }));
  const nodes: IdleNode[] = [];
  try {
    const heapBefore = heapBytes();
    for (const name of self) {
      const options = validateOptions(path.join(folder, `node-${name.node}`), {});
      nodes.push(await startNode(name, backends.member(), backends.network, options, groups));
    }
    const began = performance.now();
    for (const { node } of nodes) host(node, groups);
    await allLed(nodes, groups, began + leaderWaitMs);
    const electedMs = performance.now() - began;
    await pause(Math.min(settleMsMax, durationMs));
    const held = heapBytes() - heapBefore;
    const before = process.cpuUsage();
    await pause(durationMs);
    const { user, system } = process.cpuUsage(before);
    return { electedMs, cpuMsPerSecond: (user + system) / durationMs, heapBytes: held };
  } finally {
    for (const node of nodes) await node.close();
    await backends.own.close();
  }
}

async function startNode(
  name: (typeof self)[number],
  backend: Backend,
  network: Network,
  options: ValidatedOptions,
  groups: number,
): Promise<IdleNode> {
  prepareFolder(backend, options);
  const { nodeId } = openFolder(backend, options, clusterId);
  const metrics = new MetricsArena();
  defineMetrics(metrics);
  const known = Array.from({ length: groups }, (_, group) => {
    return { group, appliedIndex: 0, snapshot: null };
  });
  const { log, report } = await backend.startLog(
    {
      directory: options.location,
      identity: { clusterId, nodeId },
      syncMode: 'direct',
      segmentBytes: options.segmentBytes,
      acceptLoss: false,
      appliedIndex: 0,
      journals: { groups: known, keptBytesMax: limits.groupEntriesBytesMax },
    },
    { ring: new Uint8Array(new SharedArrayBuffer(options.ringBytes)), metrics },
  );
  const transport = network.connect(name.node);
  const { boot, ballotCeiling } = report;
  const { clock, timers, random } = backend;
  const { kernel } = backend.kernel;
  const ports = { log, kernel, clock, timers, random, transport };
  const node = new NodeDriver({ self: name, clusterId, boot, ballotCeiling, ...ports });
  return { node, close: () => closeNode(node, log, backend) };
}

async function closeNode(node: NodeDriver, log: Log, backend: Backend): Promise<void> {
  node.stop();
  await log.close();
  await backend.close();
}

function host(node: NodeDriver, groups: number): void {
  const recovered = firstGroup(firstMembership(self));
  for (let group = 0; group < groups; group++)
    node.addGroup({ group, recovered, listener: silent });
}

async function allLed(nodes: readonly IdleNode[], groups: number, untilMs: number): Promise<void> {
  const isLed = (group: number): boolean =>
    nodes.some(({ node }) => {
      const role = node.replica(group)?.role;
      return role?.kind === 'leader' && role.ready;
    });
  for (let group = 0; group < groups;) {
    if (isLed(group)) group++;
    else if (performance.now() < untilMs) await pause(1);
    else
      throw new ThemisError('THEMIS_TASK_FAILED', `Group ${group} has no leader after a minute.`);
  }
}

function heapBytes(): number {
  globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}
