/**
 * Suite `txn`: transactions of Themis in one process and through nodes, with one shard and with
 * four, one replica and three, beside those of other stores. Nodes run all the time; the other
 * contestants have a fresh folder for each measurement.
 */
import fs from 'node:fs';
import path from 'node:path';
import {
  commitProtocols,
  defaultProtocol,
  type ProtocolName,
} from '../../src/protocols/transaction/index.ts';
import { pidsOf, startThemis, type ThemisMembers } from '../cluster/index.ts';
import {
  type Contestant,
  chosenOf,
  emptyResult,
  entryUrl,
  rowsOf,
  runInTurns,
  runIsolated,
  type Sample,
  type SuiteOptions,
  type SuiteResult,
  type Timing,
} from '../harness/index.ts';
import { loadPeer } from '../kv/index.ts';
import type { LedgerPlace } from './ledger.ts';
import type { TxnRun } from './run.ts';
import { txnWorkloadNamed, txnWorkloadNames } from './workloads.ts';

export interface TxnSuiteOptions extends SuiteOptions, Timing {
  /** Stores of others; those that are not installed are notes. */
  readonly peers: readonly string[];
  readonly layouts: readonly Layout[];
  readonly inFlight: readonly number[];
}

export interface Layout {
  readonly shards: number;
  readonly replicas: number;
  /** In processes of their own, one for each replica. */
  readonly hasNodes: boolean;
  /** Those that it is measured with; they only differ over several shards. */
  readonly protocols: readonly ProtocolName[];
}

export const txnPeers = ['better-sqlite3-group', 'lmdb'] as const;

const protocolNames = Object.keys(commitProtocols) as ProtocolName[];

export const txnLayouts: readonly Layout[] = [false, true].flatMap((hasNodes) => {
  return [1, 3].flatMap((replicas) => {
    return [1, 4].map((shards): Layout => {
      const protocols: readonly ProtocolName[] = shards === 1 ? [defaultProtocol] : protocolNames;
      return { shards, replicas, hasNodes, protocols };
    });
  });
});

interface Placed {
  readonly name: string;
  readonly durability: string;
  /** For the next measurement. */
  readonly place: () => LedgerPlace;
}

export async function runTxnSuite(options: TxnSuiteOptions): Promise<SuiteResult> {
  const workloads = chosenOf(txnWorkloadNames, options.workloads).map(txnWorkloadNamed);
  const result = emptyResult();
  const { rows, notes, versions } = result;
  const clusters: ThemisMembers[] = [];
  try {
    const placed: Placed[] = [];
    for (const layout of options.layouts)
      placed.push(...(await placesOf(layout, options, clusters)));
    for (const name of options.peers) {
      const loaded = await loadPeer(name);
      if (loaded.kind === 'skipped') {
        notes.push(loaded.reason);
        continue;
      }
      const { version, durability } = loaded.module;
      versions[name] = version;
      const place = () => ({ kind: 'peer', name, folder: freshFolder(options) }) as const;
      placed.push({ name, durability: durability.sync, place });
    }
    for (const { name: workload, valueBytes, records } of workloads) {
      for (const inFlight of options.inFlight) {
        options.progress(`txn: ${workload}, ${inFlight} in flight`);
        const contestants = placed.map(({ name, place }): Contestant<Sample> => {
          return { name, run: () => isolated(options, { workload, inFlight, place: place() }) };
        });
        const samples = await runInTurns(contestants, options);
        const durability = (name: string): string => {
          return placed.find((one) => one.name === name)?.durability ?? '';
        };
        const parameters = { inFlight, records, bytes: valueBytes };
        rows.push(...rowsOf({ workload, parameters, samples, durability }));
      }
    }
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.close()));
  }
  return result;
}

async function placesOf(
  { shards, replicas, hasNodes, protocols }: Layout,
  options: TxnSuiteOptions,
  clusters: ThemisMembers[],
): Promise<Placed[]> {
  const layout = `themis ${hasNodes ? 'nodes ' : ''}${shards}x${replicas}`;
  const durability = replicas === 1 ? 'sync' : 'sync of a majority';
  const named = (place: (protocol: ProtocolName) => LedgerPlace): Placed[] => {
    return protocols.map((protocol) => {
      const name = protocol === defaultProtocol ? layout : `${layout} ${protocol}`;
      return { name, durability, place: () => place(protocol) };
    });
  };
  if (!hasNodes) {
    return named((protocol) => {
      return { kind: 'store', folder: freshFolder(options), shards, replicas, protocol };
    });
  }
  options.progress(`txn: starts nodes for ${layout}`);
  const cluster = await startThemis(path.join(options.folder, layout), replicas, shards);
  clusters.push(cluster);
  const { addresses, processes } = cluster;
  return named((protocol) => ({ kind: 'nodes', addresses, servers: pidsOf(processes), protocol }));
}

function freshFolder({ folder }: TxnSuiteOptions): string {
  return fs.mkdtempSync(path.join(folder, 'txn-'));
}

async function isolated(
  { warmupMs, durationMs, seed }: TxnSuiteOptions,
  { inFlight, ...run }: Pick<TxnRun, 'workload' | 'place'> & { readonly inFlight: number },
): Promise<Sample> {
  const request: TxnRun = { ...run, writers: inFlight, warmupMs, durationMs, seed };
  const entry = entryUrl('../txn/child.ts');
  try {
    return (await runIsolated({ entry, request, name: `txn ${run.workload}` })) as Sample;
  } finally {
    if ('folder' in run.place) fs.rmSync(run.place.folder, { recursive: true, force: true });
  }
}
