/** Dates as spreadsheets and databases write them. The result never depends on this machine. */
import { parseIsoDate, usageError } from '../../../../runtime/base/index.js';

export interface DateStyle {
  /** `dmy` or `mdy`, for dates that end with the year. */
  readonly order: string | null;
  /** For dates without an offset. */
  readonly zone: Intl.DateTimeFormat | null;
}

const dayMs = 86_400_000;
const dayAndTime = /^(\d{1,4})[-/.](\d\d?)[-/.](\d{1,4})(?:(?:T|,?\s+)(.+))?$/;
const timeOfDay =
  /^(\d\d?)(:\d\d(?::\d\d(?:\.\d+)?)?)\s*([AP]M)?\s*(Z|UTC|[+-]\d\d(?::?\d\d|:\d\d:[0-5]\d)?)?$/;

/** Throws THEMIS_USAGE. */
export function zoneFormat(timeZone: string): Intl.DateTimeFormat {
  try {
    return new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
  } catch {
    throw usageError(`--time-zone ${timeZone} is unknown; give one such as UTC or Europe/Berlin`);
  }
}

/** Without a zone, a day alone is its midnight in UTC. Throws THEMIS_USAGE. */
export function parseDate(
  text: string,
  { order, zone }: DateStyle,
  doubt: (text: string) => void,
): Date {
  const [, first = '', second = '', third = '', time] = dayAndTime.exec(text.toUpperCase()) ?? [];
  const [, hour, rest, half, offset] = timeOfDay.exec(time ?? '0:00') ?? [];
  if (hour === undefined || (first.length !== 4 && third.length !== 4)) {
    throw usageError('give a date such as 2030-12-31 or 2030-12-31T23:59:00Z');
  }
  const hours = half === undefined ? hour : (Number(hour) % 12) + (half === 'PM' ? 12 : 0);
  const day = yearFirst(first, second, third, order).map(twoDigits).join('-');
  const suffix = offset === undefined || offset === 'UTC' ? 'Z' : offset.slice(0, 6);
  const date = parseIsoDate(`${day}T${twoDigits(hours)}${rest}${suffix}`);
  if (date === null || (half !== undefined && Number(hour) > 12))
    throw usageError('there is no such day or time');
  if (/\.\d{3}0*[1-9]/.test(rest ?? ''))
    doubt('was cut to the milliseconds of a date; the type string keeps all digits');
  if (offset !== undefined) {
    // PostgreSQL writes the offset of a local mean time with its seconds.
    const seconds = Number(offset.slice(7)) * (offset.startsWith('-') ? -1 : 1);
    return new Date(date.getTime() - seconds * 1000);
  }
  if (zone !== null) return inZone(date.getTime(), zone, doubt);
  if (time === undefined) return date;
  throw usageError('add an offset such as Z, or import with --time-zone');
}

function yearFirst(first: string, second: string, third: string, order: string | null): string[] {
  if (first.length === 4) return [first, second, third];
  if (order === null)
    throw usageError('put the year first, or import with --date-order dmy or mdy');
  return order === 'dmy' ? [third, second, first] : [third, first, second];
}

function twoDigits(number: string | number): string {
  return String(number).padStart(2, '0');
}

/** As in Temporal, a time that the zone repeats or skips takes the offset from before the change. */
function inZone(localMs: number, zone: Intl.DateTimeFormat, doubt: (text: string) => void): Date {
  const before = offsetAt(localMs - dayMs, zone);
  const after = offsetAt(localMs + dayMs, zone);
  const fitting = [...new Set([before, after])].filter(
    (offsetMs) => offsetAt(localMs - offsetMs, zone) === offsetMs,
  );
  if (fitting.length === 0) doubt('has a time that --time-zone skips; it was moved forward');
  if (fitting.length === 2) doubt('has a time that --time-zone repeats; the earlier was taken');
  return new Date(localMs - (fitting[0] ?? before));
}

function offsetAt(ms: number, zone: Intl.DateTimeFormat): number {
  const [, sign, hours = 0, minutes = 0, seconds = 0] =
    /GMT(.)(\d\d):(\d\d)(?::(\d\d))?/.exec(zone.format(ms)) ?? [];
  const offsetMs = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000;
  return sign === '+' ? offsetMs : -offsetMs;
}
