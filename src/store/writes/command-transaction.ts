/** Decides commands in a transaction, in their order: each reads the writes of the earlier ones. */
import {
  type Attempt,
  isRefused,
  nameOf,
  type TransactionOperation,
  type Transactions,
} from '../../protocols/transaction/index.ts';
import { bufferOf, isThemisError, must } from '../../runtime/base/index.ts';
import type { CommandPlan, PlanGet, StoreCommand } from './commands.ts';
import { runOwnTransaction } from './own-transaction.ts';
import {
  absentKey,
  type CommandOutcome,
  decideSteps,
  isAddition,
  readsKey,
  type Step,
  type StepReader,
  type StoredKey,
  someVersion,
} from './steps.ts';

export interface DecidedCommands {
  readonly outcomes: readonly CommandOutcome[];
  readonly operations: readonly TransactionOperation[];
}

/** Commands of several callers in one transaction. */
export interface CommandGroup {
  /** A value that has expired by this time when its command writes it is absent for the next. */
  readonly wallMs: () => number;
  /** The steps of earlier plans. Their keys are read first, which saves a pass over the plans. */
  readonly expected: readonly (readonly Step[])[];
}

/** Versions that are read at once. More would delay the leader's heartbeats. */
const versionsAtOnce = 2_048;
const noCounter = Buffer.alloc(0);

/** Runs one command in a transaction of its own. `steps` are those of an earlier plan. */
export async function transactCommand(
  transactions: Transactions,
  command: StoreCommand,
  steps: readonly Step[],
): Promise<CommandOutcome> {
  const alone = { wallMs: () => 0, expected: [steps] };
  const [outcome] = await transactCommands(transactions, [command], alone);
  return must(outcome, 'a command has an outcome');
}

/** Commits the commands together. Only a single one may want its version. */
export async function transactCommands(
  transactions: Transactions,
  commands: readonly StoreCommand[],
  group: CommandGroup,
): Promise<readonly CommandOutcome[]> {
  const plans = commands.map(({ plan }) => plan);
  let operations: readonly TransactionOperation[] = [];
  let version = 0;
  const onVersion = (proposed: number): void => {
    version = proposed;
  };
  const run = async (attempt: Attempt) => {
    const decided = await decideCommands(attempt, plans, group);
    operations = decided.operations;
    return decided.outcomes;
  };
  const commit = async (attempt: Attempt): Promise<void> => {
    if (operations.length === 0) return attempt.commit(operations);
    try {
      for (const { sending } of commands) sending?.();
      await attempt.commit(operations, commands[0]?.wantsVersion ? onVersion : undefined);
    } catch (error) {
      if (isRefused(error)) for (const { sending } of commands) sending?.refused?.();
      throw error;
    }
  };
  const outcomes = await runOwnTransaction(transactions, { run, commit });
  return outcomes.map((one) => (one.kind === 'written' && version > 0 ? { ...one, version } : one));
}

/** Writes nothing itself. */
export async function decideCommands(
  attempt: Attempt,
  plans: readonly CommandPlan[],
  group?: CommandGroup,
): Promise<DecidedCommands> {
  const reads = new AttemptKeys(attempt, plans.length > 1);
  for (const steps of group?.expected ?? []) reads.expect(steps);
  for (;;) {
    if (!reads.areComplete) await reads.fetch();
    const pass = new CommandPass(reads, group?.wallMs() ?? 0);
    const outcomes = plans.map((plan) => pass.decide(plan));
    if (reads.areComplete) return { outcomes, operations: pass.operations };
  }
}

/** One pass over the commands. Its results count only if it has missed no key. */
class CommandPass implements StepReader {
  readonly #reads: AttemptKeys;
  readonly #wallMs: number;
  readonly #written = new Map<string, StoredKey>();
  /** A counter keeps only its last put, under its name. Watches get every other write. */
  readonly #operations = new Map<string | object, TransactionOperation>();

  constructor(reads: AttemptKeys, wallMs: number) {
    this.#reads = reads;
    this.#wallMs = wallMs;
  }

