/** The entry of a process that uses a store: one behind connections, or one of its own. */
import { serveIsolated } from '../harness/index.js';
import { runAccounts } from './accounts-run.js';
import { runClient } from './client-run.js';
import { runLone } from './lone-run.js';
import { runOffer } from './rates-run.js';
import type { ChildRun } from './run-in-child.js';
import { runHandshakes, runPaced } from './secure-run.js';
import { runSteady } from './steady-run.js';
import { runYcsb } from './ycsb-run.js';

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
