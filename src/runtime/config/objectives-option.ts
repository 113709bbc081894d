/** The option `slo`: service level objectives, validated once. */
import { ThemisError } from '../base/index.ts';
import { nearestWord } from './nearest.ts';
import { sloWindowSecondsMax, sloWindowSecondsMin } from './server-limits.ts';

export interface Objectives {
  /** Share of the time in which calls succeed. Default 0.9999. */
  readonly availability: number;
  /** The sliding window of objectives and error budgets. Default 86,400. */
  readonly windowSeconds: number;
  /** Defaults: 10 and 50. */
  readonly readP50Ms: number;
  readonly readP99Ms: number;
  /** Defaults: 10 and 50. */
  readonly writeP50Ms: number;
  readonly writeP99Ms: number;
  /** For one page of a scan. Defaults: 50 and 200. */
  readonly scanP50Ms: number;
  readonly scanP99Ms: number;
  /** Defaults: 100 and 500. */
  readonly transactionP50Ms: number;
  readonly transactionP99Ms: number;
  /** Mean lag of the slowest reachable replica of a shard. Default 100. */
  readonly replicationLagMs: number;
  /** Longest election. Default 5,000. */
  readonly electionMs: number;
  /** Working replicas of every shard. Default: 3, or the 5 of a cluster of nodes; all if fewer. */
  readonly minReplicas?: number;
  /** Interval of the probe; 0 turns it off. Default 5. */
  readonly probeSeconds: number;
}

/** An object, or a text such as `availability=0.999,readP99Ms=20`. */
export type ObjectivesInput = string | { readonly [Name in keyof Objectives]?: number | undefined };

export const objectivesText = 'objectives, such as availability=0.999,readP99Ms=20';

export const defaultObjectives: Objectives = Object.freeze({
  availability: 0.9999,
  windowSeconds: 86_400,
  readP50Ms: 10,
  readP99Ms: 50,
  writeP50Ms: 10,
  writeP99Ms: 50,
  scanP50Ms: 50,
  scanP99Ms: 200,
  transactionP50Ms: 100,
  transactionP99Ms: 500,
  replicationLagMs: 100,
  electionMs: 5_000,
  probeSeconds: 5,
});

type ObjectiveName = keyof Objectives;
type GivenObjectives = { -readonly [Name in ObjectiveName]?: number };
type ObjectiveRange = readonly [accepts: (value: number) => boolean, text: string];

const names = [...Object.keys(defaultObjectives), 'minReplicas'];

function whole(min: number, max: number): ObjectiveRange {
  const accepts = (value: number) => Number.isInteger(value) && value >= min && value <= max;
  return [accepts, `a whole number from ${min} to ${max}`];
}

/** The histograms resolve this range. */
const duration: ObjectiveRange = [(ms) => ms >= 0.001 && ms <= 60_000, 'from 0.001 to 60000'];
const ranges: Partial<Record<ObjectiveName, ObjectiveRange>> = {
  availability: [(share) => share > 0 && share < 1, 'above 0 and below 1, which has no budget'],
  windowSeconds: whole(sloWindowSecondsMin, sloWindowSecondsMax),
  minReplicas: whole(1, 5),
  probeSeconds: whole(0, 60),
};

/** Null for a value that is neither object nor text. Throws THEMIS_CONFIG_INVALID. */
export function objectivesOf(raw: unknown): Objectives | null {
  const isObject = typeof raw === 'object' && raw !== null && !Array.isArray(raw);
  if (!isObject && (typeof raw !== 'string' || raw === '')) return null;
  const given: GivenObjectives = {};
  for (const [name, value] of isObject ? Object.entries(raw) : pairsOf(String(raw))) {
    if (value !== undefined) given[checkedName(name)] = checkedValue(checkedName(name), value);
  }
  const objectives = { ...defaultObjectives, ...given };
  for (const kind of ['read', 'write', 'scan', 'transaction'] as const) {
    const [p50, p99] = [`${kind}P50Ms`, `${kind}P99Ms`] as const;
    if (objectives[p50] <= objectives[p99]) continue;
    if (given[p50] === undefined) objectives[p50] = objectives[p99];
    else if (given[p99] === undefined) objectives[p99] = objectives[p50];
    else throw invalid(`${p50} is above ${p99}; a median cannot exceed the 99th percentile.`);
  }
  return Object.freeze(objectives);
}

/** Throws THEMIS_CONFIG_INVALID if a store with so many replicas can never meet the objectives. */
export function checkReplicasObjective(slo: Objectives | undefined, replicas: number): void {
  if ((slo?.minReplicas ?? 0) <= replicas) return;
  throw invalid(`minReplicas is ${slo?.minReplicas}, and the store has ${replicas}; lower it.`);
}

function pairsOf(text: string): [string, unknown][] {
  const pairs = text.split(',').filter((pair) => pair.trim() !== '');
  return pairs.map((pair) => {
    const [name = '', ...rest] = pair.split('=').map((part) => part.trim());
    const value = rest.join('=');
    return [name, /^\d*\.?\d+$/.test(value) ? Number(value) : value];
  });
}

function checkedName(name: string): ObjectiveName {
  if (names.includes(name)) return name as ObjectiveName;
  const meant = nearestWord(name, names);
  const advice = meant === null ? `There are ${names.join(', ')}.` : `Did you mean ${meant}?`;
  throw invalid(`${JSON.stringify(name)} is no objective. ${advice}`);
}

function checkedValue(name: ObjectiveName, value: unknown): number {
  const [accepts, text] = ranges[name] ?? duration;
  if (typeof value === 'number' && accepts(value)) return value;
  const shown = typeof value === 'string' ? JSON.stringify(value) : String(value);
  throw invalid(`${name} is ${shown}; it must be ${text}.`);
}

function invalid(message: string): ThemisError {
  return new ThemisError('THEMIS_CONFIG_INVALID', `slo: ${message}`);
}
