/**
 * Planted bugs, behind `npm run test:planted`:
 *
 *   node test/planted.ts [part of a name ...] [--jobs n]
 *
 * Most are to be caught by a test; those of consensus and of the engine around it by the simulator:
 * the table of the seeds that each needed comes last.
 * Exit code 0: each was caught. 1: one survived. 2: no such bug.
 */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { simulatedBugs, testedBugs } from './planted/catalog.ts';
import { chaosBugs, findByChaos } from './planted/chaos-bugs.ts';
import { findAll, tableOf } from './planted/find-by-seeds.ts';
import { Plantation } from './planted/run-planted.ts';
import { holdDist } from './runner/hold-dist.ts';
import { totalLine } from './runner/report.ts';

const { values, positionals: wanted } = parseArgs({
  allowPositionals: true,
  options: { jobs: { type: 'string', default: String(Math.min(2, availableParallelism())) } },
});
const isWanted = ({ name }: { readonly name: string }): boolean =>
  wanted.length === 0 || wanted.some((part) => name.includes(part));
const chosen = testedBugs.filter(isWanted);
const simulated = simulatedBugs.filter(isWanted);
const byChaos = chaosBugs.filter(isWanted);
const all = [...chosen, ...byChaos, ...simulated];
if (all.length === 0) {
  const names = [...testedBugs, ...chaosBugs, ...simulatedBugs].map(({ name }) => name);
  console.error(`No planted bug is named so; there are ${names.join(', ')}`);
  process.exit(2);
}
holdDist();
const plantation = new Plantation();
const width = Math.max(...all.map(({ name }) => name.length));
let survived = 0;
try {
  for (const bug of chosen) {
    const { problem, seed, seconds } = await plantation.try(bug);
    const how = seed === null ? '' : ` with THEMIS_TEST_SEED=${seed}`;
    const verdict = problem === null ? `caught by "${bug.expects}"${how}` : `SURVIVED: ${problem}`;
    say(bug.name, seconds, verdict);
    if (problem !== null) survived++;
  }
  // The simulator has copies of its own.
  plantation.useBundledThreads();
  for (const bug of byChaos) {
    const began = performance.now();
    const { isCaught, text } = await findByChaos(plantation, bug);
    say(bug.name, (performance.now() - began) / 1000, isCaught ? text : `SURVIVED: ${text}`);
    if (!isCaught) survived++;
  }
  const concurrency = Math.max(1, Number(values.jobs) || 1);
  const findings = await findAll(simulated, concurrency, ({ bug, seed, oracle, seconds }) => {
    const how = `--profile ${bug.profile} --seed ${seed}`;
    say(bug.name, seconds, seed === null ? `SURVIVED: ${oracle}` : `${how}: ${oracle}`);
    if (seed === null) survived++;
  });
  if (findings.length > 0) console.log(`\n${tableOf(findings)}\n`);
} finally {
  plantation.remove();
}
console.log(`${all.length - survived} of ${all.length} planted bugs were caught.`);
console.log(totalLine({ passed: all.length - survived, failed: survived, skipped: 0 }));
process.exitCode = survived === 0 ? 0 : 1;

function say(name: string, seconds: number, verdict: string): void {
  console.log(`${name.padEnd(width)}  ${seconds.toFixed(1).padStart(5)} s  ${verdict}`);
}
