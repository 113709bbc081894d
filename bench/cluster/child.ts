/** The entry of a process that uses a store: one behind connections, or one of its own. */
import { serveIsolated } from '../harness/index.ts';
import { runAccounts } from './accounts-run.ts';
import { runClient } from './client-run.ts';
import { runLone } from './lone-run.ts';
import { runOffer } from './rates-run.ts';
import type { ChildRun } from './run-in-child.ts';
import { runHandshakes, runPaced } from './secure-run.ts';
import { runSteady } from './steady-run.ts';
import { runYcsb } from './ycsb-run.ts';

serveIsolated((request) => {
  const run = request as ChildRun;
  if ('lone' in run) return runLone(run);
  if ('offered' in run) return runOffer(run);
  if ('accounts' in run) return runAccounts(run);
  if ('ycsb' in run) return runYcsb(run);
  if ('product' in run) return runSteady(run);
  if ('putsPerSecond' in run) return runPaced(run);
  return 'atOnce' in run ? runHandshakes(run) : runClient(run);
});
