/** The calls that add and remove jobs, in a transaction of their own or in the caller's. */
import { randomUUID } from 'node:crypto';
import type { ModulePart } from '../../api/database/index.ts';
import { type AnyLevel, shown, storedKey } from '../../api/level/index.ts';
import { durationMs, instantMs, invalid } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { isTime } from '../../store/writes/index.ts';
import {
  cborEncoding,
  type LevelWrite,
  type ModuleTransaction,
  optionsAmong,
  storedWrite,
  wholeNumber,
  writeIn,
} from '../common/index.ts';
import { firstFailedId, type JobStore } from './job-store.ts';
import { type JobEvent, type JobState, jobChange, jobPhase } from './job-table.ts';
import { checkedSchedule } from './schedule.ts';
import type { AddOptions, FailedJob, JobOperation, QueueCalls } from './types.ts';

const scheduledRunId = /^(.+)@(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z)(?:@[\da-f-]{36})*$/s;

/** `prepare` checks and copies the arguments at the call, and returns the work of the transaction. */
type JobWriter = <T>(
  id: unknown,
  prepare: () => (tx: ModuleTransaction) => Promise<T>,
) => Promise<T>;

const timeMsMax = 2 ** 47;
const priorityMax = 2 ** 31;
const idCharactersMax = 1_000;
/** With a due time and a token. */
export const failedIdCharactersMax = idCharactersMax + 100;

const addNames = ['id', 'delayMs', 'dueMs', 'priority', 'rerun'];
const commitNames = ['type', 'queue', 'data', ...addNames];

export function queueCalls<Data>(
  store: JobStore,
  clock: Clock,
  write: JobWriter,
): QueueCalls<Data> {
  return {
    add(data, given) {
      const id = given?.id ?? newId(clock);
      return write(id, () => {
        const options = optionsAmong(given, addNames);
        const event = addEvent(clock, id, options);
        const own = copyOfData(data);
        return async (tx) => {
          const old = id === options.id ? await read(store, tx, id) : undefined;
          await apply(store, tx, old, event, own);
          return { id, isNew: old === undefined || jobPhase(old) === 'removed' };
        };
      });
    },

    schedule: (id, given, data) =>
      write(id, () => {
        const own = copyOfData(data);
        const schedule = checkedSchedule(given, clock.wallMs());
        return async (tx) => {
          const nowMs = clock.wallMs();
          const job = newJob(clock, checkedId(id), nowMs, 0);
          await apply(
            store,
            tx,
            await read(store, tx, id),
            { type: 'schedule', id, nowMs, job, schedule },
            own,
          );
        };
      }),

    remove: (id) =>
      write(id, () => async (tx) => {
        const old = await read(store, tx, checkedId(id, failedIdCharactersMax));
        return apply(store, tx, old, { type: 'remove', id, nowMs: clock.wallMs() });
      }),

    retry: (failedId) =>
      write(failedId, () => async (tx) => {
        const failed = await tx.in(store.failed).get(checkedId(failedId, failedIdCharactersMax));
        if (failed === undefined) return false;
        const nowMs = clock.wallMs();
        const { dueMs = nowMs, scheduleId } = await originOf(store, tx, failed);
        // The schedule keeps its own id, and several of its runs may be retried at once.
        const id = firstFailedId(failed);
        const job = { ...newJob(clock, id, nowMs, failed.priority), dueMs, scheduleId };
        const event = { type: 'add', id, nowMs, job, rerun: false } as const;
        const isAdded = await apply(store, tx, await read(store, tx, id), event, failed.data);
        if (isAdded) await tx.in(store.failed).del(failedId);
        return isAdded;
      }),
  };
}

/** The operation `add` of `db.commit`. */
export function addPart(store: JobStore, clock: Clock, given: JobOperation<unknown>): ModulePart {
  if (given.type !== 'add') {
    throw invalid(`The type of an operation on a queue is ${shown(given.type)}; give add.`);
  }
  const options = optionsAmong(given, commitNames);
  const id = options.id ?? newId(clock);
  const hasId = id === options.id;
  const event = addEvent(clock, id, options);
  const data = copyOfData(given.data);
  return {
    level: store.states,
    key: storedKey(store.states as AnyLevel, [id]),
    writes: (get, expiryClock) => {
      const { old, writes = [] } = hasId ? store.readPlanned(get, id) : {};
      const all = [...writes, ...changeWrites(store, old, event, data)];
      return all.map((write) => storedWrite(write, expiryClock));
    },
  };
}

/** Throws THEMIS_CONFIG_INVALID. */
function addEvent(clock: Clock, id: string, options: AddOptions): JobEvent {
  const { rerun = false } = options;
  if (typeof rerun !== 'boolean' || (rerun && id !== options.id)) {
    throw invalid(`rerun is ${shown(rerun)}; give false, or true together with an id.`);
  }
  const nowMs = clock.wallMs();
  const priority = wholeNumber('priority', options.priority ?? 0, -priorityMax, priorityMax);
  const job = newJob(clock, checkedId(id), checkedDueMs(options, nowMs), priority);
  return { type: 'add', id, nowMs, job, rerun };
}

