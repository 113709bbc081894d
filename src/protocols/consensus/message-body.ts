/**
 * Encodes the body of each type of message: the fields after the header of message-codec.ts. Each
 * type's fields stand in one order, in `put` and in `take` alike. Messages are made as whole
 * literals: spreads would cost more than all the reading.
 */
import { assert, type ByteReader, unreachable } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { type Ballot, nodeMax } from './ballot.ts';
import { type EntryBlock, readBlock } from './entry-block.ts';
import type { FieldWriter } from './fields.ts';
import type {
  Accept,
  Entries,
  Heartbeat,
  IndexRange,
  Message,
  OfGroup,
  Promised,
  SnapshotPart,
} from './message.ts';

export const typeNumbers = {
  heartbeat: 1,
  prepare: 2,
  promise: 3,
  nack: 4,
  fetch: 5,
  entries: 6,
  accept: 7,
  accepted: 8,
  refused: 9,
  transfer: 10,
  snapshot: 11,
  snapshotProgress: 12,
  rangeQuery: 14,
  rangeAnswer: 15,
} as const satisfies Record<Message['type'], number>;

const typeNames = new Map(
  (Object.keys(typeNumbers) as Message['type'][]).map((name) => [typeNumbers[name], name]),
) as ReadonlyMap<number, Message['type']>;

/** Bytes of the fields of a message. */
export function bodyBytes(message: Message): number {
  switch (message.type) {
    case 'heartbeat':
      return 26 + message.heard.length;
    case 'prepare':
      return 24;
    case 'promise':
      return 37 + 16 * message.holes.length;
    case 'nack':
      return 8;
    case 'fetch':
      return 16;
    case 'entries':
      return message.blocks.reduce((sum, block) => sum + block.bytes, 20);
    case 'accept':
      return 41 + (message.block?.bytes ?? 0);
    case 'accepted':
      return 24;
    case 'refused':
      return 24;
    case 'transfer':
      return 0;
    case 'snapshot':
      return 48 + message.bytes.length;
    case 'snapshotProgress':
      return 17;
    case 'rangeQuery':
    case 'rangeAnswer':
      return 12 + message.body.length;
    default:
      return unreachable(message);
  }
}

export function putBody(writer: FieldWriter, message: Message, kernel: Kernel): void {
  switch (message.type) {
    case 'heartbeat':
      putHeartbeat(writer, message);
      break;
    case 'promise':
      putPromise(writer, message);
      break;
    case 'entries':
      putEntries(writer, message, kernel);
      break;
    case 'accept':
      putAccept(writer, message, kernel);
      break;
    case 'snapshot':
      putSnapshot(writer, message);
      break;
    case 'prepare':
      writer.u64(message.lastBallot);
      writer.u64(message.lastIndex);
      writer.u64(message.commitIndex);
      break;
    case 'nack':
      writer.u64(message.promised);
      break;
    case 'fetch':
      writer.u64(message.first);
      writer.u64(message.last);
      break;
    case 'accepted':
      writer.u64(message.durableIndex);
      writer.u64(message.commitIndex);
      writer.u64(message.round);
      break;
    case 'refused':
      writer.u64(message.round);
      writer.u64(message.commitIndex);
      writer.u64(message.lastIndex);
      break;
    case 'transfer':
      break;
    case 'snapshotProgress':
      writer.u64(message.index);
      writer.u64(message.receivedBytes);
      writer.flag(message.installed);
      break;
    case 'rangeQuery':
    case 'rangeAnswer':
      writer.u64(message.id);
      writer.u32(message.body.length);
      writer.put(message.body);
      break;
    default:
      unreachable(message);
  }
}

