/**
 * The keys of a queue `q`, in the sublevel `$$queue{q}`, whose braces keep it in one shard.
 *
 *   sublevel  key            value
 *   states    [id]           JobState, as JSON
 *   states    [id, 'stop']   that of a removed job whose run has not ended
 *   states    [id, 'retry']  the id of the schedule's retried run that has a claim
 *   data      [id]           CBOR: [token, data]
 *   slots     see slots.ts   empty
 *   failed    id             FailedJob, as CBOR
 *
 * Invariant: a state has the one slot that it names, and its data unless the job is removed.
 */
import { reservedSublevel, type SublevelOf } from '../../api/database/index.ts';
import { type AnyLevel, storedKey } from '../../api/level/index.ts';
import { codeOf } from '../../runtime/base/index.ts';
import type { PlanGet } from '../../store/writes/index.ts';
import {
  type AnyDatabase,
  cborEncoding,
  type LevelWrite,
  type ModuleTransaction,
  writeIn,
} from '../common/index.ts';
import { type JobState, jobPhase } from './job-table.ts';
import { type JobSlot, tierSlot } from './slots.ts';
import type { FailedJob } from './types.ts';

export type JobPayload = readonly [token: string, data: unknown];

type JobStateKey = [id: string] | [id: string, 'stop' | 'retry'];

export interface JobMove {
  readonly id: string;
  readonly old: JobState | undefined;
  readonly state: JobState | undefined;
}

export class JobStore {
  readonly states: SublevelOf<unknown, JobStateKey, string>;
  readonly data: SublevelOf<unknown, [string], JobPayload>;
  readonly slots: SublevelOf<unknown, JobSlot, string>;
  readonly failed: SublevelOf<unknown, string, FailedJob<unknown>>;

  constructor(db: AnyDatabase, name: string) {
    const level = <K, V>(part: string, keyEncoding: string, valueEncoding: unknown) => {
      return reservedSublevel<K, V>(db, [`$$queue{${name}}`, part], { keyEncoding, valueEncoding });
    };
    this.states = level('states', 'tuple', 'utf8');
    this.data = level('data', 'tuple', cborEncoding);
    this.slots = level('slots', 'tuple', 'utf8');
    this.failed = level('failed', 'utf8', cborEncoding);
  }

