/** Transactions and scans on three nodes with four shards, beside etcd with its Node client. */
import path from 'node:path';
import { rowsOf, type Sample, type SuiteResult, timingOf } from '../harness/index.ts';
import { type AccountWorkload, scannersBesideWriters } from './accounts-run.ts';
import { type EtcdMembers, startEtcdForClient } from './etcd-members.ts';
import { type ClusterOptions, majority } from './options.ts';
import { pidsOf } from './processes.ts';
import { runAccountsInChild } from './run-in-child.ts';
import { startThemis } from './themis-members.ts';

const shards = 4;
const inFlightOf = { transfer: [64, 1], scan: [1], mixed: [16] } as const;

export async function measureAccounts(options: ClusterOptions, result: SuiteResult): Promise<void> {
  const { folder, accounts, rounds, progress } = options;
  const addRows = (workload: string, inFlight: number, samples: Map<string, Sample[]>): void => {
    const parameters = { inFlight, keys: accounts };
    result.rows.push(...rowsOf({ workload, parameters, samples, durability: majority }));
  };
  progress(`cluster: starts three nodes with ${shards} shards`);
  const nodes = await startThemis(path.join(folder, 'accounts'), 3, shards);
  const themis = { nodes: nodes.addresses, servers: pidsOf(nodes.processes) };
  let members: EtcdMembers | null = null;
  try {
    members = await startEtcdForClient(options, result, 3);
    for (const workload of options.workloads as AccountWorkload[]) {
      for (const inFlight of options.writers ?? inFlightOf[workload]) {
        progress(`cluster: ${workload}, ${inFlight} in flight`);
        const etcd = members && {
          leader: await members.leader(),
          servers: pidsOf(members.processes),
        };
        const run = { ...timingOf(options), workload, inFlight, accounts, rounds };
        const { calls, scanners } = await runAccountsInChild({ ...run, themis, etcd });
        addRows(workload, inFlight, calls);
        addRows('scanners', scannersBesideWriters, scanners);
      }
    }
  } finally {
    await Promise.all([nodes.close(), members?.close()]);
  }
}
