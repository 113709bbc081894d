/** Plays a scenario on a cluster of its own: start, rounds of faults, recovery, verdict. */

import { messageOf, untilAborted } from '../../runtime/base/index.js';
import { machineMs } from '../../runtime/io/index.js';
import { judgeRun } from './judge-run.js';
import type { ChaosResult } from './report/page.js';
import { checkOf } from './report/run-report.js';
import type { ThemisProgram } from './rig/child-program.js';
import { Clients, clientHosts } from './rig/clients.js';
import { founders, OwnCluster } from './rig/own-cluster.js';
import type { ChaosDeps } from './rig/site.js';
import { beginRun, type ChaosSettings } from './run-settings.js';
import { type ChaosScenario, Stage, type StageDeps } from './scenarios/stage.js';
import { placeIn } from './workloads/all-workloads.js';
import { workloadNames } from './workloads/workload-names.js';

const roundSeconds = 5;

/**
 * `from` starts the release that an upgrade begins with. Throws THEMIS_ABORTED, and
 * THEMIS_TASK_FAILED or THEMIS_DEADLINE_EXCEEDED when nodes or clients do not start.
 */
export async function runScenario(
  scenario: ChaosScenario,
  settings: ChaosSettings & { readonly from: ThemisProgram | null },
  deps: ChaosDeps,
): Promise<ChaosResult> {
  const { seed, seconds, from } = settings;
  const { site, shared } = beginRun(settings, deps, scenario.name);
  const workloads = workloadNames.filter((name) => {
    const isChosen = settings.workloads.includes(name) && !scenario.without?.includes(name);
    return isChosen || name === scenario.needs;
  });
  let cluster: OwnCluster | null = null;
  try {
    deps.note(`starting three nodes and three clients in ${site.folder}`);
    cluster = await OwnCluster.prepare(site, founders.length + (scenario.moreAddresses ?? 0));
    const program = scenario.isUpgrade ? (from ?? undefined) : undefined;
    await cluster.start(founders, { program, flags: scenario.flags?.(site) ?? [] });
    await cluster.healthy();
    const { addresses: endpoints, certificates, events } = cluster;
    const clients = new Clients(site, { ...shared, endpoints, certificates, workloads, seed });
    for (const host of clientHosts) await cluster.route(host);
    await Promise.all(clientHosts.map((host) => clients.start(host)));
    const place = placeIn(await cluster.operator(), shared);
    const wanted = Math.max(1, Math.floor(seconds / roundSeconds));
    const rounds = Math.min(wanted, scenario.roundsMax ?? wanted);
    const roundMs = 1000 * Math.min(seconds / rounds, 2 * roundSeconds);
    const stage: StageDeps = {
      site,
      cluster,
      clients,
      place,
      seed,
      roundMs,
      spans: [],
      violations: [],
    };
    const startMs = machineMs();
    await attempt(stage, () => play(scenario, stage, rounds, seconds * 1000));
    const endMs = machineMs();
    site.endsAtCrash = false;
    await attempt(stage, () => settle(stage));
    const folder = settings.isKept ? site.folder : null;
    const about = { scenario: scenario.name, summary: scenario.summary, seed, seconds, folder };
    const [isSmooth, course] = [scenario.isSmooth === true, checkOf('scenario', stage.violations)];
    const judging = judgeRun({
      ...stage,
      about,
      workloads,
      startMs,
      endMs,
      events,
      isSmooth,
      course,
    });
    return await untilAborted(deps.signal, judging);
  } finally {
    await cluster?.close();
    await site.close();
  }
}

async function play(scenario: ChaosScenario, deps: StageDeps, rounds: number, lengthMs: number) {
  const { site, cluster, clients, roundMs } = deps;
  const startMs = machineMs();
  const sleepUntil = (ms: number) => site.sleep(startMs + ms - machineMs());
  await clients.work();
  await clients.writesGoOn();
  for (let round = 0; round < rounds; round++) {
    const stage = new Stage(deps, round);
    await sleepUntil((round * lengthMs) / rounds + roundMs * (0.1 + 0.15 * stage.random.float()));
    await scenario.round(stage);
    await Promise.all([cluster.healthy(), clients.writesGoOn()]);
  }
  await sleepUntil(lengthMs);
}

async function settle({ site, cluster, clients, place }: StageDeps): Promise<void> {
  cluster.links.heal();
  await clients.rest();
  const isIdle = async () => (await place.db.transactions.list()).length === 0;
  await site.until('every transaction has ended', isIdle);
}

/** A failed step is a violation; the histories are still checked. */
async function attempt({ site, violations }: StageDeps, step: () => Promise<void>): Promise<void> {
  try {
    await step();
  } catch (error) {
    if (site.deps.signal.aborted) site.throwIfEnded();
    violations.push(messageOf(error));
  }
}
