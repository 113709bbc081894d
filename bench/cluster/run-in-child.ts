/** Runs a client of the suite in a process of its own. */
import { entryUrl, runIsolated, type Sample } from '../harness/index.js';
import type { AccountSamples, AccountsRun } from './accounts-run.js';
import type { ClientRun } from './client-run.js';
import type { HandshakeRun, PacedRun } from './secure-run.js';
import type { YcsbRun } from './ycsb-run.js';

type SampledRun = ClientRun | YcsbRun | PacedRun | HandshakeRun;
export type ChildRun = SampledRun | AccountsRun;

export async function runInChild(request: SampledRun, name: string): Promise<Sample> {
  return (await inChild(request, name)) as Sample;
}

export async function runAccountsInChild(request: AccountsRun): Promise<AccountSamples> {
  return (await inChild(request, request.workload)) as AccountSamples;
}

function inChild(request: ChildRun, name: string): Promise<unknown> {
  return runIsolated({ entry: entryUrl('../cluster/child.js'), request, name: `cluster ${name}` });
}
