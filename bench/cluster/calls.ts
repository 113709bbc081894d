/** Puts and gets on three nodes: through `connect()`, and as unary calls beside those of etcd. */
import path from 'node:path';
import {
  type Contestant,
  hasLoadGenerator,
  loadedKey,
  rowsOf,
  runInTurns,
  type Sample,
  type SuiteResult,
  timingOf,
  type UnaryCall,
} from '../harness/index.ts';
import { type EtcdMembers, startEtcdPeer } from './etcd-members.ts';
import { type ClusterOptions, majority } from './options.ts';
import { type Members, placeOf } from './processes.ts';
import { runInChild } from './run-in-child.ts';
import { startThemis } from './themis-members.ts';
import { loadUnary } from './unary-load.ts';

const paths = {
  themis: { put: '/themis.v1.ShardingService/Put', get: '/themis.v1.ShardingService/Get' },
  etcd: { put: '/etcdserverpb.KV/Put', get: '/etcdserverpb.KV/Range' },
} as const;
/** More than a fixed rate needs, unless answers are late. */
const pacedInFlight = 1_000;
/** h2load needs no warm-up, and the servers are warm after the first round. */
const laterWarmupMs = 300;

export async function measureCalls(options: ClusterOptions, result: SuiteResult): Promise<void> {
  const { workloads, valueBytes, nodesWarmupMs } = options;
  const isLoadable = hasLoadGenerator();
  if (!isLoadable) result.notes.push('unary calls need h2load: install nghttp2-client');
  options.progress('cluster: starts three nodes');
  const themis = await startThemis(path.join(options.folder, 'three'), 3);
  let etcd: EtcdMembers | null = null;
  const unary = (calls: { call: UnaryCall; inFlight: number; perSecond?: number }) => {
    const load = (name: 'themis' | 'etcd', members: Members): Contestant<Sample> => ({
      name,
      run: (round) => {
        const warmupMs = Math.min(options.warmupMs, round === 0 ? Infinity : laterWarmupMs);
        return loadUnary({
          ...options,
          ...calls,
          warmupMs,
          members,
          path: paths[name][calls.call],
        });
      },
    });
    return isLoadable ? [load('themis', themis), ...(etcd ? [load('etcd', etcd)] : [])] : [];
  };
  const client = (call: UnaryCall, inFlight: number, timing = timingOf(options)) => {
    return runInChild({ ...timing, ...placeOf(themis), call, inFlight, valueBytes }, call);
  };
  const measure = async (workload: string, inFlight: number, runs: Contestant<Sample>[]) => {
    options.progress(`cluster: ${workload}, ${inFlight} in flight`);
    const samples = await runInTurns(runs, options);
    const parameters = { inFlight, bytes: valueBytes };
    result.rows.push(...rowsOf({ workload, parameters, samples, durability: majority }));
  };
  try {
    if (isLoadable) etcd = await startEtcdPeer(options, result);
    await themis.locate(loadedKey);
    // Gets ask for the key that these puts write.
    if (!workloads.includes('put')) {
      for (const { run } of unary({ call: 'put', inFlight: 64 })) await run(1);
    }
    for (const call of (['put', 'get'] as const).filter((name) => workloads.includes(name))) {
      if (nodesWarmupMs !== undefined) {
        await client(call, 64, { warmupMs: 0, durationMs: nodesWarmupMs, seed: options.seed });
      }
      for (const inFlight of options.inFlight) {
        const viaClient = { name: 'themis client', run: () => client(call, inFlight) };
        await measure(call, inFlight, [viaClient, ...unary({ call, inFlight })]);
      }
    }
    if (workloads.includes('paced')) {
      const run = { call: 'put', inFlight: pacedInFlight, perSecond: options.rates.unary } as const;
      await measure('paced', pacedInFlight, unary(run));
    }
  } finally {
    await Promise.all([themis.close(), etcd?.close()]);
  }
}
