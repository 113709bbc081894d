/** The times at which a recurring job is due. */
import { Cron } from 'croner';
import { shown } from '../../api/level/index.ts';
import { invalid, messageOf } from '../../runtime/base/index.ts';
import { optionsAmong, wholeNumber } from '../common/index.ts';

export type Schedule =
  /** Five fields, or six with seconds. The default zone is UTC, not that of the machine. */
  | { readonly cron: string; readonly timeZone?: string | undefined }
  /** Periods count from 1970 in UTC. A new schedule runs at once, for the current period. */
  | { readonly everyMs: number };

/** Returns the schedule as it is stored. Throws THEMIS_CONFIG_INVALID. */
export function checkedSchedule(given: Schedule, nowMs: number): Schedule {
  if (Object.hasOwn(Object(given), 'everyMs')) {
    const { everyMs } = optionsAmong(given as { everyMs: number }, ['everyMs']);
    return { everyMs: wholeNumber('everyMs', everyMs, 1, 2 ** 42) };
  }
  const names = ['cron', 'timeZone', 'everyMs'];
  const { cron, timeZone = 'UTC' } = optionsAmong(
    given as Extract<Schedule, { cron: string }>,
    names,
  );
  if (typeof timeZone !== 'string' || timeZone === '') {
    throw invalid(
      `timeZone is ${shown(timeZone)}; give one such as 'Europe/Berlin', or none for UTC.`,
    );
  }
  const schedule = { cron: String(cron), timeZone };
  let why = 'it is never due';
  try {
    if (nextDueMs(schedule, nowMs) !== null) return schedule;
  } catch (error) {
    why = messageOf(error);
  }
  const example = "{ cron: '0 3 * * *', timeZone: 'Europe/Berlin' }";
  throw invalid(
    `The schedule ${cron} in ${timeZone} is invalid (${why}); give one such as ${example}.`,
  );
}

export function firstDueMs(schedule: Schedule, nowMs: number): number {
  return 'cron' in schedule
    ? Number(nextDueMs(schedule, nowMs))
    : nowMs - (nowMs % schedule.everyMs);
}

/** Null after the last time. */
export function nextDueMs(schedule: Schedule, afterMs: number): number | null {
  if (!('cron' in schedule)) return firstDueMs(schedule, afterMs) + schedule.everyMs;
  const timezone = schedule.timeZone ?? 'UTC';
  const cron = new Cron(schedule.cron, { timezone, fixedTimeRule: 'no-wildcard' });
  // In the hour that a clock repeats, croner may answer with the first of the two times.
  for (let fromMs = afterMs; ; fromMs += 60_000) {
    const dueMs = cron.nextRun(new Date(fromMs))?.getTime() ?? null;
    if (dueMs === null || dueMs > afterMs) return dueMs;
  }
}
