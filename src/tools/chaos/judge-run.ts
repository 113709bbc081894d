/** The end of a run: every checker judges its history, and the records become a report. */
import { errorCodes, isThemisError, messageOf, untilAborted } from '../../runtime/base/index.ts';
import { compareKeysWithHistory } from './compare-keys.ts';
import { evidenceOf } from './evidence.ts';
import type { ChaosResult } from './report/page.ts';
import {
  type ChaosCheck,
  type ChaosReport,
  checkOf,
  figuresOf,
  inconclusive,
  worstOf,
} from './report/run-report.ts';
import { timelineOf } from './report/timeline.ts';
import type { Clients } from './rig/clients.ts';
import type { HostEvent } from './rig/own-cluster.ts';
import type { Site } from './rig/site.ts';
import type { ChaosSettings } from './run-settings.ts';
import type { FaultSpan } from './scenarios/stage.ts';
import { allWorkloads } from './workloads/all-workloads.ts';
import {
  type CallTiming,
  isDefect,
  type WorkloadContext,
  type WorkloadEnding,
} from './workloads/workload.ts';
import { type WorkloadName, workloadNames } from './workloads/workload-names.ts';

export interface EndedChaosRun {
  /** Null when run against the user's own cluster, whose endpoints are the summary. */
  readonly name: string | null;
  readonly summary: string;
  readonly settings: ChaosSettings;
  readonly site: Site;
  readonly clients: Clients;
  readonly place: WorkloadContext;
  /** The period in which clients made calls, on the machine's monotonic clock. */
  readonly startMs: number;
  readonly endMs: number;
  readonly spans?: readonly FaultSpan[];
  readonly events?: readonly HostEvent[];
  readonly isSmooth?: boolean;
  /** The check of the run itself: the scenario's steps, or whether the cluster settled. */
  readonly course: ChaosCheck;
  /** Null if the run has no replicas that it can compare. */
  readonly replicas: ChaosCheck | null;
}

/** A failed step is a violation; the histories are still checked. */
export async function attempt(site: Site, violations: string[], step: () => Promise<void>) {
  try {
    await step();
  } catch (error) {
    if (site.deps.signal.aborted) site.throwIfEnded();
    violations.push(messageOf(error));
  }
}

/** Throws THEMIS_ABORTED. */
export async function judgeRun(run: EndedChaosRun): Promise<ChaosResult> {
  const { site, clients, place, startMs, spans = [] } = run;
  const { seed, seconds, isKept } = run.settings;
  site.deps.note('judging the histories');
  const judging = judgeHistories(run);
  const judged = await untilAborted(site.deps.signal, judging);
  site.throwIfEnded();
  const since = (ms: number): number => Math.round(10 * (ms - startMs)) / 10;
  const shifted = <T extends { startMs: number; endMs: number }>(one: T): T => {
    return { ...one, startMs: since(one.startMs), endMs: since(one.endMs) };
  };
  const all = clients.records<CallTiming>('calls').map(shifted);
  const calls = workloadNames.flatMap((name) => all.filter(({ workload }) => workload === name));
  const errors = calls.flatMap(({ workload, fault }) => {
    const isWrong =
      fault !== undefined && ((run.isSmooth && workload === 'writes') || isDefect(fault));
    return isWrong ? [`a call of ${workload} failed with ${fault.code}: ${fault.text}`] : [];
  });
  const checks = [
    ...judged,
    ...(run.replicas === null ? [] : [run.replicas]),
    ...[checkOf('errors', errors), checkOf('processes', site.crashes), run.course],
  ];
  const report: ChaosReport = {
    scenario: run.name,
    summary: run.summary,
    seed,
    seconds,
    folder: isKept ? site.folder : null,
    protocol: place.protocol,
    verdict: worstOf(checks),
    ...figuresOf(calls, spans.map(shifted), since(run.endMs)),
    checks,
  };
  const events = (run.events ?? []).map((event) => ({ ...event, atMs: since(event.atMs) }));
  return { report, timeline: timelineOf(report, calls, events) };
}

function judgeHistories({ site, clients, place, settings }: EndedChaosRun): Promise<ChaosCheck[]> {
  const ending: WorkloadEnding = {
    ...place,
    records: (source) => clients.records(source),
    comesTrue: (holds) => site.comesTrue(holds),
  };
  const judge = async (name: WorkloadName | 'keys'): Promise<ChaosCheck> => {
    try {
      if (name === 'keys') return await compareKeysWithHistory(ending);
      const violations = await allWorkloads[name].judge(clients.records(name), ending);
      return checkOf(name, violations, evidenceOf(name, clients));
    } catch (error) {
      const isLoss = isThemisError(error) && errorCodes[error.code].status === 'DATA_LOSS';
      return isLoss ? checkOf(name, [error.message]) : inconclusive(name, messageOf(error));
    }
  };
  return Promise.all([...settings.workloads, 'keys' as const].map(judge));
}
