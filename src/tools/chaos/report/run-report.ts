/** The result of a run as plain data, and statistics of what its clients observed. */

import type { ProtocolName } from '../../../protocols/transaction/index.ts';
import type { FaultSpan } from '../scenarios/stage.ts';
import type { CallTiming } from '../workloads/workload.ts';
import type { WorkloadName } from '../workloads/workload-names.ts';

/** `inconclusive`: no violation was found, but a check lacks evidence or could not finish. */
export type ChaosVerdict = 'passed' | 'failed' | 'inconclusive';

/** How often a check has met a situation in which it could have found a violation. */
export interface Evidence {
  readonly what: string;
  readonly found: number;
  readonly needed: number;
  /** For an aimed fault, how often it was tried; `found` counts its hits. */
  readonly tries: number | null;
}

export interface ChaosCheck {
  /** A workload, or `keys`, `replicas`, `errors`, `processes`, `scenario`. */
  readonly name: string;
  readonly verdict: ChaosVerdict;
  readonly violations: number;
  /** The first violations, or the reason for `inconclusive`. */
  readonly texts: readonly string[];
  readonly evidence: readonly Evidence[];
}

/** Times count from the clients' first call. */
export interface ReportedFault extends Readonly<FaultSpan> {
  /** The longest time without an acknowledged write, between this fault's start and the next's. */
  readonly gapMs: number;
  /** The calls that were under way at its start, and that a surviving client has recorded. */
  readonly callsHit: number;
}

export interface WorkloadFigures {
  readonly name: WorkloadName;
  readonly answered: number;
  readonly refused: number;
  readonly unknown: number;
  readonly medianMs: number;
  readonly p99Ms: number;
  readonly slowestMs: number;
}

export interface ChaosReport {
  /** Null when run against the user's own cluster. */
  readonly scenario: string | null;
  readonly summary: string;
  readonly seed: number;
  readonly seconds: number;
  readonly protocol: ProtocolName;
  readonly verdict: ChaosVerdict;
  readonly durationMs: number;
  /** The share of the time outside of outages. */
  readonly availability: number;
  readonly longestGapMs: number;
  /** Gaps of more than `outageMsMin` between two acknowledged writes. */
  readonly outages: readonly WriteGap[];
  readonly faults: readonly ReportedFault[];
  readonly workloads: readonly WorkloadFigures[];
  /** Failed calls by their code, with one message each. */
  readonly errors: readonly { code: string; count: number; message: string }[];
  readonly checks: readonly ChaosCheck[];
  /** The folder with histories and nodes, if it was kept. */
  readonly folder: string | null;
}

export interface WriteGap {
  readonly startMs: number;
  readonly endMs: number;
}

export const outageMsMin = 500;
const textsMax = 5;

export function isLacking({ found, needed }: Evidence): boolean {
  return found < needed;
}

/** A violation fails the check, whatever evidence it lacks. */
export function checkOf(
  name: string,
  violations: readonly string[],
  evidence: readonly Evidence[] = [],
): ChaosCheck {
  const check = { name, violations: violations.length, evidence };
  if (violations.length > 0)
    return { ...check, verdict: 'failed', texts: violations.slice(0, textsMax) };
  const texts = evidence.filter(isLacking).map(({ what, found, needed }) => {
    return `${what}: ${found} of the ${needed} that a pass needs; raise --extra-seconds`;
  });
  return { ...check, verdict: texts.length > 0 ? 'inconclusive' : 'passed', texts };
}

export function inconclusive(name: string, reason: string): ChaosCheck {
  return { name, verdict: 'inconclusive', violations: 0, texts: [reason], evidence: [] };
}

export function worstOf(parts: readonly { readonly verdict: ChaosVerdict }[]): ChaosVerdict {
  const verdicts = new Set(parts.map(({ verdict }) => verdict));
  return (['failed', 'inconclusive'] as const).find((one) => verdicts.has(one)) ?? 'passed';
}

/** All times count from the start of the run. */
export function figuresOf(
  calls: readonly CallTiming[],
  spans: readonly FaultSpan[],
  durationMs: number,
) {
  const gaps = gapsOf(calls, durationMs);
  const outages = gaps.filter((gap) => lengthOf(gap) > outageMsMin);
  const faults = spans.map((span): ReportedFault => {
    const nextMs = spans.find(({ startMs }) => startMs >= span.endMs)?.startMs ?? durationMs;
    const own = gaps.filter(({ startMs, endMs }) => endMs > span.startMs && startMs < nextMs);
    const hit = calls.filter(
      ({ startMs, endMs }) => startMs <= span.startMs && span.startMs < endMs,
    );
    return { ...span, gapMs: longestOf(own), callsHit: hit.length };
  });
  const failures = calls.flatMap(({ fault }) => fault ?? []);
  return {
    durationMs,
    availability: 1 - outages.reduce((sum, gap) => sum + lengthOf(gap), 0) / durationMs,
    longestGapMs: longestOf(gaps),
    outages,
    faults,
    workloads: [...Map.groupBy(calls, ({ workload }) => workload)].map(workloadFigures),
    errors: [...Map.groupBy(failures, ({ code }) => code ?? 'no code')].map(([code, own]) => {
      return { code, count: own.length, message: own[0]?.text ?? '' };
    }),
  };
}

function gapsOf(calls: readonly CallTiming[], durationMs: number): WriteGap[] {
  const times = calls
    .filter(({ workload, outcome }) => workload === 'writes' && outcome === 'answered')
    .map(({ endMs }) => endMs)
    .filter((ms) => ms < durationMs)
    .sort((a, b) => a - b);
  return [...times, durationMs].map((endMs, at) => ({ startMs: times[at - 1] ?? 0, endMs }));
}

function workloadFigures([name, calls]: [WorkloadName, CallTiming[]]): WorkloadFigures {
  const times = calls.map(lengthOf).sort((a, b) => a - b);
  const quantile = (share: number) => times[Math.ceil(share * times.length) - 1] ?? 0;
  const count = (wanted: string) => calls.filter(({ outcome }) => outcome === wanted).length;
  return {
    name,
    answered: count('answered'),
    refused: count('refused'),
    unknown: count('unknown'),
    medianMs: quantile(0.5),
    p99Ms: quantile(0.99),
    slowestMs: quantile(1),
  };
}

export function lengthOf({ startMs, endMs }: WriteGap): number {
  return endMs - startMs;
}

function longestOf(gaps: readonly WriteGap[]): number {
  return gaps.reduce((longest, gap) => Math.max(longest, lengthOf(gap)), 0);
}
