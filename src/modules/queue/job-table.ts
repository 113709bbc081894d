/**
 * The life of a job, as a pure table of phases and events.
 *
 *   absent     the id has no job
 *   delayed    it waits for a time: its own, that of a retry, or the next of its schedule
 *   waiting    it waits for a worker
 *   running    a worker has claimed it
 *   removed    it is gone, but its run still has the claim
 *   followed   it waits for the run of an earlier job with its id, which still has the claim
 *
 * Invariants: an id has one claim at most, and only the end of its run or its expiry frees it; an
 * expired claim counts against a job only if it began as a suspect; an event of a worker changes
 * nothing when it is repeated.
 */
import { messageOf } from '../../runtime/base/index.ts';
import type { ExecutionFailure } from './failure.ts';
import { firstDueMs, nextDueMs, type Schedule } from './schedule.ts';
import { alertSerial, compareSlots, type JobSlot, timeIn } from './slots.ts';

export interface QueuePolicy {
  readonly attemptsMax: number;
  readonly retryMs: number;
  readonly claimMs: number;
  readonly timeoutMs: number;
}

export interface JobState {
  /** Tells the job from others that have had its id. */
  readonly token: string;
  readonly slot: JobSlot;
  readonly dueMs: number;
  readonly priority: number;
  readonly attempts: number;
  readonly schedule?: Schedule | undefined;
  /** Of a retried run of a schedule, which is stored beside it, under the id of its failure. */
  readonly scheduleId?: string | undefined;
  /** Identifies the run that has the id. */
  readonly claim?: string | undefined;
  readonly startedMs?: number | undefined;
  /** The run that has the claim is to be aborted. */
  readonly isAborted?: true | undefined;
  /** The claim has been renewed. That of a suspect is, just before its handler is called. */
  readonly isRenewed?: true | undefined;
  /** So many runs in a row have ended with their worker. */
  readonly interruptions?: number | undefined;
  /** Attempts that do not count, because another job may have killed the worker. */
  readonly excused?: number | undefined;
  /** Of the last attempt. */
  readonly error?: string | undefined;
  /** The run of `dueMs` is over, and its worker could not compute the schedule's next time. */
  readonly isUnplanned?: true | undefined;
}

export type ExecutionOutcome =
  | { readonly kind: 'succeeded' }
  | { readonly kind: 'failed'; readonly failure: ExecutionFailure; readonly isFinal: boolean }
  /** The worker has stopped. The job returns to its slot, at no attempt. */
  | { readonly kind: 'released'; readonly slot: JobSlot };

interface JobEventFields {
  add: { readonly job: JobState; readonly rerun: boolean };
  /** `job` has the token and the slot of a job that is due now. */
  schedule: { readonly job: JobState; readonly schedule: Schedule };
  remove: object;
  due: { readonly slot: JobSlot };
  claim: { readonly claim: string; readonly serial: number; readonly policy: QueuePolicy };
  postpone: { readonly untilMs: number };
  renew: { readonly run: JobState; readonly serial: number; readonly policy: QueuePolicy };
  end: { readonly run: JobState; readonly outcome: ExecutionOutcome; readonly policy: QueuePolicy };
  expire: { readonly slot: JobSlot; readonly policy: QueuePolicy };
}

type JobEventType = keyof JobEventFields;
type JobEventOf<Type extends JobEventType> = JobEventFields[Type] & {
  readonly type: Type;
  readonly id: string;
  readonly nowMs: number;
};
export type JobEvent = { [Type in JobEventType]: JobEventOf<Type> }[JobEventType];
type JobMoment = Pick<JobEvent, 'id' | 'nowMs'>;

export type JobPhase = 'absent' | 'delayed' | 'waiting' | 'running' | 'removed' | 'followed';

export type JobChange =
  | { readonly kind: 'ignore' }
  /** A schedule and a single job would share the id. */
  | { readonly kind: 'refuse' }
  /** `failure` lists the old job as failed. */
  | {
      readonly kind: 'write';
      readonly state: JobState | undefined;
      readonly failure?: ExecutionFailure;
    };

type JobRow<State> = {
  readonly [Type in JobEventType]: (old: State, event: JobEventOf<Type>) => JobChange;
};

const retryMsMax = 3_600_000;
/** Another worker, or a later Node.js, may know the time zone. */
const planAgainMs = 60_000;
/** One interruption is most often a deploy, or the loss of a machine. */
const suspectInterruptions = 2;
const workerLost = 'Its worker has exited or stalled.';

const ignore = (): JobChange => ({ kind: 'ignore' });
const write = (state: JobState | undefined): JobChange => ({ kind: 'write', state });

