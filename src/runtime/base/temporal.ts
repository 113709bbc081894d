/**
 * Temporal's values. They are recognized by their tag, so those of another realm or of a polyfill
 * count, too.
 */
import { types } from 'node:util';

/** A class's instances; `never` for a program that compiles without Temporal's types. */
export type TemporalValue<Name extends string> = typeof globalThis extends {
  Temporal: Record<Name, { prototype: infer Instance }>;
}
  ? Instance
  : never;

/** Milliseconds, or a duration. */
export type TimeLength = number | TemporalValue<'Duration'>;
/** Milliseconds since 1970, or an instant. */
export type TimePoint = number | TemporalValue<'Instant'> | TemporalValue<'ZonedDateTime'>;

export const temporalClasses = [
  'Instant',
  'ZonedDateTime',
  'PlainDate',
  'PlainDateTime',
  'PlainTime',
  'PlainYearMonth',
  'PlainMonthDay',
  'Duration',
] as const;

export type TemporalClass = (typeof temporalClasses)[number];

const classesByTag = new Map(temporalClasses.map((name) => [`Temporal.${name}`, name]));

/** Undefined for any other value. */
export function temporalClass(value: unknown): TemporalClass | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  return classesByTag.get(Reflect.get(value, Symbol.toStringTag));
}

/** True for the objects that a clock returns. */
export function isPointInTime(value: unknown): boolean {
  return types.isDate(value) || (temporalClass(value) ?? 'Duration') !== 'Duration';
}

/** The nanoseconds of each unit. A year counts as 365 days, and a month as 30. */
const unitLengths = {
  years: 31_536_000_000_000_000n,
  months: 2_592_000_000_000_000n,
  weeks: 604_800_000_000_000n,
  days: 86_400_000_000_000n,
  hours: 3_600_000_000_000n,
  minutes: 60_000_000_000n,
  seconds: 1_000_000_000n,
  milliseconds: 1_000_000n,
  microseconds: 1_000n,
  nanoseconds: 1n,
};
const durationUnits = Object.keys(unitLengths) as (keyof typeof unitLengths)[];

export function durationNs(duration: TemporalValue<'Duration'>): bigint {
  return durationUnits.reduce((sum, unit) => sum + BigInt(duration[unit]) * unitLengths[unit], 0n);
}

/** The argument from which `temporalFrom` makes an equal value: mostly its ISO string. */
export function temporalContent(value: object): string | Record<string, number> {
  const name = temporalClass(value);
  const text = String(value);
  // An offset would become invalid when the rules of its zone change.
  if (name === 'ZonedDateTime')
    return text.replace(/^[^[]+/, String((value as Temporal.ZonedDateTime).toInstant()));
  if (name !== 'Duration') return text;
  // The string would turn 1,500 milliseconds into 1 second and 500 milliseconds.
  const units = durationUnits.map((unit) => [unit, (value as Temporal.Duration)[unit]] as const);
  const isBalanced = units.slice(-3).every(([, count]) => Math.abs(count) < 1_000);
  return isBalanced ? text : Object.fromEntries(units.filter(([, count]) => count !== 0));
}

/** Throws a RangeError or a TypeError for invalid content. */
export function temporalFrom(name: TemporalClass, content: unknown): object {
  return Temporal[name].from(content as string);
}

/** The milliseconds since 1970 of an instant, also of a zoned one. Returns any other value. */
export function instantMs<T>(value: T): Exclude<T, object> | number {
  const name = temporalClass(value);
  const isInstant = name === 'Instant' || name === 'ZonedDateTime';
  return isInstant ? (value as Temporal.Instant).epochMilliseconds : (value as Exclude<T, object>);
}

/**
 * The milliseconds of a duration, with days of 24 hours. Returns any other value, and also a
 * duration with months or years, which has no fixed length.
 */
export function durationMs<T>(value: T): Exclude<T, object> | number {
  const duration = temporalClass(value) === 'Duration' ? (value as Temporal.Duration) : null;
  if (duration?.years !== 0 || duration.months !== 0) return value as Exclude<T, object>;
  return Number(durationNs(duration)) / 1e6;
}
