/**
 * A short command: an entry of a replicated log that omits operations which an earlier entry has.
 *
 * A transaction over several shards first puts a record whose value ends with its operations. The
 * command that commits it has the same bytes, followed by an operation on the key of that record.
 * A *reference* stands for those bytes.
 *
 *   offset  size  field
 *        0     4  zero            the operations of a command
 *        4     4  references      how many follow, at least 1; a command has zero here
 *        8     4  wholeBytes      length of the whole command
 *   then for each reference, in ascending order of `at`:
 *        0     8  index           the entry that put the record
 *        8     4  at              where the omitted bytes belong; the record's operation follows
 *       12     4  bytes           how many they are; they end the record's value
 *   then the command (command.ts) without the omitted bytes
 *
 * A message with a short command has version 2, and the superblock gets version 3 before a log gets
 * its first one.
 *
 * All integers are little-endian. No entry between the two writes the record, so every state that
 * is about to apply the short command has the record, with `index` as its version.
 */
import { compareBytes, readU64, viewOf, writeU64 } from '../../../runtime/base/index.ts';
import {
  commandHeaderBytes,
  nextOperation,
  operationKey,
  operationKeyBytes,
  operationValue,
} from './command.ts';
import { u32, writeU32 } from './state-record.ts';

const headerBytes = 12;
const referenceBytes = 16;

export interface RecordReference {
  readonly index: number;
  /** An offset in the command that is given with the reference. */
  readonly at: number;
  readonly bytes: number;
}

export function isShortCommand(memory: Uint8Array, offset = 0): boolean {
  return u32(memory, offset + 4) !== 0;
}

/** The length of a command, or of the command that a short one stands for. */
export function wholeCommandBytes(entry: Uint8Array): number {
  return isShortCommand(entry) ? u32(entry, 8) : entry.length;
}

/** Omits the bytes that begin at the `at` of each reference. */
export function shortCommand(command: Uint8Array, omitted: readonly RecordReference[]): Uint8Array {
  let to = headerBytes + omitted.length * referenceBytes;
  const short = new Uint8Array(omitted.reduce((sum, one) => sum - one.bytes, to + command.length));
  writeU32(short, 4, omitted.length);
  writeU32(short, 8, command.length);
  let from = 0;
  for (const [place, { index, at, bytes }] of omitted.entries()) {
    short.set(command.subarray(from, at), to);
    to += at - from;
    from = at + bytes;
    const start = headerBytes + place * referenceBytes;
    writeU64(viewOf(short), start, index);
    writeU32(short, start + 8, to);
    writeU32(short, start + 12, bytes);
  }
  short.set(command.subarray(from), to);
  return short;
}

/** The references of a short command, each with the key of its record. */
export function referencesIn(short: Uint8Array): (RecordReference & { key: Uint8Array })[] {
  return Array.from({ length: u32(short, 4) }, (_, place) => {
    const start = headerBytes + place * referenceBytes;
    const [at, bytes] = [u32(short, start + 8), u32(short, start + 12)];
    return { index: readU64(viewOf(short), start), at, bytes, key: operationKey(short, at) };
  });
}

/** Writes the whole command at `to`. `records` has the value of each reference's record. */
export function writeWholeCommand(
  short: Uint8Array,
  records: readonly Uint8Array[],
  target: Uint8Array,
  to: number,
): void {
  let [from, end] = [commandStart(short), to];
  for (const [place, { at, bytes }] of referencesIn(short).entries()) {
    target.set(short.subarray(from, at), end);
    target.set((records[place] as Uint8Array).subarray(-bytes), end + at - from);
    end += at - from + bytes;
    from = at;
  }
  target.set(short.subarray(from), end);
}

/** The value that a command, whole or short, puts last under the key of a record. */
export function recordIn(entry: Uint8Array, key: Uint8Array): Uint8Array | undefined {
  let value: Uint8Array | undefined;
  const first = commandStart(entry) + commandHeaderBytes;
  for (let at = first; at < entry.length; at = nextOperation(entry, at)) {
    if (operationKeyBytes(entry, at) !== key.length) continue;
    if (compareBytes(operationKey(entry, at), key) === 0) value = operationValue(entry, at);
  }
  return value;
}

function commandStart(entry: Uint8Array): number {
  return isShortCommand(entry) ? headerBytes + u32(entry, 4) * referenceBytes : 0;
}
