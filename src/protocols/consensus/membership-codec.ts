/**
 * A membership as bytes: the payload of a membership entry, and part of a base record.
 *
 *   offset  size  field
 *        0     4  checksum      CRC32C of everything after it
 *        4     2  version       1
 *        6     1  members       how many
 *        7     1  zero
 *        8     8  epoch
 *       16     4  removed       how many
 *       20     4  zero
 *       24        members, then removed ones: 16 bytes each
 *
 *   member  0     8  incarnation
 *           8     1  node
 *           9     1  role         1 voter, 2 learner, 0 removed
 *          10     6  zero
 *
 * All integers are little-endian. Members are in the order of their nodes, each node once.
 */
import { assert, ByteReader, viewOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { nodeMax } from './ballot.ts';
import { FieldWriter } from './fields.ts';
import type { Member, MemberName, Membership } from './membership.ts';

const version = 1;
const headerBytes = 24;
const memberBytes = 16;
const roles = { removed: 0, voter: 1, learner: 2 } as const;
const what = 'A membership';

export function membershipBytes(membership: Membership): number {
  return headerBytes + memberBytes * (membership.members.length + membership.removed.length);
}

export function encodeMembership(membership: Membership, kernel: Kernel): Uint8Array {
  const { epoch, members, removed } = membership;
  assert(members.length <= nodeMax, 'each node is a member once');
  assert(removed.length <= limits.removedMembersMax, 'removed members are bounded');
  const bytes = new Uint8Array(membershipBytes(membership));
  const writer = new FieldWriter(bytes, 4);
  writer.u16(version);
  writer.u8(members.length);
  writer.u8(0);
  writer.u64(epoch);
  writer.u32(removed.length);
  writer.zeros(4);
  for (const member of members) putMember(writer, member, roles[member.role]);
  for (const name of removed) putMember(writer, name, roles.removed);
  viewOf(bytes).setUint32(0, kernel.crc32c(bytes, 4, bytes.length - 4, 0), true);
  return bytes;
}

/** Throws THEMIS_MESSAGE_INVALID when the bytes are not exactly one sound membership. */
export function decodeMembership(bytes: Uint8Array, kernel: Kernel): Membership {
  const reader = new ByteReader(what, bytes);
  const checksum = reader.u32();
  reader.check(bytes.length >= headerBytes, 'it is cut off');
  const isIntact = kernel.crc32c(bytes, 4, bytes.length - 4, 0) === checksum;
  reader.check(isIntact, 'it has a wrong checksum');
  reader.check(reader.u16() === version, 'it is of another format');
  const memberCount = reader.u8();
  reader.zeros(1);
  const epoch = reader.u64();
  const removedCount = reader.u32();
  reader.zeros(4);
  reader.check(removedCount <= limits.removedMembersMax, 'it removes too many');
  const members: Member[] = [];
  for (let i = 0; i < memberCount; i++) {
    const member = takeMember(reader);
    reader.check(member.node > (members.at(-1)?.node ?? 0), 'its members are out of order');
    members.push(member);
  }
  const removed: MemberName[] = [];
  for (let i = 0; i < removedCount; i++) removed.push(takeRemoved(reader));
  reader.done();
  return { epoch, members, removed };
}

function putMember(writer: FieldWriter, name: MemberName, role: number): void {
  writer.u64(name.incarnation);
  writer.u8(name.node);
  writer.u8(role);
  writer.zeros(6);
}

function takeMember(reader: ByteReader): Member {
  const { node, incarnation, role } = takeFields(reader);
  reader.check(role === roles.voter || role === roles.learner, 'a role is unknown');
  return { node, incarnation, role: role === roles.voter ? 'voter' : 'learner' };
}

function takeRemoved(reader: ByteReader): MemberName {
  const { node, incarnation, role } = takeFields(reader);
  reader.check(role === roles.removed, 'a removed member has a role');
  return { node, incarnation };
}

function takeFields(reader: ByteReader): MemberName & { readonly role: number } {
  const incarnation = reader.u64();
  const node = reader.u8();
  const role = reader.u8();
  reader.zeros(6);
  reader.check(node >= 1, 'a node is 0');
  return { node, incarnation, role };
}
