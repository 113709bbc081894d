/** The reports as callers ask for them. All throw THEMIS_CONFIG_INVALID for bad options. */
import { ThemisError } from '../base/index.ts';
import { limits } from '../config/index.ts';
import { type CapacityReport, capacityReport, type StatedLoad } from './capacity.ts';
import type { Observable, SloQuestion } from './observation.ts';
import { reportQuestion, type SloReport, sloReport } from './report.ts';
import { type TrafficReport, trafficQuestion, trafficReport } from './traffic.ts';
import { stepMsFor, type UsageHistory, usageHistory, usageQuestion } from './usage.ts';
import { tiers } from './windows.ts';

export interface SloOptions {
  /** From 60 to 2,592,000 (30 days). Default: the window of the objectives. */
  readonly windowSeconds?: number | undefined;
}

export interface UsageOptions {
  /** How far back, from 60 to 2,592,000. Default 900. */
  readonly seconds?: number | undefined;
}

const { sloWindowSecondsMin: secondsMin, sloWindowSecondsMax: secondsMax } = limits;
/** Windows that one question may sum up. */
const sumsMax = 8;

export async function sloOf(store: Observable, options: SloOptions = {}): Promise<SloReport> {
  const seconds = checked('windowSeconds', options.windowSeconds, secondsMin, secondsMax) ?? 0;
  return sloReport(await store.observe(reportQuestion(seconds)), seconds);
}

export async function usageOf(
  store: Observable,
  options: UsageOptions = {},
): Promise<UsageHistory> {
  const seconds = checked('seconds', options.seconds, secondsMin, secondsMax) ?? 900;
  return usageHistory(await store.observe(usageQuestion(seconds)), seconds);
}

export async function trafficOf(store: Observable): Promise<TrafficReport> {
  return trafficReport(await store.observe(trafficQuestion));
}

/** Uses the finest steps that cover the whole history. */
export async function capacityOf(
  store: Observable,
  given: StatedLoad = {},
): Promise<CapacityReport> {
  const amount = (name: keyof StatedLoad) => checked(name, given[name], 0, Number.MAX_SAFE_INTEGER);
  const load = {
    readsPerSecond: amount('readsPerSecond'),
    writesPerSecond: amount('writesPerSecond'),
    dataBytes: amount('dataBytes'),
  };
  const whole = await store.observe({ sums: [], slotSeconds: secondsMax, measuresData: true });
  // The age of a slot is that of its middle.
  const ageMs = 2 * Math.max(...whole.answers.map(({ slots }) => slots[0]?.ageMs ?? 0));
  const lengths = tiers.map(({ stepMs, slots }) => (stepMs * slots) / 1000);
  const slotSeconds = lengths.find((seconds) => seconds * 1000 >= ageMs) ?? secondsMax;
  const isWhole = slotSeconds === secondsMax;
  const { silent } = whole;
  const observed = isWhole ? whole : await store.observe({ sums: [], slotSeconds, silent });
  return capacityReport(observed, stepMsFor(slotSeconds), load);
}

/**
 * Validates a question that came over a connection. It drops `withCalls`, which depends on the
 * caller's rights. Throws THEMIS_MESSAGE_INVALID.
 */
export function checkedQuestion(given: unknown): SloQuestion {
  const { sums, slotSeconds, measuresData } = (given ?? {}) as Partial<SloQuestion>;
  const isLength = (value: unknown): value is number => {
    return typeof value === 'number' && value >= 0 && value <= secondsMax;
  };
  const areSums = Array.isArray(sums) && sums.length <= sumsMax && sums.every(isLength);
  if (areSums && isLength(slotSeconds)) return { sums, slotSeconds, measuresData: !!measuresData };
  throw new ThemisError('THEMIS_MESSAGE_INVALID', 'The question about objectives is malformed.');
}

function checked(name: string, value: unknown, min: number, max: number): number | undefined {
  if (value === undefined) return undefined;
  if (typeof value === 'number' && value >= min && value <= max) return value;
  const shown = typeof value === 'string' ? JSON.stringify(value) : String(value);
  const message = `${name} is ${shown}; give a number from ${min} to ${max}.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}
