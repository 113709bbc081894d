/**
 * Suite `manual`: the runs behind the tables of docs/BENCHMARKS.md. A section is a list of plans
 * for other suites, and can be repeated by itself.
 */
import { messageOf } from '../../src/runtime/base/index.js';
import { chosenOf, emptyResult, type SuiteResult } from '../harness/index.js';
import type { BenchPlan } from '../options.js';

/** Changes to the plan. `windows` is the length of a measurement, in units of `--seconds`. */
type Step = Partial<BenchPlan> & { readonly windows?: number };

const writing = ['lmdb', 'lmdb-blocking', 'better-sqlite3-tuned'];
const embedded = { suite: 'kv', keys: 500_000, valueBytes: [100], peerWarmupMs: 400 } as const;
const grouped = { ...embedded, peers: [...writing, 'better-sqlite3-group'] };

const sections = {
  reads: [
    {
      ...embedded,
      workloads: ['readrandom', 'getsync', 'seekrandom'],
      writersOf: { readrandom: [1, 64] },
      peers: ['lmdb', 'better-sqlite3', 'better-sqlite3-tuned'],
      // Until the caches are full.
      warmupMs: 6_000,
      peerWarmupMs: 2_000,
    },
  ],
  transfers: [{ ...grouped, workloads: ['transfer'], writers: [1, 64], warmupMs: 2_500 }],
  writes: [
    {
      ...embedded,
      workloads: ['fillsync'],
      writers: [1],
      peers: [...writing, 'better-sqlite3'],
      warmupMs: 400,
      windows: 1.5,
    },
    { ...grouped, workloads: ['fillsync'], writers: [64, 256], warmupMs: 2_000 },
  ],
  calls: [
    {
      suite: 'cluster',
      workloads: ['put', 'get'],
      writers: [64, 256],
      nodesWarmupMs: 4_000,
      warmupMs: 1_500,
    },
  ],
  accounts: [
    { suite: 'cluster', workloads: ['transfer', 'scan', 'mixed'], warmupMs: 2_000, windows: 1.5 },
  ],
  // One long window: the median of short ones would leave out rare stalls.
  tls: [
    { suite: 'cluster', workloads: ['secure-one'], rounds: 1, warmupMs: 4_000, windows: 20 },
    { suite: 'cluster', workloads: ['secure'], rounds: 1, warmupMs: 5_000, windows: 5 },
  ],
  footprint: [
    { suite: 'cluster', workloads: ['memory'], warmupMs: 0, windows: 20 },
    { suite: 'cluster', workloads: ['idle'], windows: 60 },
  ],
  restarts: [
    { suite: 'recovery', workloads: ['cluster', 'metadata', 'transactions'], isKilledOnly: true },
  ],
} satisfies Record<string, readonly Step[]>;

export type SectionName = keyof typeof sections;
export const sectionNames = Object.keys(sections) as SectionName[];

/** A section that fails is a verdict `FAIL`; the others still run. */
export async function runManualSuite(
  plan: BenchPlan,
  run: (plan: BenchPlan) => Promise<Partial<SuiteResult>>,
): Promise<SuiteResult> {
  const result = emptyResult();
  for (const section of chosenOf(sectionNames, plan.workloads)) {
    try {
      for (const step of sections[section]) {
        const { rows = [], notes = [], versions } = await run(planOfStep(plan, step));
        result.rows.push(...rows);
        result.notes.push(...notes);
        Object.assign(result.versions, versions);
      }
    } catch (error) {
      if (plan.signal.aborted) throw error;
      const advice = messageOf(error);
      result.verdicts.push({ grade: 'FAIL', check: section, measured: 'failed', advice });
    }
  }
  return result;
}

function planOfStep(plan: BenchPlan, { windows = 1, ...step }: Step): BenchPlan {
  const { keys, warmupMs, durationMs } = plan;
  const brief = { keys, warmupMs, peerWarmupMs: warmupMs, nodesWarmupMs: warmupMs };
  return { ...plan, ...step, ...(plan.quick ? brief : { durationMs: windows * durationMs }) };
}