/** The message whose type has this number; the reader throws when it is invalid. */
export function takeBody(
  reader: ByteReader,
  typeNumber: number,
  group: number,
  ballot: Ballot,
  kernel: Kernel,
): Message {
  const type = typeNames.get(typeNumber);
  const next = () => reader.u64();
  switch (type) {
    case 'heartbeat':
      reader.check(group === 0 && ballot === 0, 'a heartbeat is of no group');
      return takeHeartbeat(reader);
    case 'promise':
      return takePromise(reader, group, ballot);
    case 'entries':
      return takeEntries(reader, group, ballot, kernel);
    case 'accept':
      return takeAccept(reader, group, ballot, kernel);
    case 'snapshot':
      return takeSnapshot(reader, group, ballot);
    case 'prepare':
      return { type, group, ballot, lastBallot: next(), lastIndex: next(), commitIndex: next() };
    case 'nack':
      return { type, group, ballot, promised: next() };
    case 'fetch':
      return { type, group, ballot, first: next(), last: next() };
    case 'accepted':
      return { type, group, ballot, durableIndex: next(), commitIndex: next(), round: next() };
    case 'refused':
      return { type, group, ballot, round: next(), commitIndex: next(), lastIndex: next() };
    case 'transfer':
      return { type, group, ballot };
    case 'snapshotProgress':
      return {
        type,
        group,
        ballot,
        index: next(),
        receivedBytes: next(),
        installed: reader.flag(),
      };
    case 'rangeQuery':
    case 'rangeAnswer':
      return { type, group, ballot, id: next(), body: reader.take(reader.u32()) };
    default:
      return reader.refuse('its type is unknown');
  }
}

/** The pace is in the bits of the sequence from 48 on. */
const paces = [undefined, 'usual', 'resting'] as const;
const paceUnit = 2 ** 48;
/** Added to the echo of a busy node. */
const busyEcho = 4 * paceUnit;

function putHeartbeat(writer: FieldWriter, message: Heartbeat): void {
  writer.u64(message.boot);
  writer.u64(message.sequence + paces.indexOf(message.pace) * paceUnit);
  writer.u64(message.echo + (message.isBusy ? busyEcho : 0));
  writer.flag(message.fit);
  writer.u8(message.heard.length);
  for (const node of message.heard) writer.u8(node);
}

function takeHeartbeat(reader: ByteReader): Heartbeat {
  const boot = reader.u64();
  const paced = reader.u64();
  reader.check(paced < paces.length * paceUnit, 'its pace is unknown');
  const [sequence, pace] = [paced % paceUnit, paces[Math.floor(paced / paceUnit)]];
  const marked = reader.u64();
  const [echo, isBusy] = [marked % paceUnit, marked >= busyEcho];
  const fit = reader.flag();
  const heard: number[] = [];
  let before = 0;
  for (let left = reader.u8(); left > 0; left--) {
    const node = reader.u8();
    reader.check(node > before && node <= nodeMax, 'nodes are out of order');
    heard.push(node);
    before = node;
  }
  return {
    type: 'heartbeat',
    boot,
    sequence,
    echo,
    fit,
    heard,
    ...(pace && { pace }),
    ...(isBusy && { isBusy }),
  };
}

function putPromise(writer: FieldWriter, message: Promised): void {
  const { holes } = message;
  assert(holes.length <= limits.promiseHolesMax, 'holes of a promise are bounded');
  writer.u64(message.firstIndex);
  writer.u64(message.lastBallot);
  writer.u64(message.lastIndex);
  writer.u64(message.commitIndex);
  writer.flag(message.tailKnown);
  writer.u32(holes.length);
  for (const { first, last } of holes) {
    writer.u64(first);
    writer.u64(last);
  }
}

function takePromise(reader: ByteReader, group: number, ballot: Ballot): OfGroup<Promised> {
  const firstIndex = reader.u64();
  const lastBallot = reader.u64();
  const lastIndex = reader.u64();
  const commitIndex = reader.u64();
  const tailKnown = reader.flag();
  const count = reader.u32();
  reader.check(count <= limits.promiseHolesMax, 'it has too many holes');
  const holes: IndexRange[] = [];
  let end = 0;
  for (let i = 0; i < count; i++) {
    const first = reader.u64();
    const last = reader.u64();
    reader.check(first > end && last >= first && last <= lastIndex, 'its holes are out of order');
    holes.push({ first, last });
    end = last;
  }
  return {
    type: 'promise',
    group,
    ballot,
    firstIndex,
    lastBallot,
    lastIndex,
    commitIndex,
    tailKnown,
    holes,
  };
}

