/**
 * The steps of a command, and the one function that decides them, wherever their keys are read. The
 * log gets ordinary puts and deletes. "Commands" in docs/internals/COMMITS.md has the argument.
 *
 * Invariant: every step reads its key as it was before the command, except that an addition reads
 * the earlier additions. No caller puts or deletes a key to which it adds.
 */
import { nameOf, type TransactionOperation } from '../../protocols/transaction/index.ts';
import { compareBytes, compareKeys, ThemisError } from '../../runtime/base/index.ts';
import { type KindNumber, kinds } from '../../runtime/slo/index.ts';
import { isReserved } from '../../storage/state/index.ts';
import { counterValue, type Increment, type PlannedIncrement, planIncrement } from './increment.ts';

export interface AddStep extends Increment {
  readonly type: 'add';
  /** Bounds of the sum; infinite for none. */
  readonly min: number;
  readonly max: number;
}

export type Step =
  | TransactionOperation
  | AddStep
  /** Refuses unless the key has this version, as `getEntry` shows it; 0 for no value, `someVersion` for any. */
  | { readonly type: 'check'; readonly key: Uint8Array; readonly version: number }
  /** The value from which the other steps were computed; undefined for none. */
  | { readonly type: 'assume'; readonly key: Uint8Array; readonly value: Uint8Array | undefined }
  /** The assumed values refuse the command. `error` stays with the caller. */
  | { readonly type: 'refuse'; readonly key: Uint8Array; readonly error?: unknown };

/** On the wire, a refusal is its index in this list. */
export const stepRefusals = ['version', 'limit', 'not-integer', 'overflow', 'planned'] as const;
export type StepRefusal = (typeof stepRefusals)[number];

export interface WrittenCommand {
  readonly kind: 'written';
  /** The result of each addition. */
  readonly sums: readonly number[];
  /** The version of the writes if it was wanted, and otherwise 0. */
  readonly version: number;
}

export interface RefusedCommand {
  readonly kind: 'refused';
  /** The first step that refuses. */
  readonly at: number;
  readonly reason: StepRefusal;
  /** For each addition, the stored value of its counter. */
  readonly sums: readonly number[];
  /** The version that a check has found. */
  readonly version: number;
}

/** Only a hint for the next plan, so the values need not be committed. */
export interface StaleCommand {
  readonly kind: 'stale';
  /** The assumptions that are wrong, with the values of their keys. */
  readonly found: readonly { readonly at: number; readonly value: Uint8Array | null }[];
}

/** Only `written` has an effect. */
export type CommandOutcome = WrittenCommand | RefusedCommand | StaleCommand;

export interface StoredKey {
  readonly value: Buffer | undefined;
  /** Undefined for never. */
  readonly expiresMs: number | undefined;
}

export const absentKey: StoredKey = { value: undefined, expiresMs: undefined };
/** Stands for the version of a value that exists. No caller can have read it. */
export const someVersion = Number.MAX_SAFE_INTEGER;

export interface StepReader {
  stored(key: Uint8Array): StoredKey;
  /** 0 for no value. If `expected` is 0, it may return `someVersion`. */
  version(key: Uint8Array, expected: number): number;
}

export interface CommandDecision {
  readonly outcome: CommandOutcome;
  /** Empty unless the outcome is `written`. */
  readonly operations: readonly TransactionOperation[];
}

const comparedKeysMax = 16;

type CounterPut = PlannedIncrement['put'];

/** Reads the key of every step, also after a refusal. */
export function decideSteps(steps: readonly Step[], reader: StepReader): CommandDecision {
  const operations: TransactionOperation[] = [];
  const sums: number[] = [];
  /** The put of each counter, which its later additions change. */
  const counters = mayRepeatKey(steps, 'add') ? new Map<string, CounterPut>() : null;
  let found: StaleCommand['found'][number][] | undefined;
  let refusal: Omit<RefusedCommand, 'sums'> | undefined;
  for (let at = 0; at < steps.length; at++) {
    const step = steps[at] as Step;
    if (step.type === 'put' || step.type === 'del') operations.push(step);
    else if (step.type === 'refuse') refusal ??= refusedAt(at, 'planned');
    else if (step.type === 'check') {
      const version = reader.version(step.key, step.version);
      const holds = step.version === someVersion ? version !== 0 : version === step.version;
      if (!holds) refusal ??= refusedAt(at, 'version', version);
    } else if (step.type === 'assume') {
      const { value } = reader.stored(step.key);
      if (isSameValue(value, step.value)) continue;
      found ??= [];
      found.push({ at, value: value ?? null });
    } else {
      const earlier = counters?.get(nameOf(step.key));
      const { value, expiresMs } = earlier ?? reader.stored(step.key);
      const planned = planIncrement(step, value, expiresMs);
      if (typeof planned === 'string') refusal ??= refusedAt(at, planned);
      else if (planned.sum < step.min || planned.sum > step.max) refusal ??= refusedAt(at, 'limit');
      else {
        if (earlier !== undefined) Object.assign(earlier, planned.put);
        else {
          counters?.set(nameOf(step.key), planned.put);
          operations.push(planned.put);
        }
        sums.push(planned.sum);
      }
    }
  }
  if (found !== undefined) return { outcome: { kind: 'stale', found }, operations: [] };
  if (refusal !== undefined) {
    return { outcome: { ...refusal, sums: storedSums(steps, reader) }, operations: [] };
  }
  return { outcome: { kind: 'written', sums, version: 0 }, operations };
}

