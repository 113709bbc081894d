/**
 * Messages between nodes as bytes. A packet is one message, or several back to back.
 *
 *   offset  size  field
 *        0     4  checksum      CRC32C of bytes [4, length)
 *        4     4  length        of this message
 *        8     2  version       1; 2 if it has a short command
 *       10     1  type          types below
 *       11     1  from          node
 *       12     1  to            node
 *       13     3  zero
 *       16    16  clusterId
 *       32     8  incarnation   of the sender
 *       40     8  incarnation   of the receiver; 0 if unknown
 *       48     4  group         0 for a heartbeat
 *       52     4  zero
 *       56     8  ballot        0 for a heartbeat and a state hash
 *       64        the fields of the type, in the order in which `put` writes them
 *
 * All integers are little-endian. Checksum, length and version stay where they are in all later
 * versions. Blocks and parts of snapshots that were decoded are views of the packet.
 */
import { assert, ByteReader, invalidMessage, smallBytes } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { nodeMax } from './ballot.ts';
import type { EntryBlock } from './entry-block.ts';
import { FieldWriter } from './fields.ts';
import type { Envelope, Message } from './message.ts';
import { bodyBytes, putBody, takeBody, typeNumbers } from './message-body.ts';

const versions = { plain: 1, shortCommands: 2 } as const;
const headerBytes = 64;
const clusterIdBytes = 16;
const what = 'A message';

/**
 * Messages back to back: all messages of one step to one node form a packet. Only nodes of the same
 * cluster understand them.
 */
export function encodePacket(
  envelopes: readonly Envelope[],
  clusterId: Uint8Array,
  kernel: Kernel,
  hasShortCommand: (block: EntryBlock) => boolean = () => false,
): Uint8Array {
  assert(clusterId.length === clusterIdBytes, 'a cluster id');
  let size = 0;
  for (const { message } of envelopes) size += headerBytes + bodyBytes(message);
  const writer = new FieldWriter(smallBytes(size), 0);
  for (const envelope of envelopes) {
    const isShort = hasBlock(envelope.message, hasShortCommand);
    const version = isShort ? versions.shortCommands : versions.plain;
    writeEnvelope(envelope, version, writer, clusterId, kernel);
  }
  assert(writer.at === size, 'a packet is as long as announced');
  return writer.bytes;
}

/**
 * All messages of a packet, every field verified. Throws THEMIS_MESSAGE_INVALID when one of them is
 * anything else, or of another cluster or version.
 */
export function decodePacket(bytes: Uint8Array, clusterId: Uint8Array, kernel: Kernel): Envelope[] {
  const envelopes: Envelope[] = [];
  const reader = new ByteReader(what, bytes);
  for (let at = 0; at < bytes.length;) {
    if (envelopes.length === limits.packetMessagesMax)
      throw invalidMessage(what, 'it is one of too many');
    if (at + headerBytes > bytes.length) throw invalidMessage(what, 'it is cut off');
    reader.reset(bytes, at + 4, at + headerBytes);
    const length = reader.u32();
    if (length < headerBytes || at + length > bytes.length) {
      throw invalidMessage(what, 'it is cut off');
    }
    if (length > limits.messageBytesMax) throw invalidMessage(what, 'it is too long');
    envelopes.push(readEnvelope(reader, at, at + length, clusterId, kernel));
    at += length;
  }
  return envelopes;
}

function hasBlock(message: Message, test: (block: EntryBlock) => boolean): boolean {
  if (message.type === 'accept') return message.block !== null && test(message.block);
  return 'blocks' in message && message.blocks.some(test);
}

function writeEnvelope(
  envelope: Envelope,
  version: number,
  writer: FieldWriter,
  clusterId: Uint8Array,
  kernel: Kernel,
): void {
  const { from, to, toIncarnation, message } = envelope;
  const length = headerBytes + bodyBytes(message);
  assert(length <= limits.messageBytesMax, 'a message is bounded');
  assert(isNode(from.node) && isNode(to), 'nodes of an envelope');
  const offset = writer.at;
  writer.skipTo(offset + 4);
  writer.u32(length);
  writer.u16(version);
  writer.u8(typeNumbers[message.type]);
  writer.u8(from.node);
  writer.u8(to);
  writer.zeros(3);
  writer.put(clusterId);
  writer.u64(from.incarnation);
  writer.u64(toIncarnation);
  writer.u32(message.type === 'heartbeat' ? 0 : message.group);
  writer.zeros(4);
  writer.u64('ballot' in message ? message.ballot : 0);
  putBody(writer, message, kernel);
  assert(writer.at === offset + length, 'a body is as long as announced');
  const checksum = kernel.crc32c(writer.bytes, offset + 4, length - 4, 0);
  writer.skipTo(offset);
  writer.u32(checksum);
  writer.skipTo(offset + length);
}

function readEnvelope(
  reader: ByteReader,
  offset: number,
  end: number,
  clusterId: Uint8Array,
  kernel: Kernel,
): Envelope {
  reader.reset(reader.bytes, offset, end);
  const checksum = reader.u32();
  const isIntact = kernel.crc32c(reader.bytes, offset + 4, end - offset - 4, 0) === checksum;
  reader.check(isIntact, 'it has a wrong checksum');
  reader.skipTo(offset + 8);
  const found = reader.u16();
  const isKnown = found === versions.plain || found === versions.shortCommands;
  reader.check(isKnown, `it is of version ${found}`);
  const type = reader.u8();
  const node = reader.u8();
  const to = reader.u8();
  reader.check(isNode(node) && isNode(to), 'a node is 0');
  reader.zeros(3);
  reader.check(reader.matches(clusterId), 'it is of another cluster');
  const incarnation = reader.u64();
  const toIncarnation = reader.u64();
  const group = reader.u32();
  reader.zeros(4);
  const ballot = reader.u64();
  const message: Message = takeBody(reader, type, group, ballot, kernel);
  reader.done();
  return { from: { node, incarnation }, to, toIncarnation, message };
}

function isNode(node: number): boolean {
  return Number.isInteger(node) && node >= 1 && node <= nodeMax;
}