function putEntries(writer: FieldWriter, message: Entries, kernel: Kernel): void {
  assert(message.blocks.length <= limits.fetchBlocksMax, 'blocks of an answer are bounded');
  writer.u64(message.first);
  writer.u64(message.last);
  writer.u32(message.blocks.length);
  for (const block of message.blocks) putBlock(writer, block, kernel);
}

function takeEntries(
  reader: ByteReader,
  group: number,
  ballot: Ballot,
  kernel: Kernel,
): OfGroup<Entries> {
  const first = reader.u64();
  const last = reader.u64();
  const count = reader.u32();
  reader.check(count <= limits.fetchBlocksMax, 'it has too many blocks');
  const blocks: EntryBlock[] = [];
  for (let i = 0; i < count; i++) {
    const block = takeBlock(reader, kernel);
    const end = blocks.at(-1)?.lastIndex ?? 0;
    reader.check(block.firstIndex > end, 'its blocks are out of order');
    blocks.push(block);
  }
  return { type: 'entries', group, ballot, first, last, blocks };
}

function putAccept(writer: FieldWriter, message: Accept, kernel: Kernel): void {
  const { block } = message;
  writer.u64(message.previousIndex);
  writer.u64(message.previousBallot);
  writer.u64(message.previousChain);
  writer.u64(message.commitIndex);
  writer.u64(message.round);
  writer.flag(block !== null);
  if (block !== null) putBlock(writer, block, kernel);
}

function takeAccept(
  reader: ByteReader,
  group: number,
  ballot: Ballot,
  kernel: Kernel,
): OfGroup<Accept> {
  const previousIndex = reader.u64();
  const previousBallot = reader.u64();
  const previousChain = reader.u64();
  const commitIndex = reader.u64();
  const round = reader.u64();
  const block = reader.flag() ? takeBlock(reader, kernel) : null;
  if (block !== null) {
    const { index, ballot, chain } = block.previous;
    const follows = index === previousIndex && ballot === previousBallot && chain === previousChain;
    reader.check(follows, 'its block follows another entry');
  }
  return {
    type: 'accept',
    group,
    ballot,
    previousIndex,
    previousBallot,
    previousChain,
    block,
    commitIndex,
    round,
  };
}

function putBlock(writer: FieldWriter, block: EntryBlock, kernel: Kernel): void {
  writer.skipTo(block.write(writer.bytes, writer.at, kernel));
}

function takeBlock(reader: ByteReader, kernel: Kernel): EntryBlock {
  const block = readBlock(reader.bytes, reader.at, kernel);
  reader.check(block.firstIndex >= 1, 'a block begins before the log');
  reader.skipTo(reader.at + block.bytes);
  return block;
}

function putSnapshot(writer: FieldWriter, message: SnapshotPart): void {
  writer.u64(message.index);
  writer.u64(message.entryBallot);
  writer.u64(message.chain);
  writer.u64(message.offset);
  writer.u64(message.totalBytes);
  writer.u32(message.checksum);
  writer.u32(message.bytes.length);
  writer.put(message.bytes);
}

function takeSnapshot(reader: ByteReader, group: number, ballot: Ballot): OfGroup<SnapshotPart> {
  const index = reader.u64();
  const entryBallot = reader.u64();
  const chain = reader.u64();
  const offset = reader.u64();
  const totalBytes = reader.u64();
  const checksum = reader.u32();
  const bytes = reader.take(reader.u32());
  const inside = offset + bytes.length <= totalBytes;
  reader.check(inside, 'a part lies past the end of its snapshot');
  return {
    type: 'snapshot',
    group,
    ballot,
    index,
    entryBallot,
    chain,
    offset,
    totalBytes,
    checksum,
    bytes,
  };
}
