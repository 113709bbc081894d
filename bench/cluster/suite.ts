/**
 * Suite `cluster`: nodes and their clients as processes of their own, on one disk, beside members
 * of etcd. Both clusters run all the time, and are loaded in turns.
 */
import { chosenOf, emptyResult, inFolder, type SuiteResult } from '../harness/index.ts';
import { ycsbWorkloads } from '../kv/index.ts';
import { accountWorkloads } from './accounts-run.ts';
import { measureAccounts } from './accounts-suite.ts';
import { measureCalls } from './calls.ts';
import { measureFailover } from './failover.ts';
import { measureIdle, measureMemory } from './footprint.ts';
import { measureOne, measureYcsb } from './forms.ts';
import { measureLeaderFaults } from './kills.ts';
import { measureLone } from './lone.ts';
import type { ClusterOptions } from './options.ts';
import { measureRates } from './rates.ts';
import { measureRestore } from './restore.ts';
import { measureSecure } from './secure.ts';
import { measureSteady } from './steady.ts';

/** Adds the rows of `options.workloads` to the result. */
type Measure = (options: ClusterOptions, result: SuiteResult) => Promise<void>;

/** The workloads of one line share their nodes. */
const groups: readonly (readonly [readonly string[], Measure])[] = [
  [['put', 'get', 'paced'], measureCalls],
  [accountWorkloads, measureAccounts],
  [['one'], measureOne],
  [['secure', 'secure-one'], measureSecure],
  [['steady'], measureSteady],
  [['rates'], measureRates],
  [['lone'], measureLone],
  [['memory'], measureMemory],
  [['idle'], measureIdle],
  [['kill'], measureLeaderFaults('kill')],
  [['freeze'], measureLeaderFaults('freeze')],
  [['failover'], measureFailover],
  [['restore'], measureRestore],
  [ycsbWorkloads.map(({ name }) => name), measureYcsb],
];
const byDefault = ['put', 'get', ...accountWorkloads, 'one'];

export async function runClusterSuite(options: ClusterOptions): Promise<SuiteResult> {
  const all = groups.flatMap(([names]) => names);
  const chosen = chosenOf(all, options.workloads, byDefault);
  const result = emptyResult();
  for (const [names, measure] of groups) {
    const workloads = names.filter((name) => chosen.includes(name));
    if (workloads.length === 0) continue;
    await inFolder(options.folder, (folder) => measure({ ...options, folder, workloads }, result));
  }
  return result;
}
