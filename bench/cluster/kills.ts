/**
 * How long writes wait when the process of a leader is killed or frozen: from then to the answer to
 * a write that is sent then. Others keep writing meanwhile, and each of them must succeed.
 */
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '../../src/api/client/index.ts';
import { must } from '../../src/runtime/base/index.ts';
import { rowsOf, type Sample, type SuiteResult } from '../harness/index.ts';
import { Meter } from '../kv/index.ts';
import { startEtcdPeer } from './etcd-members.ts';
import { type ClusterOptions, majority } from './options.ts';
import type { KillableMembers } from './processes.ts';
import { startThemis } from './themis-members.ts';

/** Keys with this part have one shard. */
const hot = '{hot}';
const betweenMs = 50;

interface LeaderFault {
  /** How long all members are up before the next fault. */
  readonly wholeMs: number;
  /** Resolves to a function that brings the member back. */
  inject(members: KillableMembers): Promise<() => Promise<unknown>>;
}

const faults = {
  kill: { wholeMs: 500, inject: (members) => members.killLeader() },
  freeze: {
    // The frozen member must learn that it leads no more.
    wholeMs: 2_000,
    async inject(members) {
      const at = members.addresses.indexOf(await members.leader());
      const child = must(members.processes[at], 'a process');
      child.kill('SIGSTOP');
      return async () => child.kill('SIGCONT');
    },
  },
} satisfies Record<string, LeaderFault>;

export function measureLeaderFaults(workload: keyof typeof faults) {
  return async (options: ClusterOptions, result: SuiteResult): Promise<void> => {
    const samples = new Map<string, Sample[]>();
    const fault = faults[workload];
    options.progress(`cluster: ${workload}s ${options.kills} leaders`);
    const themis = await startThemis(path.join(options.folder, 'themis'), 3);
    try {
      await themis.locate(hot);
      const db = await connect(themis.addresses, { insecure: true });
      const measuring = measure(themis, fault, options, (key, value) => db.put(key, value));
      samples.set('themis client', [await measuring.finally(() => db.close())]);
    } finally {
      await themis.close();
    }
    const etcd = await startEtcdPeer(options, result);
    if (etcd !== null) {
      options.progress(`cluster: ${workload}s ${options.kills} leaders of etcd`);
      samples.set('etcd', [await measure(etcd, fault, options, etcd.put).finally(etcd.close)]);
    }
    const parameters = { inFlight: options.inFlight[0] ?? 64, bytes: options.valueBytes };
    result.rows.push(...rowsOf({ workload, parameters, samples, durability: majority }));
  };
}

/**
 * Sends a write every 50 ms until one is answered, because etcd drops those that it takes without
 * a leader, and answers after 7 s. Returns all of them.
 */
async function firstAnswered(put: () => Promise<void>): Promise<Promise<void>[]> {
  const writes: Promise<void>[] = [];
  for (;;) {
    writes.push(put());
    const isAnswered = Promise.race(writes).then(() => true);
    if (await Promise.race([isAnswered, delay(betweenMs, false)])) return writes;
  }
}

async function measure(
  members: KillableMembers,
  { wholeMs, inject }: LeaderFault,
  { kills, inFlight: [inFlight = 64], valueBytes, signal }: ClusterOptions,
  put: (key: string, value: string) => Promise<void>,
): Promise<Sample> {
  const meter = new Meter();
  const value = 'v'.repeat(valueBytes);
  const began = performance.now();
  let isOver = false;
  const write = async (worker: number): Promise<void> => {
    for (let i = 0; !isOver; i++) await put(`${hot}${worker}:${i % 100}`, value);
  };
  const kill = async (): Promise<void> => {
    const sent: Promise<void>[] = [];
    try {
      for (let i = 0; i < kills; i++) {
        await delay(wholeMs, undefined, { signal });
        const restart = await inject(members);
        const ended = performance.now();
        const writes = await firstAnswered(() => put(`${hot}first`, value));
        meter.histogram.record((performance.now() - ended) * 1e6);
        await restart();
        sent.push(...writes);
      }
    } finally {
      isOver = true;
    }
    await Promise.all(sent);
  };
  await Promise.all([kill(), ...Array.from({ length: inFlight }, (_, worker) => write(worker))]);
  const sample = meter.sample({ operations: kills, elapsedMs: performance.now() - began });
  return { ...sample, cpuUsPerOperation: Number.NaN };
}
