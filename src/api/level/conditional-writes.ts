/**
 * Writes that take effect only if a key is absent, or at the version that `getEntry` returned, or
 * while a lease is held. A batch is written only if all of its conditions hold.
 */

import { brokenFence, checkHolders, type Fence } from '../../protocols/leases/index.ts';
import type {
  Attempt,
  OnVersion,
  TransactionOperation,
  VersionRead,
} from '../../protocols/transaction/index.ts';
import { assert, invalid, must, ThemisError } from '../../runtime/base/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import {
  type BeforeSend,
  type CommandOutcome,
  keysOf,
  type Step,
  type StoreCommand,
  someVersion,
  type WriteHooks,
} from '../../store/writes/index.ts';
import { isOptions, shown } from './call-options.ts';
import { quotedKey } from './key-text.ts';
import { noSignal, unlessNoSignal } from './signals.ts';

export interface WriteConditions {
  /** Writes only if the key has the value of this version. `undefined` is refused. */
  readonly ifVersion?: number;
  /** Writes only if the key has no value. */
  readonly ifAbsent?: boolean | undefined;
  /** Writes only while this lease is held, or rejects with THEMIS_FENCED. `undefined` is refused. */
  readonly lease?: Fence;
}

/** Conditions after the check of a caller's options, where undefined stands for none. */
export type CheckedConditions = {
  readonly [Name in keyof WriteConditions]?: WriteConditions[Name] | undefined;
};

declare module 'abstract-level' {
  interface AbstractPutOptions<K, V> extends WriteConditions {}
  interface AbstractDelOptions<K> extends WriteConditions {}
  interface AbstractBatchOptions<K, V> extends WriteConditions {}
  interface AbstractBatchPutOperation<TDatabase, K, V> extends WriteConditions {}
  interface AbstractBatchDelOperation<TDatabase, K> extends WriteConditions {}
  interface AbstractChainedBatchPutOptions<TDatabase, K, V> extends WriteConditions {}
  interface AbstractChainedBatchDelOptions<TDatabase, K> extends WriteConditions {}
}

/** The version that a write expects, 0 for no value, null for any. Throws THEMIS_CONFIG_INVALID. */
export function expectedVersion({ ifVersion, ifAbsent }: CheckedConditions): number | null {
  if (typeof (ifAbsent ?? false) !== 'boolean') {
    throw invalid(`ifAbsent is ${shown(ifAbsent)}; give true or false.`);
  }
  if (ifVersion === undefined) return ifAbsent === true ? 0 : null;
  if (ifAbsent === true) throw invalid('ifVersion is beside ifAbsent; give only one of them.');
  if (Number.isSafeInteger(ifVersion) && ifVersion > 0 && ifVersion < someVersion) return ifVersion;
  throw invalid(`ifVersion is ${shown(ifVersion)}; give the number that getEntry returned.`);
}

/** `put` and `batch` resolve with nothing, so the version returns by an option. */
export const versionReceiver = Symbol('versionReceiver');

export interface VersionOptions {
  readonly [versionReceiver]?: OnVersion;
}

/** Calls `write` with options that ask for its version. 0 if it had nothing to write. */
export async function versionOfWrite<Options extends object>(
  given: Options | undefined,
  write: (options: Options) => Promise<void>,
): Promise<number> {
  let version = 0;
  const receive: OnVersion = (proposed) => {
    version = proposed;
  };
  // The write refuses an argument that is no object of options.
  const isWrong = Boolean(given) && !isOptions(given);
  await write((isWrong ? given : { ...given, [versionReceiver]: receive }) as Options);
  return version;
}

export interface ConditionalWrite {
  readonly conditions: readonly VersionRead[];
  readonly operations: readonly TransactionOperation[];
  readonly fences: readonly Fence[];
  readonly onVersion?: OnVersion | undefined;
}

/** Writes after the earlier calls on its keys, and before the later ones. Rejects as `writeUnder`. */
export function writeInOrder(
  store: PublicStore,
  write: ConditionalWrite,
  hooks: WriteHooks | undefined,
  sending: BeforeSend,
): Promise<void> {
  const { operations, fences } = write;
  // A signal may still stop the write after its call, and a lease may have to ask its arbiter.
  const needsNoWait = sending === noSignal && hooks === undefined && fences.length === 0;
  if (needsNoWait && store.order.isNext(keysOf(operations))) {
    const command = new ConditionalCommand(write);
    const proposed = store.commands.atOnce(command);
    if (proposed !== null) return proposed.then(command.end);
  }
  const written = store.order.writeIf({ operations, hooks }, (own) => {
    const ready = { ...write, operations: own as readonly TransactionOperation[] };
    return run(store, new ConditionalCommand(ready, unlessNoSignal(sending), true));
  });
  return store.bounded?.(written, 'write') ?? written;
}

/**
 * Throws THEMIS_VERSION_CONFLICT when a condition does not hold, and THEMIS_FENCED; nothing is
 * written then. The caller must not reuse the buffers.
 */
export function writeUnder(
  store: Pick<PublicStore, 'commands' | 'arbitration'>,
  conditions: readonly VersionRead[],
  operations: readonly TransactionOperation[],
  fences: readonly Fence[],
): Promise<void> {
  return run(store, new ConditionalCommand({ conditions, operations, fences }));
}

async function run(
  { commands, arbitration }: Pick<PublicStore, 'commands' | 'arbitration'>,
  command: ConditionalCommand,
): Promise<void> {
  const asked = checkHolders(arbitration, command.write.fences);
  if (asked !== null) await asked;
  command.end(await commands.run(command));
}

class ConditionalCommand implements StoreCommand {
  readonly write: ConditionalWrite;
  readonly wantsVersion: boolean;
  readonly sending: BeforeSend | undefined;
  readonly isLatched: boolean;
  #steps: readonly Step[] = [];

  constructor(write: ConditionalWrite, sending?: BeforeSend, isLatched = false) {
    this.write = write;
    this.wantsVersion = write.onVersion !== undefined;
    this.sending = sending;
    this.isLatched = isLatched;
  }

  readonly plan: StoreCommand['plan'] = (get) => {
    const { conditions, operations, fences } = this.write;
    const broken = brokenFence(fences, get);
    const checks = conditions.map(({ key, version }): Step => ({ type: 'check', key, version }));
    this.#steps = broken === null ? checks.concat(operations) : [broken];
    return this.#steps;
  };

  /** Throws the refusal. */
  readonly end = (outcome: CommandOutcome): void => {
    assert(outcome.kind !== 'stale', 'the store corrects the assumptions of a plan');
    if (outcome.kind === 'written') {
      this.write.onVersion?.(outcome.version);
      return;
    }
    const step = this.#steps[outcome.at];
    if (step?.type === 'refuse') throw step.error;
    throw failed(must(this.write.conditions[outcome.at], 'it was checked'), outcome.version);
  };
}

/** Throws THEMIS_VERSION_CONFLICT unless the stored value has the version. */
export async function checkHolds(attempt: Attempt, condition: VersionRead): Promise<void> {
  const version = await attempt.versionOf(condition.key);
  if (version !== condition.version) throw failed(condition, version);
}

function failed(condition: VersionRead, version: number): ThemisError {
  const state = version === 0 ? 'has no value' : `has a value of version ${version}`;
  return versionConflict(condition, state);
}

export function versionConflict({ key, version }: VersionRead, state: string): ThemisError {
  const expected = version === 0 ? 'none' : `version ${version}`;
  const message = `The key ${quotedKey(key)} ${state}, and the write expects ${expected}`;
  return new ThemisError('THEMIS_VERSION_CONFLICT', `${message}; read it again.`);
}
