/** Assigns the fragments of a stripe to devices. The manifest does not record the placement. */
import type { DurableCode } from './redundancy.js';

/** The device of a fragment that is not written. */
export const nowhere = -1;

/**
 * The device of each fragment, all distinct, or null if fewer than data + spare are usable. With
 * fewer devices than fragments, parity is omitted first: such a stripe is read without decoding,
 * and repaired when a device returns.
 *
 * The first device rotates with every stripe and blob, so that data and parity spread evenly.
 */
export function placeFragments(
  code: DurableCode,
  usable: readonly number[],
  blob: number,
  stripe: number,
): Int32Array | null {
  const width = code.data + code.parity;
  const count = Math.min(width, usable.length);
  if (count < code.data + code.spare) return null;
  const devices = new Int32Array(width).fill(nowhere);
  const start = (blob + stripe) % usable.length;
  for (let number = 0; number < count; number++) {
    devices[number] = usable[(start + number) % usable.length] as number;
  }
  return devices;
}