const table: { [Phase in JobPhase]: JobRow<Phase extends 'absent' ? undefined : JobState> } = {
  absent: {
    add: (_, { job }) => write(job),
    schedule: (_, event) => write(scheduled(event, firstDueMs)),
    remove: ignore,
    due: ignore,
    claim: ignore,
    postpone: ignore,
    renew: ignore,
    end: ignore,
    expire: ignore,
  },
  delayed: {
    add: onRerun(replaced),
    schedule: reschedule,
    remove: () => write(undefined),
    due: inSlot((old, event) => write(old.isUnplanned ? successor(old, event).state : ready(old))),
    claim: ignore,
    postpone: ignore,
    renew: ignore,
    end: endLate,
    expire: ignore,
  },
  waiting: {
    add: onRerun(replaced),
    schedule: reschedule,
    remove: () => write(undefined),
    due: ignore,
    claim: beginRun,
    postpone: (old, { id, untilMs }) => write({ ...old, slot: ['at', untilMs, 0, id] }),
    renew: ignore,
    end: endLate,
    expire: ignore,
  },
  running: {
    add: onRerun(behind),
    schedule: reschedule,
    remove: (old, event) => write(aborted(old, event)),
    due: ignore,
    claim: ignore,
    postpone: ignore,
    renew: underClaim(renew),
    end: (old, event) => (old.claim === event.run.claim ? endRun : endLate)(old, event),
    expire: inSlot(loseRun),
  },
  removed: {
    add: (old, { job }) => write(behind(old, job)),
    schedule: (old, event) => write(behind(old, scheduled(event, firstDueMs))),
    remove: ignore,
    due: ignore,
    claim: ignore,
    postpone: ignore,
    renew: underClaim(renew),
    end: underClaim(() => write(undefined)),
    expire: inSlot(() => write(undefined)),
  },
  followed: {
    add: onRerun((old, job) => behind(old, { ...job, dueMs: Math.min(old.dueMs, job.dueMs) })),
    schedule: reschedule,
    remove: (old, event) => write(aborted(old, event)),
    due: ignore,
    claim: ignore,
    postpone: ignore,
    renew: underClaim(renew),
    end: underClaim((old, event) => write({ ...freed(old, event), interruptions: undefined })),
    expire: inSlot((old, event) => write(interrupted(freed(old, event)))),
  },
};

export function jobPhase(state: JobState | undefined): JobPhase {
  if (state === undefined) return 'absent';
  if (state.claim === undefined) return state.slot[0] === 'ready' ? 'waiting' : 'delayed';
  if (state.slot[0] === 'stop') return 'removed';
  return state.attempts === 0 ? 'followed' : 'running';
}

/** A suspect may have killed its workers, so it runs alone. */
export function isSuspect({ interruptions = 0 }: JobState): boolean {
  return interruptions >= suspectInterruptions;
}

/** The id of the schedule of which the job is a run; undefined for a single job. */
export function scheduleIdOf(id: string, { schedule, scheduleId }: JobState): string | undefined {
  return schedule === undefined ? scheduleId : id;
}

export function jobChange(old: JobState | undefined, event: JobEvent): JobChange {
  return table[jobPhase(old)][event.type](old as never, event as never);
}

type JobCell<Event> = (old: JobState, event: Event) => JobChange;

function inSlot<Event extends { readonly slot: JobSlot }>(cell: JobCell<Event>): JobCell<Event> {
  return (old, event) => (compareSlots(old.slot, event.slot) === 0 ? cell(old, event) : ignore());
}

function underClaim<Event extends { readonly run: JobState }>(
  cell: JobCell<Event>,
): JobCell<Event> {
  return (old, event) => (old.claim === event.run.claim ? cell(old, event) : ignore());
}

function onRerun(merge: (old: JobState, job: JobState) => JobState): JobCell<JobEventOf<'add'>> {
  return (old, { job, rerun }) => {
    if (!rerun) return ignore();
    return old.schedule === undefined ? write(merge(old, job)) : { kind: 'refuse' };
  };
}

/** The earlier of the two times counts, so that constant changes cannot starve a job. */
function replaced(old: JobState, job: JobState): JobState {
  const own = { ...job, interruptions: old.interruptions };
  const earlier = { ...own, slot: old.slot, dueMs: old.dueMs };
  if (old.slot[0] === 'ready') return ready(earlier);
  return timeIn(old.slot) < timeIn(job.slot) ? earlier : own;
}

function behind(old: JobState, job: JobState): JobState {
  const { claim, startedMs, isAborted, interruptions } = old;
  const slot = ['run', ...old.slot.slice(-3)];
  return { ...job, claim, startedMs, isAborted, interruptions, slot };
}

function aborted(old: JobState, { id }: JobMoment): JobState {
  return { ...old, isAborted: true, slot: ['stop', timeIn(old.slot), alertSerial, id] };
}

/** A job joins the line at the time when its wait has ended, so a retry goes to the end. */
function ready(old: JobState): JobState {
  return unclaimed(old, ['ready', -old.priority, ...old.slot.slice(-3)]);
}

function unclaimed(old: JobState, slot: JobSlot): JobState {
  return {
    ...old,
    slot,
    claim: undefined,
    startedMs: undefined,
    isAborted: undefined,
    isRenewed: undefined,
  };
}

function freed(old: JobState, { id, nowMs }: JobMoment): JobState {
  const delayed = unclaimed(old, ['at', Math.max(old.dueMs, nowMs), 0, id]);
  return old.dueMs > nowMs || old.isUnplanned ? delayed : ready(delayed);
}

