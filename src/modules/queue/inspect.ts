/** Reads of queues for operators. They change nothing. */
import type { Themis } from '../../api/database/index.ts';
import { sublevelNames } from '../common/index.ts';
import { type JobStore, jobStateKey, parseState } from './job-store.ts';
import { type JobState, jobPhase } from './job-table.ts';
import { compareSlots, idIn, type JobSlot, timeIn } from './slots.ts';
import type { JobInfo, JobStatus, QueueStats } from './types.ts';

export const jobStatuses = ['waiting', 'delayed', 'running', 'failed'] as const;

const pageJobs = 100;

/** The names of the queues that have a job, a schedule or a failure. */
export async function listQueues<K, V>(db: Themis<K, V>): Promise<string[]> {
  return (await sublevelNames(db, '!$$queue{', /^!\$\$queue\{([#%-~]+)\}!/)).sort();
}

/** A job whose delay or claim has ended is waiting, whether or not a worker has noticed. */
function slotRanges(nowMs: number) {
  const later = ['at', nowMs + 1];
  const claimed = ['run', nowMs + 1];
  return {
    waiting: [
      { prefix: ['ready'] },
      { prefix: ['at'], lt: later },
      { prefix: ['run'], lt: claimed },
    ],
    delayed: [{ prefix: ['at'], gte: later }],
    running: [
      { prefix: ['run'], gte: claimed },
      { prefix: ['stop'], gte: ['stop', nowMs + 1] },
    ],
  };
}

export async function readStats(store: JobStore, nowMs: number): Promise<QueueStats> {
  const count = async (status: Exclude<JobStatus, 'failed'>): Promise<number> => {
    const counts = slotRanges(nowMs)[status].map((range) => store.slots.count(range));
    return (await Promise.all(counts)).reduce((sum, one) => sum + one);
  };
  const [waiting, delayed, running, failed, oldestMs] = await Promise.all([
    count('waiting'),
    count('delayed'),
    count('running'),
    store.failed.count(),
    oldestSlotMs(store),
  ]);
  return { waiting, delayed, running, failed, longestWaitMs: Math.max(0, nowMs - oldestMs) };
}

/** Reads the first delays and claims, and the first slots of each priority. */
async function oldestSlotMs({ slots }: JobStore): Promise<number> {
  let oldestMs = Infinity;
  for (let gte: JobSlot = ['at']; ;) {
    const page: JobSlot[] = await slots.keys({ gte, lt: ['stop'], limit: pageJobs }).all();
    oldestMs = Math.min(oldestMs, ...page.map(timeIn));
    const last = page[pageJobs - 1];
    if (last === undefined || last[0] === 'run') return oldestMs;
    gte = last[0] === 'at' ? ['ready'] : ['ready', Number(last[1]) + 1];
  }
}

export async function* readJobs(
  store: JobStore,
  status: JobStatus,
  nowMs: number,
): AsyncGenerator<JobInfo, void, undefined> {
  if (status === 'failed') {
    for await (const job of store.failed.values()) {
      const { id, attempts, priority, error, failedMs } = job;
      yield { id, status, attempts, priority, timeMs: failedMs, error };
    }
    return;
  }
  for (const range of slotRanges(nowMs)[status]) {
    await using slots = store.slots.keys(range);
    for (let page = await slots.nextv(pageJobs); page.length > 0;) {
      const texts = await store.states.getMany(page.map((slot) => jobStateKey(idIn(slot), slot)));
      for (const [at, slot] of page.entries()) {
        const state = parseState(texts[at], slot);
        if (state && compareSlots(state.slot, slot) === 0) yield jobInfo(state, nowMs);
      }
      page = await slots.nextv(pageJobs);
    }
  }
}

export async function readJob(store: JobStore, id: string, nowMs: number) {
  const [text, payload] = await Promise.all([store.states.get([id]), store.data.get([id])]);
  const state = parseState(text);
  if (state === undefined || payload === undefined) return undefined;
  // The claim is that of an earlier job, and the data is not.
  const isBehind = jobPhase(state) === 'followed';
  const own = isBehind ? { ...state, claim: undefined, slot: ['at', state.dueMs, 0, id] } : state;
  return { ...jobInfo(own, nowMs), data: payload[1] };
}

function jobInfo(state: JobState, nowMs: number): JobInfo {
  const { slot, attempts, priority, error, schedule, claim, startedMs } = state;
  const isDelayed = jobPhase(state) === 'delayed' && timeIn(slot) > nowMs;
  const isRunning = claim !== undefined && timeIn(slot) > nowMs;
  const unclaimed = isDelayed ? 'delayed' : 'waiting';
  return {
    id: idIn(slot),
    status: isRunning ? 'running' : unclaimed,
    attempts,
    priority,
    timeMs: isRunning ? (startedMs ?? timeIn(slot)) : timeIn(slot),
    ...(error !== undefined && { error }),
    ...(schedule !== undefined && { schedule }),
  };
}
