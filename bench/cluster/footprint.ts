/** The memory of a node under overwrites, and the cost of nodes without clients. Needs /proc. */
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../src/api/client/index.ts';
import {
  processorMs,
  rowsOf,
  type SuiteResult,
  sampleOfTimes,
  timingOf,
} from '../harness/index.ts';
import { type ClusterOptions, majority } from './options.ts';
import { pidsOf } from './processes.ts';
import { runInChild } from './run-in-child.ts';
import { startNodes } from './themis-members.ts';

const dataBytes = 10_000_000;
const inFlight = 256;
/** The nodes are calm after some 20 s. V8 compiles code that runs this seldom for minutes. */
const settleMsMax = 120_000;

/** `rssMiB` is the node's peak. */
export async function measureMemory(options: ClusterOptions, result: SuiteResult): Promise<void> {
  if (!hasProc('memory', result)) return;
  const { folder, valueBytes } = options;
  options.progress('cluster: memory of one node under overwrites');
  const node = await startNodes(path.join(folder, 'memory'), 1, {});
  try {
    const servers = pidsOf(node.processes);
    const keys = Math.ceil(dataBytes / valueBytes);
    const calls = { call: 'put', inFlight, valueBytes, keys } as const;
    const run = { ...timingOf(options), ...calls, at: { nodes: node.addresses }, servers };
    const sample = await runInChild(run, 'memory');
    const samples = new Map([['one node', [{ ...sample, rssMiB: mostMiB(servers, 'VmHWM') }]]]);
    const parameters = { inFlight, bytes: valueBytes };
    result.rows.push(...rowsOf({ workload: 'memory', parameters, samples, durability: 'sync' }));
  } finally {
    await node.close();
  }
}

/** An operation is one second of one node. The work of a calm node repeats every 30 s. */
export async function measureIdle(options: ClusterOptions, result: SuiteResult): Promise<void> {
  if (!hasProc('idle', result)) return;
  options.progress('cluster: three idle nodes');
  const nodes = await startNodes(path.join(options.folder, 'idle'), 3, {});
  try {
    const db = await connect(nodes.addresses, { insecure: true });
    await db.put('key', 'value').finally(() => db.close());
    await sleep(Math.min(settleMsMax, 10 * options.durationMs));
    const servers = pidsOf(nodes.processes);
    const [beganMs, cpuMs] = [performance.now(), processorMs(servers)];
    await sleep(options.durationMs);
    const elapsedMs = performance.now() - beganMs;
    const operations = elapsedMs / 1000;
    const cpuUsPerOperation = ((processorMs(servers) - cpuMs) * 1000) / servers.length / operations;
    const known = { operations, elapsedMs, cpuUsPerOperation, rssMiB: mostMiB(servers, 'VmRSS') };
    const samples = new Map([['three nodes', [sampleOfTimes([elapsedMs * 1000], known)]]]);
    const parameters = { inFlight: 0, bytes: 0 };
    result.rows.push(...rowsOf({ workload: 'idle', parameters, samples, durability: majority }));
  } finally {
    await nodes.close();
  }
}

function hasProc(workload: string, { notes }: SuiteResult): boolean {
  if (process.platform !== 'linux') notes.push(`${workload} is measured on Linux only`);
  return process.platform === 'linux';
}

function mostMiB(pids: readonly number[], field: 'VmHWM' | 'VmRSS'): number {
  const statuses = pids.map((pid) => fs.readFileSync(`/proc/${pid}/status`, 'latin1'));
  const pattern = new RegExp(`^${field}:\\s+(\\d+) kB`, 'm');
  return Math.max(...statuses.map((status) => Number(pattern.exec(status)?.[1]) / 1024));
}