  /**
   * The states of these ids; `slots` have led to them. A job that is stored beside a removed one
   * takes its place.
   */
  async read(
    tx: ModuleTransaction,
    ids: readonly string[],
    slots: readonly JobSlot[] = [],
  ): Promise<(JobState | undefined)[]> {
    const states = tx.in(this.states);
    // The step that wrote a slot `run` has deleted any removed job with that id. So a job that is
    // still in such a slot needs no read of the second key, which is absent and therefore uncached.
    const stopKeys = (some: readonly string[]) => some.map((id): JobStateKey => [id, 'stop']);
    const unclaimed = ids.filter((_, at) => slots[at]?.[0] !== 'run');
    const texts = await states.getMany([
      ...ids.map((id): JobStateKey => [id]),
      ...stopKeys(unclaimed),
    ]);
    const stops = new Map(unclaimed.map((id, at) => [id, texts[ids.length + at]]));
    const parsed = ids.map((_, at) => parseState(texts[at], slots[at]));
    const moved = ids.filter(
      (id, at) => !stops.has(id) && !(parsed[at]?.slot[0] === 'run' && parsed[at].claim),
    );
    const later = moved.length === 0 ? [] : await states.getMany(stopKeys(moved));
    for (const [at, id] of moved.entries()) stops.set(id, later[at]);
    const found: (JobState | undefined)[] = [];
    for (const [at, id] of ids.entries()) {
      const state = parsed[at];
      const removed = parseState(stops.get(id));
      if (state && removed) await writeIn(tx, this.#purge(id, removed));
      found.push(state ?? removed);
    }
    return found;
  }

  /** `read` of one id for a command, with the writes that it would make. */
  readPlanned(get: PlanGet, id: string): { old: JobState | undefined; writes: LevelWrite[] } {
    const read = (key: JobStateKey) =>
      parseState(get(storedKey(this.states as AnyLevel, key))?.toString());
    const [state, removed] = [read([id]), read([id, 'stop'])];
    return { old: state ?? removed, writes: state && removed ? this.#purge(id, removed) : [] };
  }

  #purge(id: string, { slot }: JobState): LevelWrite[] {
    return [
      { level: this.states, key: [id, 'stop'] },
      { level: this.slots, key: slot },
    ];
  }

  /** The id of a schedule's retried run that has a claim. That run may have ended. */
  claimedRetry(tx: ModuleTransaction, scheduleId: string): Promise<string | undefined> {
    return tx.in(this.states).get([scheduleId, 'retry']);
  }

  /** The states and slots of different jobs, and the deletes of the data of those that are gone. */
  movedWrites(moves: readonly JobMove[]): LevelWrite[] {
    const { states, slots, data } = this;
    const writes: LevelWrite[] = [];
    // One retried run may end in the commit that claims the next.
    for (const { old } of moves) {
      if (isClaimedRetry(old)) writes.push({ level: states, key: [old.scheduleId, 'retry'] });
    }
    for (const { id, old, state } of moves) {
      if (isClaimedRetry(state)) {
        writes.push({ level: states, key: [state.scheduleId, 'retry'], value: id });
      }
      for (const slot of jobSlots(old)) writes.push({ level: slots, key: slot });
      for (const slot of jobSlots(state)) writes.push({ level: slots, key: slot, value: '' });
      const oldKey = old && jobStateKey(id, old.slot);
      const key = state && jobStateKey(id, state.slot);
      if (oldKey && oldKey.length !== key?.length) writes.push({ level: states, key: oldKey });
      if (key) writes.push({ level: states, key, value: JSON.stringify(state) });
      if (state === undefined || jobPhase(state) === 'removed')
        writes.push({ level: data, key: [id] });
    }
    return writes;
  }
}

function isClaimedRetry(state: JobState | undefined): state is JobState & { scheduleId: string } {
  return state?.scheduleId !== undefined && state.claim !== undefined;
}

export function jobStateKey(id: string, slot: JobSlot): JobStateKey {
  return slot[0] === 'stop' ? [id, 'stop'] : [id];
}

export function jobSlots(state: JobState | undefined): JobSlot[] {
  if (state === undefined) return [];
  const { slot, priority } = state;
  return slot[0] === 'at' ? [slot, tierSlot(slot, priority)] : [slot];
}

/**
 * A state that no queue has written counts as absent. If a slot has led to it, it counts as a job
 * in that slot whose token fits no data, which a worker lists as failed.
 */
export function parseState(text: string | undefined, slot?: JobSlot): JobState | undefined {
  if (text === undefined) return undefined;
  const unreadable = slot && { token: '', slot, dueMs: 0, priority: 0, attempts: 0 };
  try {
    const state: JobState = JSON.parse(text);
    const hasNumbers = Number.isFinite(state.dueMs + state.priority + state.attempts);
    return hasNumbers && Array.isArray(state.slot) ? state : unreadable;
  } catch {
    return unreadable;
  }
}

/** Whether a read has failed because of the one value, while the store works. */
export function isValueUnreadable(error: unknown): boolean {
  return ['LEVEL_DECODE_ERROR', 'THEMIS_BLOB_LOST'].includes(codeOf(error) ?? '');
}

/** The id in `failed`, and the one that it gets if an earlier failure has that. */
export function failedIds(id: string, { schedule, dueMs, token }: JobState): [string, string] {
  const first = schedule === undefined ? id : `${id}@${new Date(dueMs).toISOString()}`;
  return [first, `${first}@${token}`];
}

/** The first of `failedIds`, for an entry under either of them. */
export function firstFailedId({ id, token }: FailedJob<unknown>): string {
  return id.endsWith(`@${token}`) ? id.slice(0, -token.length - 1) : id;
}
