/** Dates as spreadsheets and databases write them. The result never depends on this machine. */
import { usageError } from '../../../../runtime/base/index.ts';

export interface DateStyle {
  /** `dmy` or `mdy`, for dates that end with the year. */
  readonly order: string | null;
  /** For dates without an offset. */
  readonly zone: string | null;
}

export const belowMilliseconds = /\.\d{3}0*[1-9]/;
const dayAndTime = /^(\d{1,4})[-/.](\d\d?)[-/.](\d{1,4})(?:(?:T|,?\s+)(.+))?$/;
const timeOfDay =
  /^(\d\d?)(:\d\d(?::[0-5]\d(?:\.\d{1,9})?)?)\s*([AP]M)?\s*(Z|UTC|[+-]\d\d(?::?\d\d|:\d\d:\d\d)?)?$/;

/** Throws THEMIS_USAGE. */
export function checkedZone(zone: string): string {
  try {
    return new Temporal.ZonedDateTime(0n, zone).timeZoneId;
  } catch {
    throw usageError(`--time-zone ${zone} is unknown; give one such as UTC or Europe/Berlin`);
  }
}

/** Without a zone, a day alone is its midnight in UTC. Throws THEMIS_USAGE. */
export function parseDate(
  text: string,
  { order, zone }: DateStyle,
  doubt: (text: string) => void,
): Date {
  const [, first = '', second = '', third = '', time] = dayAndTime.exec(text.toUpperCase()) ?? [];
  const [, hour, rest = '', half, offset] = timeOfDay.exec(time ?? '0:00') ?? [];
  if (hour === undefined || (first.length !== 4 && third.length !== 4))
    throw usageError('give a date such as 2030-12-31 or 2030-12-31T23:59:00Z');
  if (half !== undefined && Number(hour) > 12) throw usageError('there is no such time');
  const hours = half === undefined ? hour : (Number(hour) % 12) + (half === 'PM' ? 12 : 0);
  const day = yearFirst(first, second, third, order).map(twoDigits).join('-');
  const local = `${day}T${twoDigits(hours)}${rest}`;
  if (belowMilliseconds.test(rest))
    doubt('was cut to the milliseconds of a date; the type string keeps all digits');
  try {
    if (offset === undefined && zone !== null) return inZone(local, zone, doubt);
    const suffix = offset?.replace('UTC', 'Z') ?? 'Z';
    const date = new Date(Temporal.Instant.from(local + suffix).epochMilliseconds);
    if (time === undefined || offset !== undefined) return date;
    throw usageError('add an offset such as Z, or import with --time-zone');
  } catch (error) {
    throw error instanceof RangeError ? usageError('there is no such day or time') : error;
  }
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

function inZone(local: string, zone: string, doubt: (text: string) => void): Date {
  const plain = Temporal.PlainDateTime.from(local);
  const zoned = plain.toZonedDateTime(zone);
  if (!plain.equals(zoned)) doubt('has a time that --time-zone skips; it was moved forward');
  else if (!zoned.equals(plain.toZonedDateTime(zone, { disambiguation: 'later' })))
    doubt('has a time that --time-zone repeats; the earlier was taken');
  return new Date(zoned.epochMilliseconds);
}
