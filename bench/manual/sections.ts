/**
 * Suite `manual`: the runs behind the tables of docs/BENCHMARKS.md. A section is a list of plans
 * for other suites, and can be repeated by itself.
 */
import { messageOf, must } from '../../src/runtime/base/index.ts';
import { chosenOf, emptyResult, type SuiteResult } from '../harness/index.ts';
import type { BenchPlan } from '../options.ts';

/** Changes to the plan. `windows` is the length of a measurement, in units of `--seconds`. */
type Step = Partial<BenchPlan> & { readonly windows?: number };

const embedded = { suite: 'defaults', windows: 0.5 } as const;
/** A kept store would not be loaded, and the tables show the load. */
const size = { suite: 'size', keptIn: null } as const;

const sections = {
  reads: [{ ...embedded, workloads: ['strings', 'json'] }],
  large: [{ ...embedded, workloads: ['large'] }],
  queries: [{ suite: 'service', workloads: ['queries'] }],
  transfers: [{ ...embedded, workloads: ['transfers'] }],
  writes: [{ ...embedded, workloads: ['writes'] }],
  metering: [
    { suite: 'metering', workloads: ['plain', 'shared', 'nodes'], warmupMs: 1_000, windows: 2 },
  ],
  ycsb: [{ ...embedded, workloads: ['ycsb'], windows: 0.75 }],
  size1: [{ ...size, records: 1_000_000, overwrites: 2 }],
  size10: [{ ...size, records: 10_000_000 }],
  soak: [{ suite: 'soak' }],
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
  rates: [{ suite: 'cluster', workloads: ['rates'], rounds: 1, warmupMs: 8_000, windows: 5 }],
  lone: [{ suite: 'cluster', workloads: ['lone'] }],
  // One long window: the median of short ones would leave out rare stalls.
  tls: [
    { suite: 'cluster', workloads: ['secure-one'], rounds: 1, warmupMs: 4_000, windows: 20 },
    { suite: 'cluster', workloads: ['secure'], rounds: 1, warmupMs: 5_000, windows: 5 },
  ],
  steady: [{ suite: 'cluster', workloads: ['steady'], rounds: 1, warmupMs: 15_000, windows: 20 }],
  coding: [{ suite: 'erasure', workloads: ['encode', 'decode'] }],
  footprint: [
    { suite: 'cluster', workloads: ['memory'], rounds: 1, warmupMs: 0, windows: 20 },
    { suite: 'cluster', workloads: ['idle'], rounds: 1, windows: 30 },
  ],
  restarts: [
    { suite: 'recovery', workloads: ['cluster', 'metadata', 'transactions'], isKilledOnly: true },
  ],
} satisfies Record<string, readonly Step[]>;

export type SectionName = keyof typeof sections;
export const sectionNames = Object.keys(sections) as SectionName[];

/** These run only when they are named. */
export const longSections: readonly SectionName[] = ['size10', 'soak'];

export function chooseSections(asked: readonly string[]): readonly SectionName[] {
  const usual = sectionNames.filter((name) => !longSections.includes(name));
  return chosenOf(sectionNames, asked, usual);
}

/** The suite that measures a section, and the records of its store where the section fixes them. */
export function sourceOf(section: SectionName): { suite: BenchPlan['suite']; records?: number } {
  return must(sections[section][0], 'a section has a step');
}

/** Describes the rounds and windows of a section's steps, which may differ from the plan's. */
export function roundsOf(section: SectionName, plan: BenchPlan): string {
  const texts = sections[section].map((step) => {
    const { rounds, durationMs } = planOfStep(plan, step);
    return `${rounds}, in ${rounds === 1 ? 'a window' : 'windows'} of ${durationMs / 1000} s`;
  });
  return [...new Set(texts)].join(' and ');
}

/** A section that fails is a verdict `FAIL`; the others still run. */
export async function runManualSuite(
  plan: BenchPlan,
  run: (plan: BenchPlan) => Promise<Partial<SuiteResult>>,
): Promise<SuiteResult> {
  const result = emptyResult();
  for (const section of chooseSections(plan.workloads)) {
    try {
      for (const step of sections[section]) {
        const output = await run(planOfStep(plan, step));
        const { rows = [], verdicts = [], notes = [], versions } = output;
        result.rows.push(...rows);
        // A soak's verdicts are its result. Other suites judge their own targets.
        if (section === 'soak') result.verdicts.push(...verdicts);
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
  const { records, warmupMs, durationMs } = plan;
  const brief = { records, warmupMs, nodesWarmupMs: warmupMs };
  return { ...plan, ...step, ...(plan.quick ? brief : { durationMs: windows * durationMs }) };
}
