/** The latency of one node beside one member of etcd, at a rate that both clients sustain. */
import path from 'node:path';
import { must } from '../../src/runtime/base/index.ts';
import { rowsOf, runInTurns, type SuiteResult, timingOf } from '../harness/index.ts';
import { type EtcdMembers, startEtcdForClient } from './etcd-members.ts';
import type { ClusterOptions } from './options.ts';
import { type Members, pidsOf } from './processes.ts';
import { runInChild } from './run-in-child.ts';
import type { SteadyRun } from './steady-run.ts';
import { startThemis } from './themis-members.ts';

export async function measureSteady(options: ClusterOptions, result: SuiteResult): Promise<void> {
  const { folder, valueBytes, rates } = options;
  const contestant = (name: string, product: SteadyRun['product'], members: Members) => {
    const request: SteadyRun = {
      ...timingOf(options),
      product,
      address: must(members.addresses[0], 'one member'),
      servers: pidsOf(members.processes),
      ratePerSecond: rates.steady,
      valueBytes,
    };
    return { name, run: () => runInChild(request, name) };
  };
  options.progress(`cluster: steady, ${rates.steady} puts a second`);
  const node = await startThemis(path.join(folder, 'steady'), 1);
  let etcd: EtcdMembers | null = null;
  try {
    etcd = await startEtcdForClient(options, result, 1);
    const contestants = [contestant('themis client', 'themis', node)];
    if (etcd !== null) contestants.push(contestant('etcd', 'etcd', etcd));
    const samples = await runInTurns(contestants, options);
    const parameters = { inFlight: 0, bytes: valueBytes };
    result.rows.push(...rowsOf({ workload: 'steady', parameters, samples, durability: 'sync' }));
  } finally {
    await Promise.all([node.close(), etcd?.close()]);
  }
}