async function read(store: JobStore, tx: ModuleTransaction, id: string) {
  const [state] = await store.read(tx, [id]);
  return state;
}

/** False if the table ignores the event. Throws THEMIS_CONFIG_INVALID. */
async function apply(
  store: JobStore,
  tx: ModuleTransaction,
  old: JobState | undefined,
  event: JobEvent,
  data?: unknown,
) {
  const writes = changeWrites(store, old, event, data);
  await writeIn(tx, writes);
  return writes.length > 0;
}

/** Empty if the table ignores the event. Throws THEMIS_CONFIG_INVALID. */
function changeWrites(
  store: JobStore,
  old: JobState | undefined,
  event: JobEvent,
  data: unknown,
): LevelWrite[] {
  const { id } = event;
  const change = jobChange(old, event);
  if (change.kind === 'ignore') return [];
  if (change.kind === 'refuse') {
    const owner = old?.schedule === undefined ? 'job' : 'schedule';
    throw invalid(
      `A ${owner} has the id ${JSON.stringify(id)}; give another, or remove the ${owner}.`,
    );
  }
  const { state } = change;
  const moved = store.movedWrites([{ id, old, state }]);
  if (state === undefined || event.type === 'remove') return moved;
  return [{ level: store.data, key: [id], value: [state.token, data] }, ...moved];
}

/** A UUID of version 7. It begins with the time, so jobs that run together share their blocks. */
function newId(clock: Clock): string {
  const time = Math.floor(clock.wallMs()).toString(16).padStart(12, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7${randomUUID().slice(15)}`;
}

/** Jobs keep their order within a millisecond, and when their clock goes back. */
const lastTimes = new WeakMap<Clock, number>();
let serial = 0;

function newJob(clock: Clock, id: string, dueMs: number, priority: number): JobState {
  const nowMs = clock.wallMs();
  const lastMs = Math.max(lastTimes.get(clock) ?? 0, nowMs);
  lastTimes.set(clock, lastMs);
  const time = dueMs > nowMs ? ['at', dueMs] : ['ready', -priority, lastMs];
  return { token: randomUUID(), slot: [...time, serial++, id], dueMs, priority, attempts: 0 };
}

function checkedDueMs(options: AddOptions, nowMs: number): number {
  const [delayMs, dueMs] = [durationMs(options.delayMs), instantMs(options.dueMs)];
  if (delayMs !== undefined && dueMs !== undefined) {
    throw invalid('delayMs is beside dueMs; give only one of them.');
  }
  if (dueMs === undefined || dueMs === null) {
    return nowMs + checkedDuration('delayMs', delayMs ?? 0, 0, limits.ttlMsMax);
  }
  // A test's fake clock may begin in 1970.
  const isPlausible = isTime(dueMs) || dueMs === 0 || !isTime(nowMs);
  if (isPlausible) return wholeNumber('dueMs', dueMs, 0, timeMsMax);
  const wanted = 'a whole number of milliseconds since 1970, such as date.getTime()';
  throw invalid(`dueMs is ${shown(dueMs)}; give ${wanted}, and not before 1973.`);
}

/** Rounds a fraction up. Throws THEMIS_CONFIG_INVALID. */
export function checkedDuration(name: string, value: unknown, min: number, max: number): number {
  if (typeof value === 'number' && value >= min && value <= max) return Math.ceil(value);
  throw invalid(`${name} is ${shown(value)}; give milliseconds from ${min} to ${max}.`);
}

/** The start of an id, which a job shares with its entries in `failed`. Empty for an invalid id. */
export function idStem(id: unknown): string {
  return typeof id === 'string' ? id.slice(0, idCharactersMax).replace(/@.*/s, '') : '';
}

export function checkedId(id: unknown, charactersMax = idCharactersMax): string {
  if (typeof id === 'string' && id.length > 0 && id.length <= charactersMax) return id;
  throw invalid(`The id of a job is ${shown(id)}; give a string of 1 to 1,000 characters.`);
}

/** Throws THEMIS_RECORD_INVALID. */
function copyOfData(data: unknown): unknown {
  return cborEncoding.decode(cborEncoding.encode(data));
}

/**
 * Finds the due time and the schedule of an entry of `failed`.
 *
 * An entry without `dueMs` has its schedule and due time only in its id. A single job may have an
 * id of that form, so the schedule must exist.
 */
async function originOf(
  store: JobStore,
  tx: ModuleTransaction,
  failed: FailedJob<unknown>,
): Promise<Pick<FailedJob<unknown>, 'dueMs' | 'scheduleId'>> {
  if (failed.dueMs !== undefined) return failed;
  const [, scheduleId, time = ''] = scheduledRunId.exec(firstFailedId(failed)) ?? [];
  const dueMs = Date.parse(time);
  if (scheduleId === undefined || Number.isNaN(dueMs)) return {};
  const [state] = await store.read(tx, [scheduleId]);
  return state?.schedule === undefined ? {} : { dueMs, scheduleId };
}