  get operations(): TransactionOperation[] {
    return [...this.#operations.values()];
  }

  decide(plan: CommandPlan): CommandOutcome {
    const steps = plan(this.#get);
    const { outcome, operations } = decideSteps(steps, this);
    const counters = new Set<Uint8Array>();
    for (const step of steps) if (isAddition(step)) counters.add(step.key);
    for (const operation of operations) {
      const name = nameOf(operation.key);
      const isCounter = counters.has(operation.key);
      if (isCounter) this.#operations.delete(name);
      this.#operations.set(isCounter ? name : operation, operation);
      this.#written.set(name, this.#asStored(operation));
    }
    return outcome;
  }

  stored(key: Uint8Array): StoredKey {
    return this.#find(key) ?? absentKey;
  }

  version(key: Uint8Array, expected: number): number {
    const name = nameOf(key);
    const written = this.#written.get(name);
    if (written !== undefined) return written === absentKey ? 0 : someVersion;
    return this.#reads.forVersion(expected).get(name, key) ?? expected;
  }

  readonly #get: PlanGet = (key, usual) => {
    const stored = this.#find(key);
    return stored === undefined ? usual : stored.value;
  };

  #asStored(operation: TransactionOperation): StoredKey {
    if (operation.type === 'del') return absentKey;
    const { value, expiresMs } = operation;
    return (expiresMs ?? Infinity) > this.#wallMs
      ? { value: bufferOf(value), expiresMs }
      : absentKey;
  }

  #find(key: Uint8Array): StoredKey | undefined {
    const name = nameOf(key);
    return this.#written.get(name) ?? this.#reads.values.get(name, key);
  }
}

/** The results of one kind of read, by the names of their keys. */
class KeyReads<T> {
  readonly missing = new Map<string, Uint8Array>();
  readonly #found = new Map<string, T>();
  readonly #read: (keys: Uint8Array[]) => Promise<T[]>;

  constructor(read: (keys: Uint8Array[]) => Promise<T[]>) {
    this.#read = read;
  }

  /** Undefined until the next `fetch`. */
  get(name: string, key: Uint8Array): T | undefined {
    const found = this.#found.get(name);
    if (found === undefined) this.missing.set(name, key);
    return found;
  }

  async fetch(): Promise<void> {
    if (this.missing.size === 0) return;
    const results = await this.#read([...this.missing.values()]);
    for (const [at, name] of [...this.missing.keys()].entries()) {
      this.#found.set(name, results[at] as T);
    }
    this.missing.clear();
  }
}

class AttemptKeys {
  readonly values: KeyReads<StoredKey>;
  readonly versions: KeyReads<number>;
  /** For conditions of absence. Merged commands take one call for all, and get `someVersion`. */
  readonly presence: KeyReads<number>;

  constructor(attempt: Attempt, isMerged: boolean) {
    this.values = new KeyReads(async (keys) => {
      const values = await valuesOrNoCounters(attempt, keys);
      return keys.map((key, at) => ({ value: values[at], expiresMs: attempt.expiryOf(key) }));
    });
    this.versions = new KeyReads((keys) => versionsOf(attempt, keys));
    this.presence = new KeyReads(async (keys) => {
      if (!isMerged) return versionsOf(attempt, keys);
      const values = await attempt.getMany(keys, true);
      return values.map((value) => (value === undefined ? 0 : someVersion));
    });
  }

  get areComplete(): boolean {
    const { values, versions, presence } = this;
    return values.missing.size + versions.missing.size + presence.missing.size === 0;
  }

  forVersion(expected: number): KeyReads<number> {
    return expected === 0 ? this.presence : this.versions;
  }

  /** Adds the keys that these steps read to the next `fetch`. */
  expect(steps: readonly Step[]): void {
    for (const step of steps) {
      if (!readsKey(step)) continue;
      const reads = step.type === 'check' ? this.forVersion(step.version) : this.values;
      reads.get(nameOf(step.key), step.key);
    }
  }

  fetch(): Promise<unknown> {
    return Promise.all([this.values.fetch(), this.versions.fetch(), this.presence.fetch()]);
  }
}

async function versionsOf(attempt: Attempt, keys: readonly Uint8Array[]): Promise<number[]> {
  const versions: number[] = [];
  for (let at = 0; at < keys.length; at += versionsAtOnce) {
    const some = keys.slice(at, at + versionsAtOnce);
    versions.push(...(await Promise.all(some.map((key) => attempt.versionOf(key)))));
  }
  return versions;
}

async function valuesOrNoCounters(attempt: Attempt, keys: readonly Uint8Array[]) {
  try {
    return await attempt.getMany(keys);
  } catch (error) {
    asNoCounter(error);
    return Promise.all(keys.map((key) => attempt.get(key).catch(asNoCounter)));
  }
}

/** Replaces a value that is too long for `get` by another value that is no counter. */
export function asNoCounter(error: unknown): Buffer {
  if (isThemisError(error, 'THEMIS_VALUE_TOO_LARGE')) return noCounter;
  throw error;
}
