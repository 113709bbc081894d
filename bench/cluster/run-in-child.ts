/** Runs a client of the suite in a process of its own. */
import { entryUrl, IsolatedProcess, runIsolated, type Sample } from '../harness/index.ts';
import type { AccountSamples, AccountsRun } from './accounts-run.ts';
import type { ClientRun } from './client-run.ts';
import type { LoneRun } from './lone-run.ts';
import type { OfferRun } from './rates-run.ts';
import type { HandshakeRun, PacedRun } from './secure-run.ts';
import type { SteadyRun } from './steady-run.ts';
import type { YcsbRun } from './ycsb-run.ts';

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
  return new IsolatedProcess({ entry: entryUrl('../cluster/child.ts'), name: `cluster ${name}` });
}

function inChild<T>(request: ChildRun, name: string): Promise<T> {
  return runIsolated({ entry: entryUrl('../cluster/child.ts'), request, name: `cluster ${name}` });
}
