/** One commit of a dispatcher: it renews claims, settles runs, wakes due jobs, and claims jobs. */
import { must } from '../../runtime/base/index.ts';
import { type ModuleTransaction, writeIn } from '../common/index.ts';
import { JobLedger } from './job-ledger.ts';
import { type JobStore, jobSlots } from './job-store.ts';
import {
  type ExecutionOutcome,
  isSuspect,
  type JobState,
  jobPhase,
  type QueuePolicy,
  scheduleIdOf,
} from './job-table.ts';
import { compareSlots, idIn, type JobSlot, originalSlot } from './slots.ts';
import type { FailedJob } from './types.ts';

export interface ClaimedJob {
  readonly id: string;
  /** As its claim has left it. */
  readonly state: JobState;
  /** The slot in which it waited. */
  readonly from: JobSlot;
}

/** The slots were read before the transaction, which therefore conflicts with no producer. */
export interface WorkerStep {
  readonly policy: QueuePolicy;
  /** Marks the claims of this step, so that it can be repeated after an unknown outcome. */
  readonly claim: string;
  readonly nowMs: number;
  readonly renewed: readonly ClaimedJob[];
  readonly ended: readonly { readonly job: ClaimedJob; readonly outcome: ExecutionOutcome }[];
  /** Slots of delays and claims whose time has come. */
  readonly due: readonly JobSlot[];
  /** The first slots `ready`. Other processes may take some of them. */
  readonly ready: readonly JobSlot[];
  readonly wanted: number;
  /** Whether a job may run here now. With `wait`, no job behind it starts either. */
  readonly admit: (id: string, state: JobState) => 'run' | 'wait' | 'postpone';
  /** The jobs that earlier attempts of this step may have claimed. Each attempt adds its own. */
  readonly tried: Map<string, JobSlot>;
}

export interface WorkerStepResult {
  readonly claimed: ClaimedJob[];
  /** For the first of `renewed`, whether the run is still wanted. The others did not fit. */
  readonly areWanted: boolean[];
  /** So many of `ended` are settled. The others did not fit. */
  settled: number;
  /** Slots that the step was given and has not used, or has written for jobs that wait. */
  readonly slots: JobSlot[];
  /** Another process has taken a job first. */
  isContended: boolean;
  /** The next job is a suspect, which waits for the running jobs. */
  isBlocked: boolean;
  oversized: FailedJob<unknown> | null;
}

/** A run of a schedule checks this often whether another run of that schedule has ended. */
const overlapPauseMs = 1_000;

export async function takeStep(
  tx: ModuleTransaction,
  store: JobStore,
  step: WorkerStep,
): Promise<WorkerStepResult> {
  const { renewed, ended, due, ready, wanted, tried } = step;
  const ledger = new JobLedger(tx, store);
  const result: WorkerStepResult = {
    claimed: [],
    areWanted: [],
    settled: 0,
    slots: [],
    isContended: false,
    isBlocked: false,
    oversized: null,
  };
  const own = [...renewed, ...ended.map(({ job }) => job)].map(({ state }) => state.slot);
  await ledger.load([...own, ...due, ...ready.slice(0, wanted), ...tried.values()]);
  renewClaims(ledger, step, result);
  await settleRuns(ledger, step, result);
  for (const slot of due) {
    const isDone = !ledger.isFull && (await wake(ledger, step, originalSlot(slot)));
    if (!isDone) result.slots.push(slot);
    // A stored queue may have such a copy of a job that has moved on.
    else if (slot[0] === 'tier') await tx.in(store.slots).del(slot);
  }
  await claimJobs(ledger, step, result);
  const { moves } = ledger;
  await writeIn(tx, store.movedWrites(moves));
  for (const { state } of moves) {
    if (state?.claim === undefined) result.slots.push(...jobSlots(state));
  }
  result.oversized = ledger.oversized;
  return result;
}

function renewClaims(ledger: JobLedger, step: WorkerStep, result: WorkerStepResult): void {
  const { renewed, nowMs, policy } = step;
  for (const [serial, { id, state: run }] of renewed.entries()) {
    if (ledger.isFull) return;
    ledger.apply({ type: 'renew', id, nowMs, run, serial, policy });
    result.areWanted.push(isRunWanted(run, ledger.state(id)));
  }
}

export function isRunWanted(run: JobState, stored: JobState | undefined): boolean {
  return stored !== undefined && stored.claim === run.claim && !stored.isAborted;
}

async function settleRuns(ledger: JobLedger, step: WorkerStep, result: WorkerStepResult) {
  const { ended, nowMs, policy } = step;
  for (const { job, outcome } of ended) {
    if (ledger.isFull) return;
    const { id, state: run } = job;
    const isLate = ledger.state(id)?.claim !== run.claim;
    if (isLate && outcome.kind === 'succeeded') await ledger.withdrawFailure(id, run);
    await ledger.apply({ type: 'end', id, nowMs, run, outcome, policy });
    if (ledger.oversized === null) result.settled++;
  }
}

/** False if the event has to be repeated. */
async function wake(ledger: JobLedger, { nowMs, policy }: WorkerStep, slot: JobSlot) {
  const id = idIn(slot);
  if (ledger.state(id)?.claim === undefined) await ledger.apply({ type: 'due', id, nowMs, slot });
  else await ledger.apply({ type: 'expire', id, nowMs, slot, policy });
  return ledger.oversized === null;
}

async function claimJobs(ledger: JobLedger, step: WorkerStep, result: WorkerStepResult) {
  const { claim, nowMs, policy, tried } = step;
  const { claimed } = result;
  for (const [id, from] of tried) {
    const state = ledger.state(id);
    if (state?.claim === claim) claimed.push({ id, state, from });
  }
  // Then an earlier attempt has committed.
  let wanted = claimed.length > 0 ? 0 : step.wanted;
  const woken = ledger.moves.flatMap(({ state }) => {
    return jobPhase(state) === 'waiting' ? jobSlots(state) : [];
  });
  const line = [...step.ready, ...woken].sort(compareSlots);
  for (const [at, from] of line.entries()) {
    if (wanted === 0 || ledger.isFull || result.isBlocked) {
      result.slots.push(from);
      continue;
    }
    const id = idIn(from);
    if (ledger.state(id) === undefined) await ledger.load(line.slice(at, at + wanted));
    const old = ledger.state(id);
    if (old === undefined || jobPhase(old) !== 'waiting' || compareSlots(old.slot, from) !== 0) {
      result.isContended = true;
      continue;
    }
    const scheduleId = scheduleIdOf(id, old);
    if (scheduleId !== undefined && (await ledger.hasClaimedRun(scheduleId))) {
      ledger.apply({ type: 'postpone', id, nowMs, untilMs: nowMs + overlapPauseMs });
      continue;
    }
    const verdict = isSuspect(old) && claimed.length > 0 ? 'wait' : step.admit(id, old);
    if (verdict === 'wait') {
      result.isBlocked = true;
      result.slots.push(from);
    } else if (verdict === 'postpone') {
      ledger.apply({
        type: 'postpone',
        id,
        nowMs,
        untilMs: nowMs + Math.ceil(policy.claimMs / 10),
      });
    } else {
      ledger.apply({ type: 'claim', id, nowMs, claim, serial: at, policy });
      claimed.push({ id, state: must(ledger.state(id), 'a claimed job has a state'), from });
      tried.set(id, from);
      wanted = isSuspect(old) ? 0 : wanted - 1;
    }
  }
}
