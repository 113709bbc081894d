/**
 * Suite `cluster`: three nodes and their clients as processes of their own, on one disk, beside
 * three members of etcd; and one node beside a store in the client's process. Both clusters run all
 * the time, and are loaded in turns.
 */
import fs from 'node:fs';
import path from 'node:path';
import {
  type Contestant,
  hasLoadGenerator,
  loadedKey,
  rowsOf,
  runInTurns,
  type Sample,
  type UnaryCall,
} from '../harness/index.js';
import { ycsbWorkloads } from '../kv/index.js';
import { accountWorkloads } from './accounts-run.js';
import { type AccountsOptions, type Measured, measureAccounts } from './accounts-suite.js';
import type { ClientRun } from './client-run.js';
import { etcdVersion, startEtcd } from './etcd-members.js';
import { killEtcd, killThemis } from './kills.js';
import { type Members, pidsOf } from './processes.js';
import { runInChild } from './run-in-child.js';
import { measureSecure } from './secure.js';
import { judgeCalls, judgeKills, judgeOneNode, judgePaced } from './targets.js';
import { startThemis } from './themis-members.js';
import { loadUnary } from './unary-load.js';
import { measureYcsb } from './ycsb.js';

export interface ClusterSuiteOptions extends AccountsOptions {
  /** An existing folder; the suite removes its files afterwards. */
  readonly folder: string;
  /** All by default, but for `paced`, `secure`, `kill` and YCSB's, which run when named. */
  readonly workloads: readonly string[];
  /** `none` leaves etcd out. */
  readonly peers: readonly string[];
  readonly rounds: number;
  readonly warmupMs: number;
  readonly durationMs: number;
  readonly inFlight: readonly number[];
  readonly valueBytes: number;
  readonly oneNodeInFlight: number;
  /** Records of YCSB. */
  readonly keys: number;
  readonly kills: number;
  /** Of `paced` and `secure`, a second. */
  readonly rates: { readonly unary: number; readonly client: number };
  readonly seed: number;
  readonly progress: (line: string) => void;
  /** Ends `kill`. */
  readonly signal: AbortSignal;
}

const paths = {
  themis: { put: '/themis.v1.ShardingService/Put', get: '/themis.v1.ShardingService/Get' },
  etcd: { put: '/etcdserverpb.KV/Put', get: '/etcdserverpb.KV/Range' },
} as const;
const oneNodeValueBytes = 100;
/** More than a fixed rate needs, unless answers are late. */
const pacedInFlight = 1_000;

export async function runClusterSuite(options: ClusterSuiteOptions): Promise<Measured> {
  const measured: Measured = {
    rows: [],
    verdicts: [],
    notes: [],
    versions: {},
  };
  const isChosen = (name: string): boolean => {
    return options.workloads.length === 0 || options.workloads.includes(name);
  };
  const calls = (['put', 'get'] as const).filter(isChosen);
  const isPaced = options.workloads.includes('paced');
  if (calls.length > 0 || isPaced) await measureThree(options, calls, isPaced, measured);
  const overAccounts = accountWorkloads.filter(isChosen);
  if (overAccounts.length > 0) await measureAccounts(options, overAccounts, measured);
  if (isChosen('one')) await measureOne(options, measured);
  if (options.workloads.includes('secure')) {
    const putsPerSecond = options.rates.client;
    const { rows, verdicts } = await measureSecure({ ...options, putsPerSecond });
    measured.rows.push(...rows);
    measured.verdicts.push(...verdicts);
  }
  if (options.workloads.includes('kill')) await measureKills(options, measured);
  const ycsb = ycsbWorkloads.map(({ name }) => name);
  const chosen = ycsb.filter((name) => options.workloads.includes(name));
  if (chosen.length > 0) measured.rows.push(...(await measureYcsb(options, chosen)));
  return measured;
}

