/**
 * Suite `cluster`: nodes and their clients as processes of their own, on one disk, beside members
 * of etcd. Both clusters run all the time, and are loaded in turns.
 */
import { chosenOf, emptyResult, inFolder, type SuiteResult } from '../harness/index.js';
import { ycsbWorkloads } from '../kv/index.js';
import { accountWorkloads } from './accounts-run.js';
import { measureAccounts } from './accounts-suite.js';
import { measureCalls } from './calls.js';
import { measureFailover } from './failover.js';
import { measureIdle, measureMemory } from './footprint.js';
import { measureOne, measureYcsb } from './forms.js';
import { measureLeaderFaults } from './kills.js';
import { measureLone } from './lone.js';
import type { ClusterOptions } from './options.js';
import { measureRates } from './rates.js';
import { measureRestore } from './restore.js';
import { measureSecure } from './secure.js';
import { measureSteady } from './steady.js';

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
