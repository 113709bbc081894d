/**
 * The benchmarks' only entry: `runBench` runs a suite and returns its report. The command line
 * loads this file when asked for `bench`.
 */

import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { MiB, ThemisError } from '../src/runtime/base/index.ts';
import { nodeFileSystem } from '../src/runtime/io/index.ts';
import { type LoadedKernel, loadKernel } from '../src/runtime/kernel/index.ts';
import { runBlobSuite } from './blob/index.ts';
import { runCheckSuite } from './check/index.ts';
import { renderClusterReport, runClusterSuite } from './cluster/index.ts';
import { runConsensusSuite } from './consensus/index.ts';
import { runCostSuite } from './cost/index.ts';
import { runDefaultsSuite } from './defaults/index.ts';
import { runErasureSuite } from './erasure/index.ts';
import {
  type BenchReport,
  compareReports,
  describeEnvironment,
  type Environment,
  endIsolated,
  inFolder,
  judgeSyncs,
  readReport,
  renderReport as renderTables,
  type SuiteResult,
} from './harness/index.ts';
import { peerNames, runKvSuite, themisName } from './kv/index.ts';
import { runManualSuite } from './manual/index.ts';
import { runMeteringSuite } from './metering/index.ts';
import { microSuites, runMicroSuite } from './micro/index.ts';
import { type BenchOptions, type BenchPlan, planOf } from './options.ts';
import { runOverview } from './overview.ts';
import { runRecoverySuite } from './recovery/index.ts';
import { runRpcSuite } from './rpc/index.ts';
import { runServiceSuite } from './service/index.ts';
import { renderSizeReport, runSizeSuite } from './size/index.ts';
import { runSoakSuite } from './soak/index.ts';
import { runTxnSuite, txnLayouts, txnPeers } from './txn/index.ts';
import { runWalSuite } from './wal/index.ts';

export type { BenchReport } from './harness/index.ts';
export {
  type BenchCommand,
  type BenchOptions,
  parseBenchArguments,
  type SuiteName,
  suiteNames,
} from './options.ts';

/** Everything for people. */
export function renderReport(report: BenchReport): string {
  // Its rows repeat the verdicts.
  if (report.suite === 'soak') return renderTables({ ...report, rows: [] });
  if (report.suite === 'size') return renderSizeReport(report);
  return report.suite === 'cluster' ? renderClusterReport(report) : renderTables(report);
}

type SuiteOutput = Partial<SuiteResult>;

/** The environment that a suite runs in. */
interface Bench {
  readonly plan: BenchPlan;
  /** A temporary folder, removed afterwards. */
  readonly folder: string;
  readonly environment: Environment;
  readonly kernel: LoadedKernel;
}

/**
 * Runs one suite. Throws THEMIS_USAGE for options that make no sense and THEMIS_TASK_FAILED when a
 * measurement fails; peers that are not installed are notes in the report.
 */
export async function runBench(options: BenchOptions): Promise<BenchReport> {
  const { signal } = options;
  const plan = planOf({
    ...options,
    progress: (line) => {
      if (signal?.aborted !== true) options.progress?.(line);
    },
  });
  const baseline = plan.compare === null ? null : readReport(plan.compare);
  const parent = path.resolve(plan.dir ?? os.tmpdir());
  fs.mkdirSync(parent, { recursive: true });
  const folder = fs.mkdtempSync(path.join(parent, 'themis-bench-'));
  signal?.addEventListener('abort', endIsolated);
  try {
    const kernel = loadKernel();
    const environment = describeEnvironment(folder, kernel.kernel.name);
    const output = await suites[plan.suite]({ plan, folder, environment, kernel });
    const { rows, notes } = judgeSyncs(output.rows ?? [], process.platform);
    const report: BenchReport = {
      format: 1,
      suite: plan.suite,
      environment,
      versions: output.versions ?? {},
      rows,
      verdicts: output.verdicts ?? [],
      notes: [...remarksOn(plan, environment), ...notes, ...(output.notes ?? [])],
      changes: [],
    };
    if (baseline === null) return report;
    return { ...report, changes: compareReports(baseline, report) };
  } catch (error) {
    if (signal?.aborted !== true) throw error;
    throw new ThemisError('THEMIS_ABORTED', 'The benchmark was interrupted.', error);
  } finally {
    signal?.removeEventListener('abort', endIsolated);
    fs.rmSync(folder, { recursive: true, force: true });
  }
}

/** Conditions that make figures unfit to quote. */
function remarksOn(plan: BenchPlan, environment: Environment): string[] {
  const remarks: string[] = [];
  if (plan.quick) remarks.push('quick run: shows that everything works, not how fast');
  if (/^(?:tmpfs|ramfs)\b/.test(environment.fileSystem)) {
    remarks.push('the folder is in memory: nothing here is durable; choose a disk with --dir');
  }
  return remarks;
}

/** Requests in flight and sizes that a person gives describe their case. */
function kvOptions({ plan, folder }: Bench) {
  return {
    ...plan,
    folder,
    operationsMax: Number.POSITIVE_INFINITY,
    intervalMs: plan.quick ? 100 : 1000,
  };
}