async function measureThree(
  options: ClusterSuiteOptions,
  calls: readonly UnaryCall[],
  isPaced: boolean,
  { rows, verdicts, notes, versions }: Measured,
): Promise<void> {
  const version = options.peers.includes('none') ? null : etcdVersion();
  const isLoadable = hasLoadGenerator();
  if (!isLoadable) notes.push('unary calls need h2load: install nghttp2-client');
  if (version === null) notes.push('nothing to compare with: needs etcd-server as a peer');
  else versions['etcd'] = version;
  options.progress('cluster: starts three nodes');
  const themis = await startThemis(path.join(options.folder, 'three'), 3);
  const etcd =
    version === null || !isLoadable ? null : await startEtcd(path.join(options.folder, 'etcd'), 3);
  try {
    await themis.locate(loadedKey);
    const unary = (run: { call: UnaryCall; inFlight: number; perSecond?: number }) => {
      const load = (name: 'themis' | 'etcd', members: Members): Contestant<Sample> => ({
        name,
        run: () => loadUnary({ ...options, ...run, members, path: paths[name][run.call] }),
      });
      return [
        ...(isLoadable ? [load('themis', themis)] : []),
        ...(etcd === null ? [] : [load('etcd', etcd)]),
      ];
    };
    const measure = async (workload: string, inFlight: number, runs: Contestant<Sample>[]) => {
      options.progress(`cluster: ${workload}, ${inFlight} in flight`);
      const samples = await runInTurns(runs, options);
      const parameters = { inFlight, bytes: options.valueBytes };
      const durability = () => 'sync of a majority';
      rows.push(...rowsOf({ workload, parameters, samples, durability, subject: 'themis' }));
      return samples;
    };
    // Gets ask for the key that these puts write.
    if (!calls.includes('put'))
      for (const { run } of unary({ call: 'put', inFlight: 64 })) await run(0);
    for (const call of calls) {
      for (const inFlight of options.inFlight) {
        const viaClient = {
          name: 'themis client',
          run: () => runClientOf(options, themis, { call, inFlight }),
        };
        const samples = await measure(call, inFlight, [viaClient, ...unary({ call, inFlight })]);
        verdicts.push(...judgeCalls(call, inFlight, samples));
      }
    }
    if (isPaced) {
      const run = { call: 'put', inFlight: pacedInFlight, perSecond: options.rates.unary } as const;
      verdicts.push(...judgePaced(await measure('paced', pacedInFlight, unary(run))));
    }
  } finally {
    await Promise.all([themis.close(), etcd?.close()]);
  }
}

async function measureKills(
  options: ClusterSuiteOptions,
  { rows, verdicts, notes, versions }: Measured,
): Promise<void> {
  const { folder, kills, valueBytes, progress, signal } = options;
  const inFlight = options.inFlight[0] ?? 64;
  const run = { kills, inFlight, valueBytes, signal };
  const samples = new Map<string, Sample[]>();
  progress(`cluster: kills ${kills} leaders`);
  const themis = await startThemis(path.join(folder, 'killed'), 3);
  try {
    samples.set('themis client', [await killThemis(themis, run)]);
  } finally {
    await themis.close();
  }
  const version = options.peers.includes('none') ? null : etcdVersion();
  if (version === null) notes.push('nothing to compare with: needs etcd-server as a peer');
  else {
    versions['etcd'] = version;
    progress(`cluster: kills ${kills} leaders of etcd`);
    const etcd = await startEtcd(path.join(folder, 'killed-etcd'), 3);
    try {
      samples.set('etcd', [await killEtcd(etcd, run)]);
    } finally {
      await etcd.close();
    }
  }
  const parameters = { inFlight, bytes: valueBytes };
  const durability = () => 'sync of a majority';
  const subject = 'themis client';
  rows.push(...rowsOf({ workload: 'kill', parameters, samples, durability, subject }));
  verdicts.push(...judgeKills(samples));
}

async function measureOne(
  options: ClusterSuiteOptions,
  { rows, verdicts }: Measured,
): Promise<void> {
  const inFlight = options.oneNodeInFlight;
  options.progress(`cluster: one node, ${inFlight} puts in flight`);
  const valueBytes = oneNodeValueBytes;
  const node = await startThemis(path.join(options.folder, 'one'), 1);
  try {
    const embedded = async (): Promise<Sample> => {
      const folder = fs.mkdtempSync(path.join(options.folder, 'embedded-'));
      const calls = { call: 'put', inFlight, valueBytes } as const;
      const sample = await isolated({ ...options, ...calls, at: { folder }, servers: [] });
      fs.rmSync(folder, { recursive: true });
      return sample;
    };
    const contestants = [
      {
        name: 'one node',
        run: () => runClientOf({ ...options, valueBytes }, node, { call: 'put', inFlight }),
      },
      { name: 'embedded', run: embedded },
    ];
    const samples = await runInTurns(contestants, options);
    const parameters = { inFlight, bytes: valueBytes };
    const durability = () => 'sync';
    rows.push(...rowsOf({ workload: 'one', parameters, samples, durability, subject: 'one node' }));
    verdicts.push(...judgeOneNode(samples));
  } finally {
    await node.close();
  }
}

/** The processor time of a call is that of the client and of all nodes. */
function runClientOf(
  options: ClusterSuiteOptions,
  members: Members,
  calls: Pick<ClientRun, 'call' | 'inFlight'>,
): Promise<Sample> {
  const servers = pidsOf(members.processes);
  return isolated({ ...options, ...calls, at: { nodes: members.addresses }, servers });
}

function isolated(run: ClientRun): Promise<Sample> {
  const { at, servers, call, inFlight, valueBytes, warmupMs, durationMs, seed } = run;
  const request = { at, servers, call, inFlight, valueBytes, warmupMs, durationMs, seed };
  return runInChild(request, call);
}
