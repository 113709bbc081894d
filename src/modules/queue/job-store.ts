/**
 * The keys of a queue `q`, in the sublevel `$$queue{q}`, whose braces keep it in one shard.
 *
 *   sublevel  key                                    value
 *   states    [id]                                   JobState, as JSON
 *   data      [id]                                   CBOR: [token, data]
 *   slots     ['ready', -priority, ms, serial, id]   empty
 *   slots     ['at', ms, serial, id]                 empty: a delay, a retry or a claim ends then
 *   failed    id                                     FailedJob, as CBOR
 *
 * Invariant: a job has a state, its data, and the one slot that its state names.
 */
import { randomUUID } from 'node:crypto';
import type { SublevelOf, Transaction } from '../../api/database/index.js';
import { shown } from '../../api/level/index.js';
import { invalid } from '../../runtime/base/index.js';
import { type AnyDatabase, cborEncoding } from '../common/index.js';
import { firstDueMs, nextDueMs, type Schedule } from './schedule.js';
import type { FailedJob } from './types.js';

export type JobSlot = readonly (string | number)[];
export type JobTransaction = Pick<Transaction<unknown, unknown>, 'in'>;

export interface JobState {
  /** Tells the job from others that have had its id. */
  readonly token: string;
  readonly slot: JobSlot;
  readonly dueMs: number;
  readonly priority: number;
  readonly attempts: number;
  /** Identifies the run of a worker; absent while the job waits. */
  readonly claim?: string | undefined;
  readonly schedule?: Schedule | undefined;
}

export type NewJob = Pick<JobState, 'dueMs' | 'priority' | 'schedule'>;

/** The jobs of this process keep their order within a millisecond, and when its clock goes back. */
let [lastMs, serial] = [0, 0];

export class JobStore {
  readonly states: SublevelOf<unknown, [string], JobState>;
  readonly data: SublevelOf<unknown, [string], readonly [token: string, data: unknown]>;
  readonly slots: SublevelOf<unknown, JobSlot, string>;
  readonly failed: SublevelOf<unknown, string, FailedJob<unknown>>;

  constructor(db: AnyDatabase, name: string) {
    const level = <K, V>(part: string, keyEncoding: string, valueEncoding: unknown) => {
      return db.sublevel<K, V>([`$$queue{${name}}`, part], {
        keyEncoding,
        valueEncoding,
      } as object);
    };
    this.states = level('states', 'tuple', 'json');
    this.data = level('data', 'tuple', cborEncoding);
    this.slots = level('slots', 'tuple', 'utf8');
    this.failed = level('failed', 'utf8', cborEncoding);
  }

  /** Gives a job its place in the order now. The returned function writes it, in place of `old`. */
  adding(id: string, job: NewJob, data: unknown, nowMs: number) {
    const token = randomUUID();
    lastMs = Math.max(lastMs, nowMs);
    const place = job.dueMs > nowMs ? ['at', job.dueMs] : ['ready', -job.priority, lastMs];
    const state = { ...job, token, attempts: 0, slot: [...place, serial++, id] };
    return (tx: JobTransaction, old?: JobState): Promise<unknown> => {
      return Promise.all([
        tx.in(this.data).put([id], [token, data]),
        this.move(tx, id, old, state),
      ]);
    };
  }

  /** Adds or changes a schedule. Throws THEMIS_CONFIG_INVALID if a single job has the id. */
  async schedule(
    tx: JobTransaction,
    id: string,
    schedule: Schedule,
    data: unknown,
    nowMs: number,
  ): Promise<void> {
    const old = await tx.in(this.states).get([id]);
    if (old !== undefined && old.schedule === undefined) {
      throw invalid(`A job has the id ${shown(id)}; give the schedule another, or remove it.`);
    }
    const isSame = JSON.stringify(old?.schedule) === JSON.stringify(schedule);
    if (old !== undefined && (isSame || old.dueMs <= nowMs || old.attempts > 0)) {
      // The job keeps its time, or the run that it owes.
      await tx.in(this.data).put([id], [old.token, data]);
      await tx.in(this.states).put([id], { ...old, schedule });
      return;
    }
    // Only a new schedule runs for the current period.
    const dueMs = Number((old === undefined ? firstDueMs : nextDueMs)(schedule, nowMs));
    await this.adding(id, { dueMs, priority: 0, schedule }, data, nowMs)(tx, old);
  }

  move(
    tx: JobTransaction,
    id: string,
    old: JobState | undefined,
    state: JobState,
  ): Promise<unknown> {
    const slots = tx.in(this.slots);
    return Promise.all([
      old && slots.del(old.slot),
      slots.put(state.slot, ''),
      tx.in(this.states).put([id], state),
    ]);
  }

  delete(tx: JobTransaction, id: string, { slot }: JobState): Promise<unknown> {
    return Promise.all([
      tx.in(this.slots).del(slot),
      tx.in(this.states).del([id]),
      tx.in(this.data).del([id]),
    ]);
  }

  /** Deletes a job that has ended, or lets a recurring one wait for its next time. */
  end(tx: JobTransaction, id: string, old: JobState, nowMs: number): Promise<unknown> {
    const dueMs =
      old.schedule === undefined ? null : nextDueMs(old.schedule, Math.max(nowMs, old.dueMs));
    if (dueMs === null) return this.delete(tx, id, old);
    return this.move(tx, id, old, {
      ...old,
      dueMs,
      attempts: 0,
      claim: undefined,
      slot: slotAt(dueMs, id),
    });
  }

  /** Ends a job after its last attempt, and lists it as failed. */
  async fail(
    tx: JobTransaction,
    id: string,
    old: JobState,
    error: string,
    nowMs: number,
  ): Promise<void> {
    const [, data] = (await tx.in(this.data).get([id])) ?? [];
    const { token, attempts, priority } = old;
    const [first, second] = failedIds(id, old);
    const failed = {
      id: (await tx.in(this.failed).has(first)) ? second : first,
      data,
      attempts,
      priority,
      error,
      failedMs: nowMs,
      token,
    };
    await tx.in(this.failed).put(failed.id, failed);
    await this.end(tx, id, old, nowMs);
  }

  /** For a job that has ended well after its claim had expired. */
  async withdrawFailure(tx: JobTransaction, id: string, state: JobState): Promise<void> {
    const failed = tx.in(this.failed);
    for (const one of await failed.getMany(failedIds(id, state))) {
      if (one?.token === state.token) await failed.del(one.id);
    }
  }
}

/** The id in `failed`, and the one that it gets if an earlier failure has that. */
function failedIds(id: string, { schedule, dueMs, token }: JobState): [string, string] {
  const first = schedule === undefined ? id : `${id}@${new Date(dueMs).toISOString()}`;
  return [first, `${first}@${token}`];
}

export function slotAt(ms: number, id: string): JobSlot {
  return ['at', ms, 0, id];
}

export function idIn(slot: JobSlot): string {
  return String(slot.at(-1));
}

export function isSameSlot(one: JobSlot, other: JobSlot): boolean {
  return one.every((part, at) => part === other[at]);
}