/**
 * False if the entries, or those of one type, certainly have different keys. For a few entries that
 * costs a tenth of a map of their names.
 */
export function mayRepeatKey(
  entries: readonly { readonly type: string; readonly key: Uint8Array }[],
  type?: string,
): boolean {
  if (entries.length > comparedKeysMax) return true;
  for (let at = 1; at < entries.length; at++) {
    const one = entries[at] as Step;
    if (type !== undefined && one.type !== type) continue;
    for (let before = 0; before < at; before++) {
      const other = entries[before] as Step;
      if (one.key.length !== other.key.length || (type ?? other.type) !== other.type) continue;
      if (compareKeys(one.key, other.key) === 0) return true;
    }
  }
  return false;
}

function refusedAt(at: number, reason: StepRefusal, version = 0): Omit<RefusedCommand, 'sums'> {
  return { kind: 'refused', at, reason, version };
}

function isSameValue(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  if (one === undefined || other === undefined) return one === other;
  return one.length === other.length && compareBytes(one, other) === 0;
}

/** A value that is no counter counts as 0. */
function storedSums(steps: readonly Step[], reader: StepReader): number[] {
  return steps.filter(isAddition).map(({ key }) => {
    const { value } = reader.stored(key);
    const sum = value === undefined ? 0 : counterValue(value);
    return typeof sum === 'number' ? sum : 0;
  });
}

export function isAddition(step: Step): step is AddStep {
  return step.type === 'add';
}

export function readsKey({ type }: Step): boolean {
  return type === 'add' || type === 'check' || type === 'assume';
}

/** For the order of calls and for throttles. A write without a value yet counts as a delete. */
export function writesOf(steps: readonly Step[]): TransactionOperation[] {
  const writes: TransactionOperation[] = [];
  for (const step of steps) {
    if (step.type === 'put' || step.type === 'del') writes.push(step);
    else if (step.type === 'add' || step.type === 'refuse') {
      writes.push({ type: 'del', key: step.key });
    }
  }
  return writes;
}

/** For the objectives: a lone increment is a write, and any other command a transaction. */
export function commandKind(steps: readonly Step[]): KindNumber {
  let additions = 0;
  for (const step of steps) {
    if (isReserved(step.key)) continue;
    if (!isAddition(step) || ++additions > 1) return kinds.transaction;
  }
  return additions === 1 ? kinds.write : kinds.transaction;
}

/** Bytes of the keys and values. */
export function stepBytes(steps: readonly Step[]): number {
  let bytes = 0;
  for (const step of steps) {
    bytes += step.key.length;
    if (step.type === 'put' || step.type === 'assume') bytes += step.value?.length ?? 0;
  }
  return bytes;
}

/** The sums of a command whose answer was lost, from its log entry. Null if a counter is missing. */
export function loggedSums(
  steps: readonly Step[],
  changes: readonly { readonly key: Uint8Array; readonly value?: Uint8Array }[],
): number[] | null {
  const logged = new Map(changes.map(({ key, value }) => [nameOf(key), value]));
  const before = new Map<string, number>();
  const sums: number[] = [];
  for (const { key, by } of steps.filter(isAddition).reverse()) {
    const name = nameOf(key);
    const value = logged.get(name);
    const sum = before.get(name) ?? (value && counterValue(value));
    if (typeof sum !== 'number') return null;
    before.set(name, sum - by);
    sums.push(sum);
  }
  return sums.reverse();
}

export function sumsLost(cause?: unknown): ThemisError {
  const message = 'The write is committed, but its sums were lost with the answer; read the keys.';
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, cause);
}
