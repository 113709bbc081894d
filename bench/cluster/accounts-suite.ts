/** Transactions and scans on three nodes with four shards, beside etcd with its Node client. */
import path from 'node:path';
import { type Row, rowsOf, type Sample, type Verdict } from '../harness/index.js';
import { loadEtcdClient } from './accounts.js';
import { type AccountWorkload, scannersBesideWriters } from './accounts-run.js';
import { type EtcdMembers, etcdVersion, startEtcd } from './etcd-members.js';
import { pidsOf } from './processes.js';
import { runAccountsInChild } from './run-in-child.js';
import { judgeAccounts } from './targets.js';
import { startThemis } from './themis-members.js';

export interface AccountsOptions {
  readonly folder: string;
  readonly peers: readonly string[];
  readonly accounts: number;
  /** Calls in flight, instead of those that the targets are set for. */
  readonly writers: readonly number[] | null;
  readonly rounds: number;
  readonly warmupMs: number;
  readonly durationMs: number;
  readonly seed: number;
  readonly progress: (line: string) => void;
}

export interface Measured {
  readonly rows: Row[];
  readonly verdicts: Verdict[];
  readonly notes: string[];
  readonly versions: Record<string, string>;
}

const shards = 4;
const inFlightOf = { transfer: [64, 1], scan: [1], mixed: [16] } as const;

export async function measureAccounts(
  options: AccountsOptions,
  workloads: readonly AccountWorkload[],
  measured: Measured,
): Promise<void> {
  const { folder, accounts, rounds, warmupMs, durationMs, seed, progress } = options;
  const addRows = (workload: string, inFlight: number, samples: Map<string, Sample[]>): void => {
    const parameters = { inFlight, keys: accounts };
    const durability = () => 'sync of a majority';
    const subject = 'themis client';
    measured.rows.push(...rowsOf({ workload, parameters, samples, durability, subject }));
  };
  progress(`cluster: starts three nodes with ${shards} shards`);
  const nodes = await startThemis(path.join(folder, 'accounts'), 3, shards);
  const themis = { nodes: nodes.addresses, servers: pidsOf(nodes.processes) };
  let members: EtcdMembers | null = null;
  try {
    if (!options.peers.includes('none')) members = await startPeer(folder, measured);
    for (const workload of workloads) {
      for (const inFlight of options.writers ?? inFlightOf[workload]) {
        progress(`cluster: ${workload}, ${inFlight} in flight`);
        const etcd = members && {
          leader: await members.leader(),
          servers: pidsOf(members.processes),
        };
        const run = { workload, inFlight, accounts, rounds, warmupMs, durationMs, seed };
        const { calls, scanners } = await runAccountsInChild({ ...run, themis, etcd });
        addRows(workload, inFlight, calls);
        addRows('scanners', scannersBesideWriters, scanners);
        measured.verdicts.push(...judgeAccounts(workload, inFlight, calls));
      }
    }
  } finally {
    await Promise.all([nodes.close(), members?.close()]);
  }
}

async function startPeer(folder: string, { notes, versions }: Measured) {
  const [version, client] = [etcdVersion(), await loadEtcdClient()];
  if (version === null || client === null) {
    notes.push('transfers and scans of etcd need etcd-server, and etcd3 (npm run bench:peers)');
    return null;
  }
  Object.assign(versions, { etcd: version, etcd3: client.version });
  return startEtcd(path.join(folder, 'accounts-etcd'), 3);
}
