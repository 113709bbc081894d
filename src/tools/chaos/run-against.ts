/** Runs workloads and checkers against the user's own cluster; the user injects the faults. */

import { connectWithin } from '../../api/client/index.ts';
import type { Themis } from '../../api/database/index.ts';
import { isThemisError, messageOf, must, untilAborted } from '../../runtime/base/index.ts';
import { machineMs, within } from '../../runtime/io/index.ts';
import { type NodesClock, rangeOf } from '../checker/index.ts';
import { compareAllReplicas } from './compare-replicas.ts';
import { evidenceOf, prolong, showViolation } from './evidence.ts';
import { judgeRun } from './judge-run.ts';
import type { ChaosResult } from './report/page.ts';
import { type ChaosCheck, checkOf, inconclusive } from './report/run-report.ts';
import { Clients } from './rig/clients.ts';
import { type ChaosDeps, chaosWaitMsMax, type Site } from './rig/site.ts';
import { beginRun, type ChaosSettings } from './run-settings.ts';
import { placeIn, prefixesOfRun } from './workloads/all-workloads.ts';
import type { WorkloadKeys } from './workloads/reads.ts';
import type { WorkloadContext } from './workloads/workload.ts';

export interface UserCluster {
  readonly endpoints: string;
  /** Null: without encryption. */
  readonly certificates: string | null;
}

const dismissalMsMax = 6_000;
const removalMsMax = 15_000;
/** By how much the clocks of the nodes may differ, and drift from this machine's during a run. */
const skewMsMax = 250;
const sampleTtlMs = 3_600_000;

/** Throws THEMIS_ABORTED, and the errors of `connect` and of a first write. */
export async function runAgainst(
  { endpoints, certificates }: UserCluster,
  settings: ChaosSettings,
  deps: ChaosDeps,
): Promise<ChaosResult> {
  const { seed, seconds, workloads } = settings;
  const { site, shared } = beginRun(settings, deps, '');
  let clients: Clients | null = null;
  let db: Themis | null = null;
  try {
    const access = certificates === null ? { insecure: true } : { certificates };
    const options = { ...access, timeoutMs: chaosWaitMsMax };
    const connectMs = machineMs();
    const connecting = connectWithin<string, string>(endpoints, options, 0);
    db = await untilAborted(deps.signal, connecting);
    // Fails at once for a certificate that may not write.
    const nodesClock = await untilAborted(
      deps.signal,
      sampleClock(db.sublevel(shared.name), connectMs),
    );
    const job = { ...shared, endpoints, certificates, workloads, seed, nodesClock };
    clients = new Clients(site, job);
    const place = placeIn(db, job, clients.operatorHistory);
    await clients.startAll();
    const startMs = machineMs();
    await clients.work();
    deps.note(`clients work for ${seconds} s in the keys !${shared.name}!; cause your faults now`);
    site.endsAtCrash = false;
    await site.sleep(seconds * 1000);
    await gather(site, clients, settings);
    const endMs = machineMs();
    const course = await settle(site, clients, place);
    const replicas = await compareIfPossible(site, { endpoints, certificates });
    const about = { name: null, summary: endpoints, settings, replicas };
    return await judgeRun({ ...about, site, clients, place, startMs, endMs, course });
  } finally {
    // After Ctrl-C, no call may outlast the removal of the keys, and no saga stay unfinished.
    await clients?.dismiss(dismissalMsMax);
    await site.close();
    if (db !== null) await removeKeys(db, shared.name, deps).finally(() => db?.close());
  }
}

/** A TTL counts from the nodes' clock, which the client has asked for since `connectMs`. */
async function sampleClock(keys: WorkloadKeys, connectMs: number): Promise<NodesClock> {
  const putMs = machineMs();
  await keys.put('clock', '', { ttlMs: sampleTtlMs });
  const doneMs = machineMs();
  const expiresMs = must((await keys.getEntry('clock'))?.expiresMs, 'the value has a time');
  await keys.del('clock');
  const errorMs = doneMs - connectMs + (doneMs - putMs) + skewMsMax;
  return { offsetMs: expiresMs - sampleTtlMs - putMs, errorMs };
}

function gather(site: Site, clients: Clients, { workloads, extraSeconds }: ChaosSettings) {
  const progress = {
    evidence: () => workloads.flatMap((name) => evidenceOf(name, clients)),
    isViolated: () => showViolation(workloads, clients),
    nextRound: () => null,
  };
  return prolong(site, progress, extraSeconds * 1000);
}

/** An unresponsive cluster is not a violation here: the user's fault may still be active. */
async function settle(
  site: Site,
  clients: Clients,
  { keys }: WorkloadContext,
): Promise<ChaosCheck> {
  site.deps.note('the time is over; end your faults');
  try {
    await clients.finish();
    await site.retried('every shard answers', () => keys.iterator({ limit: 1 }).all());
    return checkOf('scenario', []);
  } catch (error) {
    if (!isThemisError(error, 'THEMIS_DEADLINE_EXCEEDED')) throw error;
    return inconclusive('scenario', error.message);
  }
}

/** The certificate may lack the role `admin`, a node may still be down, or the data be too large. */
async function compareIfPossible(site: Site, { endpoints, certificates }: UserCluster) {
  const access = certificates === null ? ['--insecure'] : ['--certs', certificates];
  const check = await compareAllReplicas(site, ['--endpoints', endpoints, ...access], 1);
  if (check.verdict !== 'inconclusive') return check;
  site.deps.note(`the replicas were not compared: ${check.texts.join(' ')}`);
  return null;
}

async function removeKeys(db: Themis, name: string, { timers, note }: ChaosDeps): Promise<void> {
  const clears = prefixesOfRun(name).map((prefix) => db.clear(rangeOf(prefix)));
  const removed = Promise.all(clears).then(() => null, messageOf);
  const problem = await within(timers, removalMsMax, removed, () => 'the cluster does not answer');
  if (problem !== null) note(`keys that contain ${name} may be left: ${problem}`);
}
