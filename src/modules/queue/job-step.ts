/** One commit of a worker: it settles ended jobs, renews its claims, and claims further jobs. */
import {
  idIn,
  isSameSlot,
  type JobSlot,
  type JobState,
  type JobStore,
  type JobTransaction,
  slotAt,
} from './job-store.js';

export interface QueuePolicy {
  readonly attemptsMax: number;
  readonly retryMs: number;
  readonly claimMs: number;
}

/** A job with the state that its claim gave it. */
export interface ClaimedJob {
  readonly id: string;
  readonly state: JobState;
}

export interface EndedJob {
  readonly job: ClaimedJob;
  /** Null after a success. */
  readonly error: string | null;
}

/** The slots were read before the transaction, which therefore conflicts with no producer. */
export interface WorkerStep {
  /** Marks the claims of this step, so that it can be repeated after an unknown outcome. */
  readonly claim: string;
  readonly nowMs: number;
  readonly ended: readonly EndedJob[];
  readonly renewed: readonly ClaimedJob[];
  /** Slots `at` whose time has come. */
  readonly due: readonly JobSlot[];
  /** Slots `ready`, the best first. Other workers may take some of them. */
  readonly ready: readonly JobSlot[];
  readonly wanted: number;
}

export interface WorkerStepResult {
  readonly claimed: readonly ClaimedJob[];
  /** Of the jobs to renew, those that this worker no longer has. */
  readonly lost: readonly ClaimedJob[];
  /** The number of ready slots that it has claimed, or found taken. */
  readonly tried: number;
}

const retryMsMax = 3_600_000;

/** Once `isLate`, it stops looking for jobs that no other worker has taken. */
export async function takeStep(
  tx: JobTransaction,
  store: JobStore,
  { attemptsMax, retryMs, claimMs }: QueuePolicy,
  { claim, nowMs, ended, renewed, due, ready, wanted }: WorkerStep,
  isLate: () => boolean,
): Promise<WorkerStepResult> {
  const statesOf = async <T>(items: readonly T[], idOf: (item: T) => string) => {
    const keys = items.map((item): [string] => [idOf(item)]);
    const states = keys.length === 0 ? [] : await tx.in(store.states).getMany(keys);
    return items.map((item, at) => [idOf(item), states[at], item] as const);
  };
  const wait = (id: string, old: JobState, slot: JobSlot) =>
    store.move(tx, id, old, { ...old, claim: undefined, slot });

  for (const [id, old, { job, error }] of await statesOf(ended, (one) => one.job.id)) {
    const { state } = job;
    if (error === null) {
      // A success counts even if its claim has expired.
      if (old?.token === state.token && old.dueMs === state.dueMs)
        await store.end(tx, id, old, nowMs);
      else await store.withdrawFailure(tx, id, state);
    } else if (old !== undefined && old.claim === state.claim) {
      const delayMs = Math.min(
        retryMs * 2 ** Math.min(old.attempts - 1, 32),
        Math.max(retryMs, retryMsMax),
      );
      if (old.attempts < attemptsMax) await wait(id, old, slotAt(nowMs + delayMs, id));
      else await store.fail(tx, id, old, error, nowMs);
    }
  }

  const lost: ClaimedJob[] = [];
  for (const [id, old, job] of await statesOf(renewed, (one) => one.id)) {
    if (old === undefined || old.claim !== job.state.claim) lost.push(job);
    else await store.move(tx, id, old, { ...old, slot: slotAt(nowMs + claimMs, id) });
  }

  for (const [id, old, slot] of await statesOf(due, idIn)) {
    if (old === undefined || !isSameSlot(slot, old.slot)) continue;
    if (old.claim === undefined || old.attempts < attemptsMax) {
      await wait(id, old, ['ready', -old.priority, old.dueMs, ...slot.slice(2)]);
    } else await store.fail(tx, id, old, 'Its worker has exited or stalled.', nowMs);
  }

  const claimed: ClaimedJob[] = [];
  let tried = 0;
  while (claimed.length < wanted && tried < ready.length && (tried === 0 || !isLate())) {
    const some = ready.slice(tried, tried + wanted - claimed.length);
    tried += some.length;
    for (const [id, old, slot] of await statesOf(some, idIn)) {
      if (old?.claim === claim) claimed.push({ id, state: old });
      if (old === undefined || !isSameSlot(slot, old.slot)) continue;
      const state = {
        ...old,
        claim,
        attempts: old.attempts + 1,
        slot: slotAt(nowMs + claimMs, id),
      };
      await store.move(tx, id, old, state);
      claimed.push({ id, state });
    }
  }
  return { claimed, lost, tried };
}
