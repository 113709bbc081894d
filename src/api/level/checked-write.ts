/** Validates all writes: those of every method, of transactions, and of gRPC. */

import { checkFence, type Fence, ownFence } from '../../protocols/leases/index.ts';
import {
  nameOf,
  type OnVersion,
  type TransactionOperation,
  type VersionRead,
} from '../../protocols/transaction/index.ts';
import { copiedPart, ThemisError } from '../../runtime/base/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { checkUserKey } from '../../storage/state/index.ts';
import { checkKey, expiryOf, type Lifetime, stoppedClock } from '../../store/writes/index.ts';
import {
  type CheckedConditions,
  expectedVersion,
  type VersionOptions,
  versionReceiver,
} from './conditional-writes.ts';
import { quotedKey } from './key-text.ts';
import { checkSignal, type SignalOptions } from './signals.ts';

/** An operation with an encoded key and value, and the options of its caller. */
export type EncodedOperation = CheckedConditions &
  Lifetime &
  SignalOptions &
  (
    | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
    | { readonly type: 'del'; readonly key: Uint8Array }
  );

export interface CheckedWrite {
  /** The operations with their expiry times. They share the caller's bytes. */
  readonly operations: readonly TransactionOperation[];
  /** The conditions, with copies of their keys. */
  readonly conditions: readonly VersionRead[];
  /** Leases of the call and of its operations. */
  readonly fences: readonly Fence[];
  /** Fires with the signal of the call or of any operation. */
  readonly signal: AbortSignal | undefined;
  readonly onVersion: OnVersion | undefined;
}

/** Throws THEMIS_CONFIG_INVALID, THEMIS_KEY_TOO_LARGE, THEMIS_VERSION_CONFLICT, THEMIS_ABORTED. */
export function checkedWrite(
  encoded: readonly EncodedOperation[],
  clock: Clock,
  options: SignalOptions & VersionOptions & Pick<CheckedConditions, 'lease'> = {},
): CheckedWrite {
  const conditions: VersionRead[] = [];
  let signals = withSignal(null, options);
  let fences = withFence(noFences, options.lease);
  const now = encoded.length > 1 ? stoppedClock(clock) : clock;
  const operations = encoded.map((operation): TransactionOperation => {
    const { key } = operation;
    checkUserKey(key);
    checkKey(key);
    const version = expectedVersion(operation);
    if (version !== null) conditions.push({ key: copiedPart(key, 0, key.length), version });
    signals = withSignal(signals, operation);
    fences = withFence(fences, operation.lease);
    // A delete may have a lifetime from the options of its batch.
    if (operation.type === 'del') return { type: 'del', key };
    return { type: 'put', key, value: operation.value, expiresMs: expiryOf(operation, now) };
  });
  if (conditions.length > 0 && encoded.length > 1) checkRepeatedPuts(encoded);
  const signal = signals === null ? undefined : anyOf([...signals]);
  return { operations, conditions, fences, signal, onVersion: options[versionReceiver] };
}

/** Conditions are checked before the first write, so that check cannot see the batch's own puts. */
function checkRepeatedPuts(operations: readonly EncodedOperation[]): void {
  const lastTypes = new Map<string, EncodedOperation['type']>();
  for (const { type, key, ifAbsent } of operations) {
    const name = nameOf(key);
    if (type === 'put' && ifAbsent && lastTypes.get(name) === 'put') {
      const message = `The batch puts the key ${quotedKey(key)} again with ifAbsent; put it once.`;
      throw new ThemisError('THEMIS_VERSION_CONFLICT', message);
    }
    lastTypes.set(name, type);
  }
}

export const noFences: readonly Fence[] = [];

/** Throws THEMIS_CONFIG_INVALID, also for null: a missing lease must not pass for none. */
export function withFence(fences: readonly Fence[], lease: unknown): readonly Fence[] {
  if (lease === undefined || fences.includes(lease as Fence)) return fences;
  checkFence(lease);
  const isKnown = fences.some(({ name, token }) => name === lease.name && token === lease.token);
  return isKnown ? fences : [...fences, ownFence(lease)];
}

function anyOf(signals: AbortSignal[]): AbortSignal | undefined {
  return signals.length > 1 ? AbortSignal.any(signals) : signals[0];
}

function withSignal(
  signals: Set<AbortSignal> | null,
  { signal }: SignalOptions,
): Set<AbortSignal> | null {
  checkSignal(signal);
  return signal ? (signals ?? new Set<AbortSignal>()).add(signal) : signals;
}
