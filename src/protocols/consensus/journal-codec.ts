/**
 * Records of a group's journal as bytes: the payloads of a stream of the node's log.
 *
 *   offset  size  field
 *        0     4  checksum      promise, accept, repair: CRC32C of bytes [4, 16); base: of [4, end)
 *        4     1  type          1 promise, 2 accept, 3 repair, 4 base
 *        5     1  version       1
 *        6     1  replaces      base: 0 or 1; else 0
 *        7     1  endUnknown    accept, base: 0 or 1; else 0
 *        8     8  ballot promised (promise, base), commit index (accept), 0 (repair)
 *       16        accept, repair: a block (entry-block.ts), which has checksums of its own
 *
 *   base  16   8  index
 *         24   8  entryBallot
 *         32   8  chain
 *         40   8  commitIndex
 *         48   4  membershipBytes
 *         52   4  sessionsBytes
 *         56      membership (membership-codec.ts), then sessions (session-table.ts)
 *
 * All integers are little-endian. The log has a checksum over the whole payload besides.
 */
import { assert, ByteReader, viewOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { readBlock } from './entry-block.ts';
import { FieldWriter } from './fields.ts';
import type { BaseRecord, JournalRecord } from './journal-record.ts';
import { decodeMembership, encodeMembership, membershipBytes } from './membership-codec.ts';

const version = 1;
const headerBytes = 16;
const baseHeaderBytes = 56;
const types = { promise: 1, accept: 2, repair: 3, base: 4 } as const;
const what = 'A record of a journal';

/** Bytes that `writeRecord` takes. */
export function recordBytes(record: JournalRecord): number {
  switch (record.type) {
    case 'promise':
      return headerBytes;
    case 'accept':
    case 'repair':
      return headerBytes + record.block.bytes;
    case 'base':
      return baseHeaderBytes + membershipBytes(record.membership) + record.sessions.length;
  }
}

/** Writes the record at `offset`; returns where it ends. */
export function writeRecord(
  record: JournalRecord,
  target: Uint8Array,
  offset: number,
  kernel: Kernel,
): number {
  const writer = new FieldWriter(target, offset + 4);
  writer.u8(types[record.type]);
  writer.u8(version);
  writer.flag(record.type === 'base' && record.replaces);
  writer.flag((record.type === 'base' || record.type === 'accept') && !record.endKnown);
  writer.u64(leadingNumber(record));
  let checked = headerBytes;
  if (record.type === 'base') {
    putBase(writer, record, kernel);
    checked = writer.at - offset;
  }
  const checksum = kernel.crc32c(target, offset + 4, checked - 4, 0);
  viewOf(target).setUint32(offset, checksum, true);
  if (record.type === 'promise' || record.type === 'base') return writer.at;
  return record.block.write(target, writer.at, kernel);
}

/**
 * Reads a record and verifies every field of it; blocks and sessions are views of `bytes`. Throws
 * THEMIS_MESSAGE_INVALID. See `readBlock` for `trustedIndex`.
 */
export function readRecord(
  bytes: Uint8Array,
  kernel: Kernel,
  trustedIndex?: number,
): JournalRecord {
  const reader = new ByteReader(what, bytes);
  const checksum = reader.u32();
  const type = reader.u8();
  reader.check(reader.u8() === version, 'it is of another format');
  const replaces = reader.flag();
  const endKnown = !reader.flag();
  const number = reader.u64();
  const checked = type === types.base ? bytes.length : headerBytes;
  const isIntact = kernel.crc32c(bytes, 4, checked - 4, 0) === checksum;
  reader.check(isIntact, 'it has a wrong checksum');
  if (type === types.base)
    return takeBase(reader, { replaces, endKnown, promised: number }, kernel);
  reader.check(!replaces, 'it replaces nothing');
  reader.check(endKnown || type === types.accept, 'it says nothing of an end');
  if (type === types.promise) {
    reader.done();
    return { type: 'promise', promised: number };
  }
  reader.check(type === types.accept || type === types.repair, 'its type is unknown');
  const block = readBlock(bytes, reader.at, kernel, trustedIndex);
  reader.skipTo(reader.at + block.bytes);
  reader.done();
  if (type === types.accept) return { type: 'accept', block, commitIndex: number, endKnown };
  reader.check(number === 0, 'a repair commits nothing');
  return { type: 'repair', block };
}

function leadingNumber(record: JournalRecord): number {
  switch (record.type) {
    case 'promise':
    case 'base':
      return record.promised;
    case 'accept':
      return record.commitIndex;
    case 'repair':
      return 0;
  }
}

function putBase(writer: FieldWriter, record: BaseRecord, kernel: Kernel): void {
  const { sessions } = record;
  assert(record.commitIndex >= record.index, 'a base is committed');
  assert(sessions.length <= limits.sessionsBytesMax, 'sessions are bounded');
  const membership = encodeMembership(record.membership, kernel);
  writer.u64(record.index);
  writer.u64(record.entryBallot);
  writer.u64(record.chain);
  writer.u64(record.commitIndex);
  writer.u32(membership.length);
  writer.u32(sessions.length);
  writer.put(membership);
  writer.put(sessions);
}

function takeBase(
  reader: ByteReader,
  head: Pick<BaseRecord, 'replaces' | 'endKnown' | 'promised'>,
  kernel: Kernel,
): BaseRecord {
  const index = reader.u64();
  const entryBallot = reader.u64();
  const chain = reader.u64();
  const commitIndex = reader.u64();
  reader.check(commitIndex >= index, 'its base is not committed');
  const membershipLength = reader.u32();
  const sessionsLength = reader.u32();
  reader.check(sessionsLength <= limits.sessionsBytesMax, 'its sessions are too long');
  const membership = decodeMembership(reader.take(membershipLength), kernel);
  const sessions = reader.take(sessionsLength);
  reader.done();
  return {
    type: 'base',
    ...head,
    index,
    entryBallot,
    chain,
    commitIndex,
    membership,
    sessions,
  };
}
