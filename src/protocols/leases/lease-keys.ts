/**
 * The two reserved keys of a lease. Renewals change only the record, so they conflict with no write
 * that reads the fence. Both keys are deleted when the lease has neither holder nor waiter.
 *
 *   record  prefix | "r" | "{" tag "}" | name     JSON of LeaseRecord
 *   fence   prefix | "f" | "{" tag "}" | name     the holder's token in decimal digits
 */
import type { KeyRange } from '../../runtime/base/index.ts';
import { leaseKeysStart } from '../../storage/state/index.ts';

export const recordKeyOf = (name: string): Buffer => keyOf('r', name);
export const fenceKeyOf = (name: string): Buffer => keyOf('f', name);

export const fenceValueOf = (token: number): Buffer => Buffer.from(String(token));

export const leaseRecordKeys: KeyRange = {
  gte: Buffer.concat([leaseKeysStart, Buffer.from('r')]),
  lt: Buffer.concat([leaseKeysStart, Buffer.from('s')]),
};

export function isLeaseKey(key: Uint8Array): boolean {
  return key[0] === 0xff && leaseKeysStart.every((byte, at) => key[at] === byte);
}

export function leaseNameOf(key: Uint8Array): string {
  const text = Buffer.from(key.subarray(leaseKeysStart.length)).toString();
  return text.slice(text.indexOf('}') + 1);
}

/** The hash tag puts a lease into the slot that its name would have as a key. */
function keyOf(kind: 'r' | 'f', name: string): Buffer {
  const tag = /^[^{]*\{([^}]+)\}/.exec(name)?.[1] ?? name.replaceAll('}', '_');
  return Buffer.concat([leaseKeysStart, Buffer.from(`${kind}{${tag}}${name}`)]);
}
