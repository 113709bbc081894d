/** Counts the evidence of a run's checks, and prolongs the run while some of it is missing. */
import { machineMs } from '../../runtime/io/index.ts';
import { type Evidence, isLacking } from './report/run-report.ts';
import type { Clients } from './rig/clients.ts';
import { allWorkloads } from './workloads/all-workloads.ts';
import type { WorkloadName } from './workloads/workload-names.ts';

type ClientRecords = Pick<Clients, 'records'>;

interface ChaosSite {
  readonly deps: { readonly note: (line: string) => void };
  sleep(ms: number): Promise<void>;
}

export interface ChaosProgress {
  readonly evidence: () => readonly Evidence[];
  readonly isViolated: () => boolean;
  /** Begins a further round of faults; null if the scenario has none left. */
  readonly nextRound: () => Promise<void> | null;
}

const pollMs = 250;
/** The least time without a fault between two further rounds. */
const calmMsMin = 5_000;

export function evidenceOf(name: WorkloadName, clients: ClientRecords): Evidence[] {
  const entries = clients.records(name);
  return allWorkloads[name].needs.map(({ what, needed, counts }) => {
    return { what, found: entries.filter(counts).length, needed, tries: null };
  });
}

/** Whether the records so far prove a violation, whatever follows. */
export function showViolation(workloads: readonly WorkloadName[], clients: ClientRecords): boolean {
  return workloads.some((name) => allWorkloads[name].findEarly?.(clients.records(name)).length);
}

/**
 * Resolves when all evidence is there, a violation is certain, or `extraMs` have passed. An aimed
 * fault that lacks hits is repeated at once. Other faults go on too, but take half of the time at
 * most: on a slow host, clients get little done during a round.
 */
export async function prolong(
  site: ChaosSite,
  run: ChaosProgress,
  extraMs: number,
  nowMs = machineMs,
): Promise<void> {
  const endMs = nowMs() + extraMs;
  let calmUntilMs = nowMs() + calmMsMin;
  for (let isFirst = true; nowMs() < endMs && !run.isViolated(); isFirst = false) {
    const lacking = run.evidence().filter(isLacking);
    if (lacking.length === 0) return;
    if (isFirst) site.deps.note(`going on for evidence, such as ${lacking[0]?.what}`);
    const [startMs, lacksHits] = [nowMs(), lacking.some(({ tries }) => tries !== null)];
    const round = lacksHits || startMs >= calmUntilMs ? run.nextRound() : null;
    if (round === null && lacksHits) return;
    await (round ?? site.sleep(pollMs));
    if (round !== null) calmUntilMs = nowMs() + Math.max(calmMsMin, nowMs() - startMs);
  }
}