function scheduled(event: JobEventOf<'schedule'>, timeOf: typeof nextDueMs): JobState {
  const { id, job, schedule, nowMs } = event;
  const dueMs = Number(timeOf(schedule, nowMs));
  return { ...job, schedule, dueMs, slot: dueMs > nowMs ? ['at', dueMs, 0, id] : job.slot };
}

function reschedule(old: JobState, event: JobEventOf<'schedule'>): JobChange {
  const { schedule, nowMs } = event;
  if (old.schedule === undefined) return { kind: 'refuse' };
  const isSame = JSON.stringify(old.schedule) === JSON.stringify(schedule);
  const owesRun = !old.isUnplanned && (old.dueMs <= nowMs || old.attempts > 0);
  if (isSame || owesRun) return write({ ...old, schedule });
  // Only a new schedule runs for the current period.
  const job = scheduled(event, nextDueMs);
  return write(old.claim === undefined ? job : behind(old, job));
}

function beginRun(old: JobState, event: JobEventOf<'claim'>): JobChange {
  const { id, nowMs, claim, serial, policy } = event;
  const slot = ['run', nowMs + policy.claimMs, serial, id];
  return write({ ...old, slot, attempts: old.attempts + 1, claim, startedMs: nowMs });
}

function renew(old: JobState, { id, nowMs, serial, policy }: JobEventOf<'renew'>): JobChange {
  const slot = [String(old.slot[0]), nowMs + policy.claimMs, serial, id];
  return write({ ...old, slot, isRenewed: true });
}

function endRun(old: JobState, event: JobEventOf<'end'>): JobChange {
  const { id, nowMs, outcome, policy } = event;
  if (outcome.kind === 'succeeded') return { kind: 'write', ...successor(old, event) };
  if (outcome.kind === 'released') {
    // Its worker has survived it. As a suspect, it would hold up each worker that it outlasts.
    const interruptions = hasBegun(old) ? undefined : old.interruptions;
    return write({ ...unclaimed(old, outcome.slot), attempts: old.attempts - 1, interruptions });
  }
  const { failure, isFinal } = outcome;
  const counted = countedAttempts(old);
  if (isFinal || counted >= policy.attemptsMax) return fail(old, event, failure);
  const doubledMs = policy.retryMs * 2 ** Math.min(counted - 1, 32);
  const delayMs = Math.min(doubledMs, Math.max(policy.retryMs, retryMsMax));
  const delayed = unclaimed(old, ['at', nowMs + delayMs, 0, id]);
  return write({ ...delayed, interruptions: undefined, error: failure.error });
}

/** A success counts even if its claim has expired. */
function endLate(old: JobState, event: JobEventOf<'end'>): JobChange {
  const { run, outcome } = event;
  const isSameJob = old.token === run.token && old.dueMs === run.dueMs && !old.isUnplanned;
  if (outcome.kind !== 'succeeded' || !isSameJob) return ignore();
  const next = successor(old, event);
  if (old.claim === undefined) return { kind: 'write', ...next };
  const needless = aborted(old, event);
  return { kind: 'write', ...next, state: next.state ? behind(needless, next.state) : needless };
}

function loseRun(old: JobState, event: JobEventOf<'expire'>): JobChange {
  if (!hasBegun(old)) return write({ ...ready(old), attempts: old.attempts - 1 });
  if (isSuspect(old) && countedAttempts(old) >= event.policy.attemptsMax) {
    return fail(old, event, { error: workerLost });
  }
  const excused = (old.excused ?? 0) + (isSuspect(old) ? 0 : 1);
  return write({ ...interrupted(ready(old)), excused, error: workerLost });
}

/** False if the handler cannot have been called under this claim. */
function hasBegun(old: JobState): boolean {
  return !isSuspect(old) || old.isRenewed === true;
}

function interrupted(old: JobState): JobState {
  return { ...old, interruptions: (old.interruptions ?? 0) + 1 };
}

function countedAttempts({ attempts, excused = 0 }: JobState): number {
  return attempts - excused;
}

function fail(old: JobState, moment: JobMoment, failure: ExecutionFailure): JobChange {
  return { kind: 'write', state: successor(old, moment).state, failure };
}

/** The next run of a schedule; no state for a single job. */
function successor(
  { token, priority, schedule, dueMs: lastMs }: JobState,
  { id, nowMs }: JobMoment,
): { readonly state: JobState | undefined; readonly failure?: ExecutionFailure } {
  if (schedule === undefined) return { state: undefined };
  const job = { token, priority, schedule, attempts: 0 };
  try {
    const dueMs = nextDueMs(schedule, Math.max(nowMs, lastMs));
    return { state: dueMs === null ? undefined : { ...job, dueMs, slot: ['at', dueMs, 0, id] } };
  } catch (thrown) {
    const error = `The schedule pauses, since this worker cannot read it: ${messageOf(thrown)}`;
    const slot = ['at', nowMs + planAgainMs, 0, id];
    return { state: { ...job, dueMs: lastMs, slot, error, isUnplanned: true }, failure: { error } };
  }
}
