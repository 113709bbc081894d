/** The jobs that one transaction of a worker reads and changes. It bounds the bytes of the commit. */
import { MiB } from '../../runtime/base/index.ts';
import { cborEncoding, type ModuleTransaction } from '../common/index.ts';
import type { ExecutionFailure } from './failure.ts';
import { failedIds, isValueUnreadable, type JobMove, type JobStore } from './job-store.ts';
import { type JobEvent, type JobState, jobChange, scheduleIdOf } from './job-table.ts';
import { idIn, type JobSlot, originalSlot } from './slots.ts';
import type { FailedJob } from './types.ts';

/** A step takes no further event beyond this. So it writes about twice as much at most. */
const stepBytes = MiB / 2;
/** A change writes a job's id this often, in keys and in its state, */
const idCopies = 7;
/** and about this many other bytes. */
const moveBytes = 512;

export class JobLedger {
  readonly #tx: ModuleTransaction;
  readonly #store: JobStore;
  readonly #jobs = new Map<string, JobMove>();
  #bytes = 0;
  /** A failure that may not fit a transaction. The worker lists it, and then repeats its event. */
  oversized: FailedJob<unknown> | null = null;

  constructor(tx: ModuleTransaction, store: JobStore) {
    this.#tx = tx;
    this.#store = store;
  }

  get isFull(): boolean {
    return this.#bytes >= stepBytes;
  }

  get moves(): JobMove[] {
    return [...this.#jobs.values()].filter(({ old, state }) => old !== state);
  }

  /** Reads the jobs of these slots. */
  load(slots: readonly JobSlot[]): Promise<void> {
    const unread = slots.filter((slot) => !this.#jobs.has(idIn(slot)));
    return this.#read(unread.map(idIn), unread.map(originalSlot));
  }

  /** Whether the schedule, or one of its retried runs, has a claim. */
  async hasClaimedRun(scheduleId: string): Promise<boolean> {
    const retryId = await this.#store.claimedRetry(this.#tx, scheduleId);
    const ids = retryId === undefined ? [scheduleId] : [scheduleId, retryId];
    await this.#read(ids.filter((id) => !this.#jobs.has(id)));
    return [...this.#jobs.values()].some(({ id, state }) => {
      return state?.claim !== undefined && (state.scheduleId ?? id) === scheduleId;
    });
  }

  async #read(ids: readonly string[], slots: readonly JobSlot[] = []): Promise<void> {
    if (ids.length === 0) return;
    const states = await this.#store.read(this.#tx, ids, slots);
    for (const [at, id] of ids.entries()) {
      const old = states[at];
      this.#jobs.set(id, { id, old, state: old });
    }
  }

  state(id: string): JobState | undefined {
    return this.#jobs.get(id)?.state;
  }

  /** Applies an event to a loaded job. Only an event that lists a failure is asynchronous. */
  apply(event: JobEvent): Promise<void> | undefined {
    const old = this.state(event.id);
    const change = jobChange(old, event);
    if (change.kind !== 'write') return undefined;
    const { state, failure } = change;
    if (failure === undefined || old === undefined) return void this.#set(event.id, state);
    return this.#list(event, old, failure).then(() => {
      if (this.oversized === null) this.#set(event.id, state);
    });
  }

  /** For a run that has ended well after its job was listed as failed. */
  async withdrawFailure(id: string, run: JobState): Promise<void> {
    const failed = this.#tx.in(this.#store.failed);
    for (const key of failedIds(id, run)) {
      if ((await readable(failed.get(key)))?.token === run.token) await failed.del(key);
    }
  }

  #set(id: string, state: JobState | undefined): void {
    this.#jobs.set(id, { id, old: this.#jobs.get(id)?.old, state });
    this.#bytes += moveBytes + idCopies * Buffer.byteLength(id);
    if (state?.error !== undefined) this.#bytes += Buffer.byteLength(state.error);
  }

  async #list({ id, nowMs }: JobEvent, old: JobState, failure: ExecutionFailure): Promise<void> {
    const failed = this.#tx.in(this.#store.failed);
    const { token, attempts, priority, dueMs, startedMs } = old;
    const scheduleId = scheduleIdOf(id, old);
    const [first, second] = failedIds(id, old);
    const [earlier, hasSecond, payload] = await Promise.all([
      readable(failed.get(first)),
      failed.has(second),
      readable(this.#tx.in(this.#store.data).get([id])),
    ]);
    if (earlier?.token === token || hasSecond) return;
    const key = earlier === undefined ? first : second;
    const run = { attempts, priority, dueMs, ...failure, startedMs, failedMs: nowMs, token };
    const job = { id: key, data: payload?.[1], ...run, ...(scheduleId && { scheduleId }) };
    const bytes = cborEncoding.encode(job).length;
    this.#bytes += bytes;
    if (bytes > stepBytes) this.oversized = job;
    else await failed.put(key, job);
  }
}

function readable<T>(read: Promise<T>): Promise<T | undefined> {
  return read.catch((error) => (isValueUnreadable(error) ? undefined : Promise.reject(error)));
}