const suites: Readonly<Record<BenchPlan['suite'], (bench: Bench) => Promise<SuiteOutput>>> = {
  overview: (bench) =>
    runOverview({
      ...kvOptions(bench),
      // The others differ from these only in how they group writes.
      contestants: contestantsOf(bench.plan).filter((name) => !name.endsWith('-group')),
      valueBytes: bench.plan.valueBytes ?? [100],
    }),

  manual: (bench) =>
    runManualSuite(bench.plan, (plan) => {
      return inFolder(bench.folder, (folder) => suites[plan.suite]({ ...bench, plan, folder }));
    }),

  wal: ({ plan, folder }) =>
    runWalSuite({
      ...plan,
      folder,
      inFlight: plan.writers ?? (plan.quick ? [1, 64] : [1, 16, 64, 256, 1024]),
      payloadBytes: plan.valueBytes ?? (plan.quick ? [128] : [128, 1024]),
      fileMiB: plan.quick ? 16 : 256,
      withC: !plan.peers.includes('none'),
    }),

  kv: (bench) =>
    runKvSuite({
      ...kvOptions(bench),
      contestants: contestantsOf(bench.plan),
      valueBytes: bench.plan.valueBytes ?? (bench.plan.quick ? [100] : [100, 1024]),
    }),

  defaults: ({ plan, folder }) =>
    runDefaultsSuite({
      ...plan,
      folder,
      cachedKeys: Math.min(plan.keys, 100_000),
      warmupMs: plan.quick ? 0 : 1_500,
    }),

  service: ({ plan, folder }) =>
    runServiceSuite({ ...plan, folder, withPeers: !plan.peers.includes('none') }),

  metering: ({ plan, folder }) =>
    runMeteringSuite({
      ...plan,
      folder,
      withPeers: !plan.peers.includes('none'),
      inFlight: plan.writers ?? [64],
      // V8 compiles a function after a number of calls, in each process.
      warmupEvents: plan.quick ? 0 : 30_000,
    }),

  blob: ({ plan, folder }) =>
    runBlobSuite({
      ...plan,
      folder,
      withPeers: !plan.peers.includes('none'),
      datasetBytes: (plan.quick ? 8 : 512) * MiB,
    }),

  erasure: ({ plan, folder }) =>
    runErasureSuite({
      ...plan,
      folder,
      sampleMs: plan.quick ? 1 : 15,
      coldMiB: plan.quick ? 32 : 384,
      withPeers: !plan.peers.includes('none'),
    }),

  consensus: ({ plan, folder }) =>
    runConsensusSuite({
      ...plan,
      folder,
      writers: plan.writers ?? (plan.quick ? [64] : [1, 64, 256]),
      valueBytes: plan.valueBytes?.[0] ?? 100,
      perSecond: plan.quick ? 2_000 : 20_000,
      idleGroups: plan.quick ? 20 : 2_000,
    }),

  recovery: ({ plan, folder }) =>
    runRecoverySuite({
      ...plan,
      folder,
      entries: plan.recoveryEntries,
      valueBytes: plan.valueBytes?.[0] ?? 100,
    }),

  cost: ({ plan, folder }) =>
    runCostSuite({
      ...plan,
      folder,
      stores: plan.quick ? 3 : 20,
      keptStores: plan.quick ? 3 : 100,
    }),

  size: ({ plan, folder }) =>
    runSizeSuite({
      ...plan,
      folder,
      engines: plan.engines ?? [
        'themis',
        ...(plan.peers.includes('none') ? [] : ['classic-level']),
      ],
    }),

  soak: ({ plan, folder, environment }) =>
    runSoakSuite({
      ...plan,
      folder,
      // Beside the temporary folder, which is removed.
      logFile: path.resolve(
        plan.dir ?? os.tmpdir(),
        `themis-soak-${environment.startedAt.replaceAll(':', '')}.jsonl`,
      ),
    }),

  rpc: ({ plan, folder }) =>
    runRpcSuite({
      ...plan,
      folder,
      inFlight: plan.writers ?? (plan.quick ? [64] : [64, 256, 1000]),
      valueBytes: plan.valueBytes?.[0] ?? 256,
      calls: plan.quick ? 2_000 : 50_000,
    }),

  cluster: ({ plan, folder }) =>
    runClusterSuite({
      ...plan,
      folder,
      inFlight: plan.writers ?? (plan.quick ? [64] : [64, 256, 1000]),
      valueBytes: plan.valueBytes?.[0] ?? 256,
      oneNodeInFlight: plan.quick ? 64 : 1024,
      accounts: plan.quick ? 1_000 : 10_000,
      loneCalls: plan.quick ? 20 : 1_000,
      offeredRates: (plan.quick
        ? [1, 2]
        : [1, 2, 4, 8, 12, 16, 24, 32, 48, 64, 96, 128, 192, 256, 384, 512]
      ).map((thousands) => 1000 * thousands),
      kills: plan.quick ? 1 : 30,
      rates: plan.quick
        ? { unary: 200, client: 200, steady: 200 }
        : { unary: 5_000, client: 10_000, steady: 500 },
    }),

  txn: ({ plan, folder }) =>
    runTxnSuite({
      ...plan,
      folder,
      peers: plan.peers.includes('all') ? txnPeers : plan.peers.filter((name) => name !== 'none'),
      layouts: txnLayouts,
      inFlight: plan.writers ?? [64],
    }),

  micro: ({ plan }) =>
    runMicroSuite({
      ...plan,
      suites: microSuites,
      filter: plan.workloads,
      withPeers: !plan.peers.includes('none'),
    }),

  check: async ({ plan, folder, environment, kernel }) => ({
    verdicts: await runCheckSuite({
      folder,
      fileSystem: nodeFileSystem(),
      fileSystemName: environment.fileSystem,
      kernel: kernel.kernel,
      kernelReason: kernel.reason,
      governor: environment.governor,
      threadPoolSize: environment.threadPoolSize,
      durationMs: plan.durationMs / 3,
      copyBytes: (plan.quick ? 8 : 64) * 2 ** 20,
      progress: plan.progress,
    }),
  }),
};

function contestantsOf(plan: BenchPlan): string[] {
  const names = plan.peers.flatMap((name) =>
    name === 'all' ? [...peerNames] : name === 'none' ? [] : [name],
  );
  return [...new Set([themisName, ...names])];
}
