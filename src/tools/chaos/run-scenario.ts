/** Plays a scenario on a cluster of its own: start, rounds of faults, recovery, verdict. */

import { machineMs } from '../../runtime/io/index.ts';
import { compareAllReplicas } from './compare-replicas.ts';
import { evidenceOf, prolong, showViolation } from './evidence.ts';
import { attempt, judgeRun } from './judge-run.ts';
import type { ChaosResult } from './report/page.ts';
import { checkOf, type Evidence } from './report/run-report.ts';
import type { ThemisProgram } from './rig/child-program.ts';
import { Clients, clientHosts } from './rig/clients.ts';
import { founders, OwnCluster } from './rig/own-cluster.ts';
import type { ChaosDeps } from './rig/site.ts';
import { beginRun, type ChaosSettings } from './run-settings.ts';
import { runShared } from './run-shared.ts';
import {
  type ChaosScenario,
  type ListedScenario,
  Stage,
  type StageDeps,
} from './scenarios/stage.ts';
import { placeIn, prefixesOfRun } from './workloads/all-workloads.ts';
import { workloadNames } from './workloads/workload-names.ts';

const roundSeconds = 5;
/** A change of leader can leave a comparison of the replicas incomplete. */
const comparisonsMax = 3;

/**
 * `from` starts the release that an upgrade begins with. Throws THEMIS_ABORTED, and
 * THEMIS_TASK_FAILED or THEMIS_DEADLINE_EXCEEDED when nodes or clients do not start.
 */
export async function runScenario(
  scenario: ListedScenario,
  settings: ChaosSettings & { readonly from: ThemisProgram | null },
  deps: ChaosDeps,
): Promise<ChaosResult> {
  if (!('round' in scenario)) return runShared(scenario, settings, deps);
  const { seed, seconds, from } = settings;
  const { site, shared } = beginRun(settings, deps, scenario.name);
  const workloads = workloadNames.filter((name) => {
    const isChosen = settings.workloads.includes(name) && !scenario.without?.includes(name);
    return isChosen || name === scenario.needs;
  });
  const played = { ...settings, workloads };
  let cluster: OwnCluster | null = null;
  try {
    const first = scenario.isSpread ? [...founders, 'node-4'] : founders;
    deps.note(`starting ${first.length} nodes and ${clientHosts.length} clients in ${site.folder}`);
    cluster = await OwnCluster.prepare(site, first, scenario.moreAddresses ?? 0);
    const program = scenario.isUpgrade ? (from ?? undefined) : undefined;
    const clientRelease = program?.at(-1);
    cluster.clientRelease = clientRelease;
    await cluster.start(first, { program, flags: scenario.flags?.(site) ?? [] });
    await cluster.healthy();
    const { addresses: endpoints, certificates, events } = cluster;
    const job = { ...shared, endpoints, certificates, workloads, seed, clientRelease };
    const clients = new Clients(site, job);
    for (const host of clientHosts) await cluster.route(host);
    await clients.startAll();
    const place = placeIn(await cluster.operator(), shared, clients.operatorHistory);
    const roundMs = 1000 * Math.min(seconds / roundsOf(scenario, seconds), 2 * roundSeconds);
    const records = { spans: [], shots: [], violations: [], earlyHits: site.hits.length };
    const stage: StageDeps = { site, cluster, clients, place, seed, roundMs, ...records };
    const startMs = machineMs();
    await attempt(site, stage.violations, () => play(scenario, stage, played));
    const endMs = machineMs();
    site.endsAtCrash = false;
    await attempt(site, stage.violations, () => settle(stage));
    const course = checkOf('scenario', stage.violations, evidenceOfFaults(scenario, stage));
    const run = { ...scenario, ...stage, settings: played, startMs, endMs, events, course };
    const attempts = course.verdict === 'failed' ? 1 : comparisonsMax;
    const replicas = await compareAllReplicas(site, cluster.reach(), attempts);
    return await judgeRun({ ...run, replicas });
  } finally {
    await cluster?.close();
    await site.close();
  }
}

function roundsOf(
  { roundsMin = 1, roundsMax = Number.POSITIVE_INFINITY }: ChaosScenario,
  seconds: number,
): number {
  return Math.min(roundsMax, Math.max(roundsMin, Math.floor(seconds / roundSeconds)));
}

/** Plays the planned rounds, and further ones while evidence is missing. A violation ends both. */
async function play(scenario: ChaosScenario, deps: StageDeps, settings: ChaosSettings) {
  const { site, cluster, clients, roundMs } = deps;
  const { seconds, extraSeconds, workloads } = settings;
  const [startMs, lengthMs, rounds] = [machineMs(), seconds * 1000, roundsOf(scenario, seconds)];
  const sleepUntil = (ms: number) => site.sleep(startMs + ms - machineMs());
  const isViolated = () => deps.violations.length > 0 || showViolation(workloads, clients);
  let round = 0;
  const playRound = async (): Promise<void> => {
    const stage = new Stage(deps, round++);
    const plannedMs = (Math.min(stage.round, rounds - 1) * lengthMs) / rounds;
    await sleepUntil(plannedMs + roundMs * (0.1 + 0.15 * stage.random.float()));
    await scenario.round(stage);
    await Promise.all([cluster.healthy(), clients.writesGoOn()]);
  };
  await clients.work();
  await clients.writesGoOn();
  while (round < rounds && !isViolated()) await playRound();
  if (isViolated()) return;
  await sleepUntil(lengthMs);
  const evidence = () => [
    ...workloads.flatMap((name) => evidenceOf(name, clients)),
    ...evidenceOfFaults(scenario, deps),
  ];
  const nextRound = () => (round === scenario.roundsMax ? null : playRound());
  await prolong(site, { evidence, isViolated, nextRound }, extraSeconds * 1000);
}

function evidenceOfFaults({ aim, probes = [] }: ChaosScenario, deps: StageDeps): Evidence[] {
  const { shots, site, cluster, earlyHits } = deps;
  const hits = [...site.hits.slice(earlyHits), ...cluster.events.map(({ event }) => event)];
  const found = shots.filter((isHit) => isHit()).length;
  return [
    ...(aim === undefined ? [] : [{ ...aim, found, tries: shots.length }]),
    ...probes.map((probe) => {
      const { length } = hits.filter((hit) => hit === probe);
      return { what: `hits of "${probe}"`, found: length, needed: 1, tries: null };
    }),
  ];
}

async function settle({ site, cluster, clients, place, violations }: StageDeps): Promise<void> {
  cluster.links.heal();
  await clients.finish();
  const isIdle = async () => (await place.db.transactions.list()).length === 0;
  await site.until('every transaction has ended', isIdle);
  const prefixes = prefixesOfRun(place.name);
  const keys = await site.retried('all keys are listed', () => place.db.keys().all());
  const strays = keys.filter((key) => !prefixes.some((prefix) => key.startsWith(prefix)));
  violations.push(...strays.map((key) => `No client has written ${JSON.stringify(key)}.`));
}
