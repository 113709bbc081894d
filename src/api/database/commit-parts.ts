/** Validates, encodes and copies the operations of `db.commit`, within its call. */
import { nameOf } from '../../protocols/transaction/index.ts';
import { invalid } from '../../runtime/base/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { checkUserKey } from '../../storage/state/index.ts';
import {
  checkKey,
  expiryOf,
  type Lifetime,
  mayRepeatKey,
  someVersion,
} from '../../store/writes/index.ts';
import {
  type AnyLevel,
  callOptions,
  checkAmount,
  defaultTtl,
  expectedVersion,
  foreignSublevel,
  isOptions,
  levelIn,
  ownStoredKey,
  ownStoredValue,
  quotedKey,
  rootOf,
  shown,
} from '../level/index.ts';
import { type CommitTarget, commitPart, type ModulePart } from './commit-types.ts';
import { counterForm } from './increment-options.ts';

/** The fields of any operation, as a program without types may give them. */
export interface GivenOperation extends Lifetime {
  readonly type?: unknown;
  readonly key?: unknown;
  readonly value?: unknown;
  readonly sublevel?: unknown;
  readonly keyEncoding?: string;
  readonly valueEncoding?: string;
  readonly ifAbsent?: boolean;
  readonly ifPresent?: boolean;
  readonly ifVersion?: number;
  readonly by?: number;
  readonly min?: number;
  readonly max?: number;
}

export interface CommitKeyPart extends Lifetime {
  readonly type: 'put' | 'del' | 'check' | 'increment';
  readonly key: Uint8Array;
  /** Of a put. */
  readonly value: Uint8Array | undefined;
  /** The version that the key must have: 0 for no value, `someVersion` for any value. Null if it has no condition. */
  readonly version: number | null;
  readonly isDefaultTtl: boolean;
  readonly by: number;
  readonly min: number;
  readonly max: number;
}

export interface LevelPart extends CommitKeyPart {
  readonly level: AnyLevel;
}

/** The keys of gRPC clients have no level. */
export type PlannedPart = CommitPart | CommitKeyPart;

export type CommitPart =
  | LevelPart
  | (ModulePart & {
      readonly type: 'module';
      readonly hasVersion: boolean;
      readonly writesKey: boolean;
      readonly ttlMs: Lifetime['ttlMs'];
    });

const moduleSources = {
  collection: 'await db.collection()',
  queue: 'openQueue()',
  files: 'openFiles()',
};
type ModuleField = keyof typeof moduleSources;

const checks = {
  put: callOptions.commitPut,
  del: callOptions.commitDel,
  check: callOptions.commitCheck,
  increment: callOptions.commitIncrement,
} as const;

/** A promise while a collection checks a record. Throws THEMIS_CONFIG_INVALID, among others. */
export function commitParts(
  db: object,
  operations: readonly GivenOperation[],
  clock: Pick<Clock, 'wallMs'>,
): CommitPart[] | Promise<CommitPart[]> {
  if (!Array.isArray(operations)) {
    throw invalid(`The operations of commit are ${shown(operations)}; give an array.`);
  }
  const parts: (CommitPart | Promise<CommitPart>)[] = [];
  let isReady = true;
  for (const one of operations as readonly GivenOperation[]) {
    if (!isOptions(one))
      throw invalid(`An operation is ${shown(one)}; give an object with a type.`);
    const field = moduleField(one);
    const part = field === undefined ? keyPart(db, one) : modulePart(db, one, field);
    expiryOf(one, clock);
    parts.push(part);
    if (!(part instanceof Promise)) continue;
    isReady = false;
    // Nothing awaits it if a later operation is refused at once.
    void Promise.allSettled([part]);
  }
  return isReady ? (parts as CommitPart[]) : Promise.all(parts);
}

