/** The model test at the real sizes, as a sweep for each form: `model-plain`, `model-nodes`. */
import type { SweepResult } from '../crash/engine-sweeps.ts';
import { compactionsOf, countsText, type Form, forms, realPlan } from './plan.ts';
import { runModel } from './run.ts';

interface Size {
  readonly seed: number;
  readonly gigabytes: number;
}

async function sweepModel(form: Form, { seed, gigabytes }: Size): Promise<SweepResult> {
  const plan = realPlan(form, seed, gigabytes * 1e9);
  const counts = await runModel(plan);
  console.log(`${form}, seed ${seed}: ${countsText(counts)}`);
  const outcomes = {
    'bytes written': counts.bytes,
    'reads compared': counts.reads,
    compactions: compactionsOf(counts),
  };
  return { states: plan.lives, outcomes };
}

export const modelSweeps = Object.fromEntries(
  forms.map((form) => [`model-${form}`, (size: Size) => sweepModel(form, size)]),
);
