/** Runs a client of the suite in a process of its own. */
import { entryUrl, IsolatedProcess, runIsolated, type Sample } from '../harness/index.js';
import type { AccountSamples, AccountsRun } from './accounts-run.js';
import type { ClientRun } from './client-run.js';
import type { LoneRun } from './lone-run.js';
import type { OfferRun } from './rates-run.js';
import type { HandshakeRun, PacedRun } from './secure-run.js';
import type { SteadyRun } from './steady-run.js';
import type { YcsbRun } from './ycsb-run.js';

type SampledRun = ClientRun | YcsbRun | PacedRun | HandshakeRun | SteadyRun;
export type ChildRun = SampledRun | AccountsRun | LoneRun | OfferRun;

export function runInChild(request: SampledRun, name: string): Promise<Sample> {
  return inChild(request, name);
}

export function runAccountsInChild(request: AccountsRun): Promise<AccountSamples> {
  return inChild(request, request.workload);
}

/** A client that keeps its connection and its compiled code from one request to the next. */
export function startChild(name: string): IsolatedProcess<LoneRun | OfferRun> {
  return new IsolatedProcess({ entry: entryUrl('../cluster/child.js'), name: `cluster ${name}` });
}

function inChild<T>(request: ChildRun, name: string): Promise<T> {
  return runIsolated({ entry: entryUrl('../cluster/child.js'), request, name: `cluster ${name}` });
}