function keyPart(db: object, given: GivenOperation): LevelPart {
  const type = given.type as LevelPart['type'];
  if (!Object.hasOwn(checks, type)) {
    const wanted = 'give put, del, check or increment, or add with a queue';
    throw invalid(`The type of an operation is ${shown(type)}; ${wanted}.`);
  }
  checks[type].check(given);
  const level = levelIn(db, given);
  const key = ownStoredKey(level, given.key, given.keyEncoding);
  checkUserKey(key);
  checkKey(key);
  const value =
    type === 'put' ? ownStoredValue(level, given.value, given.valueEncoding) : undefined;
  const version = type === 'check' ? checkedVersion(given) : expectedVersion(given);
  const { expiresMs, by = 1, min = -Infinity, max = Infinity } = given;
  if (type === 'increment') {
    checkAmount('by' in given ? given.by : by);
    checkBounds(given, min, max);
    counterForm(level, given.valueEncoding);
  }
  const isDefaultTtl = given.ttlMs === undefined && expiresMs === undefined;
  const ttlMs = isDefaultTtl ? defaultTtl(level) : given.ttlMs;
  return { type, level, key, value, version, ttlMs, expiresMs, isDefaultTtl, by, min, max };
}

function checkedVersion(given: GivenOperation): number {
  const version = expectedVersion(given);
  const { ifPresent = false } = given;
  if (ifPresent === false && version !== null) return version;
  if (ifPresent === true && version === null) return someVersion;
  const wanted = 'give one of ifVersion, ifAbsent: true and ifPresent: true';
  throw invalid(`A check has no condition, or several; ${wanted}.`);
}

/** A bound that is `undefined` must not pass for none. */
export function checkBounds(given: GivenOperation, min: number, max: number): void {
  if ('min' in given && !Number.isSafeInteger(given.min) && given.min !== -Infinity) {
    throw invalid(`min is ${shown(given.min)}; give a safe integer, or -Infinity for no bound.`);
  }
  if ('max' in given && !Number.isSafeInteger(given.max) && given.max !== Infinity) {
    throw invalid(`max is ${shown(given.max)}; give a safe integer, or Infinity for no bound.`);
  }
  if (min > max) throw invalid(`min is ${min}, above the max of ${max}; no sum could pass.`);
}

/** The field that names the module of an operation; undefined for an operation on a key. */
export function moduleField(given: GivenOperation): ModuleField | undefined {
  if ('collection' in given) return 'collection';
  if ('queue' in given) return 'queue';
  return 'files' in given ? 'files' : undefined;
}

function modulePart(
  db: object,
  given: GivenOperation,
  field: ModuleField,
): CommitPart | Promise<CommitPart> {
  const target: Partial<CommitTarget<GivenOperation>> | undefined = Reflect.get(given, field);
  const part = target?.[commitPart]?.(given);
  if (part === undefined) {
    throw invalid(`${field} is ${shown(target)}; give the result of ${moduleSources[field]}.`);
  }
  const hasVersion = given.ifVersion !== undefined;
  const { ttlMs } = given;
  const writesKey = given.type !== 'check';
  const marked = ({ level, key, writes }: ModulePart): CommitPart => {
    if (rootOf(level) !== db) throw foreignSublevel();
    return {
      type: 'module',
      level,
      key,
      writes,
      hasVersion,
      writesKey,
      ttlMs: ttlMs ?? defaultTtl(level),
    };
  };
  return part instanceof Promise ? part.then(marked) : marked(part);
}

/**
 * The last earlier write of each part's key, which decides its `ifAbsent` or `ifPresent`; null if
 * no key is repeated. Throws THEMIS_CONFIG_INVALID for an order without a meaning.
 */
export function earlierWrites(parts: readonly PlannedPart[]): (PlannedPart | undefined)[] | null {
  if (!mayRepeatKey(parts)) return null;
  const written = new Map<string, PlannedPart>();
  let earlier: (PlannedPart | undefined)[] | null = null;
  for (let at = 0; at < parts.length; at++) {
    const part = parts[at] as PlannedPart;
    const name = nameOf(part.key);
    const last = written.get(name);
    if (part.type === 'module' ? part.writesKey : part.type !== 'check') written.set(name, part);
    if (last === undefined) continue;
    const named = `The key ${quotedKey(part.key)}`;
    const hasVersion = part.type === 'module' ? part.hasVersion : isExact(part.version);
    if (hasVersion) {
      throw invalid(`${named} has an ifVersion after a write of this commit; give that first.`);
    }
    if (part.type !== 'check' && (part.type === 'increment') !== (last.type === 'increment')) {
      throw invalid(`${named} is incremented, and also put or deleted; use a transaction.`);
    }
    earlier ??= [];
    earlier[at] = last;
  }
  return earlier;
}

function isExact(version: number | null): boolean {
  return version !== null && version !== 0 && version !== someVersion;
}
