/**
 * `npm run test:release [-- words --builds folder]`: the current build beside the previous release,
 * in real processes. Words choose the scenarios whose names contain all of them. The build of the
 * release is kept in the folder, by default `build/`.
 *
 * Exit code 0: at least one scenario ran and none failed. 1: otherwise. 2: no release to test with.
 */
import { rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { previousRelease } from '../../src/protocols/metadata/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { holdDist } from '../runner/hold-dist.ts';
import { totalLine } from '../runner/report.ts';
import { type Builds, currentBuild, releaseBuild } from './builds.ts';
import { releaseNamed } from './folders/catalog.ts';
import { killAll } from './processes.ts';
import { type Scenario, scenarios } from './scenarios.ts';

async function passes(name: string, scenario: Scenario, builds: Builds): Promise<boolean> {
  const root = temporaryFolder();
  const began = performance.now();
  const seconds = (): string => `${((performance.now() - began) / 1000).toFixed(1)} s`.padStart(8);
  try {
    await scenario(builds, root);
    console.log(`ok   ${seconds()}  ${name}`);
    return true;
  } catch (error) {
    console.log(`FAIL ${seconds()}  ${name}\n${error instanceof Error ? error.stack : error}`);
    return false;
  } finally {
    await killAll();
    rmSync(root, { recursive: true, force: true });
  }
}

holdDist();

// A listener of `exit` removes the folders, which fails while a process writes to them.
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.once(signal, () => void killAll().finally(() => process.exit(1)));
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { builds: { type: 'string' } },
});
try {
  const cache = values.builds === undefined ? undefined : resolve(values.builds);
  const release = releaseBuild(releaseNamed(previousRelease.version), cache);
  const builds = { release, current: currentBuild() };
  const totals = { passed: 0, failed: 0, skipped: 0 };
  for (const [name, scenario] of Object.entries(scenarios)) {
    if (!positionals.every((word) => name.includes(word))) continue;
    totals[(await passes(name, scenario, builds)) ? 'passed' : 'failed']++;
  }
  console.log(totalLine(totals));
  process.exitCode = totals.failed === 0 && totals.passed > 0 ? 0 : 1;
} catch (error) {
  if (!(error instanceof RangeError)) throw error;
  console.error(error.message);
  process.exitCode = 2;
}
