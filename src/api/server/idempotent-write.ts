/**
 * Writes with an idempotency key. Each commits a record in the same transaction, on the condition
 * that the record is absent. The record is an ordinary key with a TTL, so it survives failovers,
 * restarts and splits without special code.
 *
 *   key    reserved prefix | "{" tag "}" | SHA-256 of the first key and the idempotency key
 *   value  SHA-256 of the request
 */
import { createHash } from 'node:crypto';
import type { RequestedWrite } from '../../network/rpc/index.ts';
import type { Fence } from '../../protocols/leases/index.ts';
import { slotOf } from '../../protocols/metadata/index.ts';
import type { VersionRead } from '../../protocols/transaction/index.ts';
import { bufferOf, isThemisError, malformed } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { portableKernel } from '../../runtime/kernel/index.ts';
import { requestKeysStart } from '../../storage/state/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import { writeUnder } from '../level/index.ts';
import { writesOf } from './requested-writes.ts';

export interface IdempotentRequest {
  readonly idempotencyKey: string;
  readonly operations: readonly RequestedWrite[];
  readonly conditions: readonly VersionRead[];
}

/** Keeps a record's key well below the maximum key length. */
const tagBytesMax = 1024;

/** Throws THEMIS_MESSAGE_INVALID for a key that another request has used, and as `writeUnder`. */
export async function writeOnce(
  store: Pick<PublicStore, 'commands' | 'arbitration' | 'get'>,
  request: IdempotentRequest,
  clock: Clock,
  fences: readonly Fence[] = [],
): Promise<void> {
  const { idempotencyKey, conditions } = request;
  checkIdempotencyKey(idempotencyKey);
  const writes = writesOf(request.operations, clock);
  const first = writes[0] ?? conditions[0];
  if (first === undefined) return writeUnder(store, conditions, writes, fences);
  const key = recordKeyOf(bufferOf(first.key), idempotencyKey);
  const value = digestOf(request);
  const expiresMs = clock.wallMs() + limits.idempotencyMs;
  try {
    const all = [...writes, { type: 'put', key, value, expiresMs } as const];
    await writeUnder(store, [{ key, version: 0 }, ...conditions], all, fences);
  } catch (error) {
    // A repeat can also fail on the caller's conditions, which the first call has changed, or on a
    // lease that has ended since. The record decides whether the write has happened.
    const isConflict =
      isThemisError(error, 'THEMIS_VERSION_CONFLICT') || isThemisError(error, 'THEMIS_FENCED');
    const recorded = isConflict ? await store.get(key) : undefined;
    if (recorded === undefined) throw error;
    if (recorded.equals(value)) return;
    throw reusedKey();
  }
}

/** Throws THEMIS_MESSAGE_INVALID. */
export function checkIdempotencyKey(idempotencyKey: string): void {
  const bytes = Buffer.byteLength(idempotencyKey);
  if (bytes === 0 || bytes > limits.idempotencyKeyBytesMax) {
    const allowed = `1 to ${limits.idempotencyKeyBytesMax}`;
    throw malformed(`The idempotency key has ${bytes} bytes; give ${allowed}, or leave it unset.`);
  }
}

export function reusedKey(): Error {
  return malformed('Another request had this idempotency key; give each write its own.');
}

/** The record is in the slot of the first key, so that a single-shard write stays single-shard. */
export function recordKeyOf(first: Buffer, idempotencyKey: string): Buffer {
  const tag = tagOf(first);
  const hash = createHash('sha256').update(`${first.length}:`).update(first).update(idempotencyKey);
  return Buffer.concat([requestKeysStart, Buffer.from(`{${tag}}`, 'latin1'), hash.digest()]);
}

/** A hash tag: a string that, in braces, maps to the slot of `key`. */
function tagOf(key: Buffer): string {
  const name = key.toString('latin1');
  const own = /^[^{]*\{([^}]+)\}/.exec(name)?.[1] ?? name;
  if (own.length <= tagBytesMax && !own.includes('}')) return own;
  // Numbers hash evenly, so this takes as many tries as there are slots, on average.
  const slot = slotOf(key, portableKernel);
  let number = 0;
  while (slotOf(Buffer.from(String(number)), portableKernel) !== slot) number++;
  return String(number);
}

function digestOf({ operations, conditions }: IdempotentRequest): Buffer {
  const hash = createHash('sha256');
  const add = (label: string, bytes: Uint8Array): void => {
    hash.update(`${label} ${bytes.length}:`).update(bytes);
  };
  for (const { key, version } of conditions) add(`if ${version}`, key);
  for (const { operation } of operations) {
    if (operation?.$case === 'delete') add('delete', operation.value);
    if (operation?.$case !== 'put') continue;
    add(`put ${operation.value.ttlMs}`, operation.value.key);
    add('value', operation.value.value);
  }
  return hash.digest();
}
