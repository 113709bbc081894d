/**
 * Calls to a store behind a connection, and how their arguments and answers are written.
 *
 * Calls of the first block go to one shard, whose group comes first; group 0 is a whole store. Each
 * open resource (cursors, streams, transactions) has a number that the caller chose.
 */

import {
  defaultProtocol,
  type ProtocolName,
  type TransactionOperation,
} from '../../protocols/transaction/index.js';
import { ThemisError } from '../../runtime/base/index.js';
import {
  allOf,
  type BodyReader,
  type BodyWriter,
  type Codec,
  fields,
  listOf,
  retainable,
  varint,
  varintOrNull,
} from '../../runtime/codec/index.js';
import {
  asInternal,
  BlobReference,
  type KeyRange,
  type MaybeInternal,
  type StoreEntry,
} from '../../storage/state/index.js';
import {
  type ChangePage,
  PageCommands,
  type ReadPoint,
  type RepairRequest,
  type WriteOperation,
} from '../../store/contract/index.js';
import type { Caller } from '../frames/index.js';

export const methods = {
  get: 1,
  getMany: 2,
  stat: 3,
  hold: 4,
  openCursor: 5,
  version: 6,
  changes: 7,
  areGone: 8,
  follow: 9,
  space: 10,
  transaction: 11,
  pause: 12,

  nextEntries: 20,
  close: 21,
  readInTransaction: 22,
  versionInTransaction: 23,
  cursorInTransaction: 24,
  endAttempt: 25,
  resume: 26,

  /** Of shards only. */
  attachSession: 30,
  writeInSession: 31,
  mark: 32,
  clearUpTo: 33,
  report: 34,
  takeSnapshot: 35,
  confirm: 36,
  stageValue: 37,
  keepValues: 38,
  abandonValue: 39,
  /** `writeInSession` whose last arguments list which of its values are manifests. */
  writeValuesInSession: 60,
  isCommitted: 70,
  finishCommit: 71,
  checkReads: 72,
  prepareCommit: 73,
  decideCommit: 74,
  forgetCommit: 75,
  unfinishedCommits: 76,
  resolveCommit: 77,
  stageCommit: 78,
  isStaged: 79,
  askVoter: 80,
  readForCommit: 81,
  areCommitted: 82,
  areStaged: 83,
  finishCommits: 84,

  /** Of whole stores only. */
  put: 40,
  delete: 41,
  write: 42,
  clear: 43,
  has: 44,
  openValue: 45,
  openBlob: 46,
  nextChunk: 47,
  writeValue: 48,
  addChunk: 49,
  repair: 50,
  nextProgress: 51,
  ask: 52,

  /** Of nodes only: large values, and their fragments. */
  readValue: 61,
  appendFragment: 62,
  readFragment: 63,
  findFragments: 64,
  removeFragments: 65,
  dropFragment: 66,
  unnamedValues: 67,
  hasSnapshot: 68,
  repairValues: 69,
  verifyFragments: 90,
  /** `stageValue` of a value that was begun; its manifest follows. */
  continueValue: 91,
  /** Ends the chunks of a value in place of an empty one: more of it comes with another call. */
  cutValue: 92,

  /** Frames for another node. */
  openRelay: 93,
  sendRelayed: 94,
  nextRelayed: 95,

  /** Moves of slots. */
  endGeneration: 96,
  slotEntries: 97,
  slotChanges: 98,
  clearSlots: 99,

  // Version 0.1 has none of the following.

  /** Transactions whose reads the leaders track, and steps that a node coordinates. */
  trackReads: 120,
  checkTracked: 121,
  prepareTracked: 122,
  takeTurn: 123,
  leaveTurn: 124,
  commit: 125,
  openCut: 126,
  readCut: 127,
  cursorInCut: 128,
  cutPlaces: 129,
  commitOutcome: 130,
  openRange: 131,
  promised: 132,

  /** Watches. */
  nextChanges: 140,
  wakeChanges: 141,
  history: 142,
  origin: 143,

  /** `writeValue` with the owner of a restore before the key. */
  restoreValue: 150,

  /** Measurements. */
  observe: 200,
  countSagas: 201,
  countGivenUp: 202,

  /** Recent events of a node. */
  events: 190,

  /** Leases, and the clock by which values expire. */
  lease: 170,
  leaseStatus: 171,
  wallClock: 172,
} as const;

/** The shards of a `commit` come first, so that a relay can check them. */
export const committedShards = listOf(varint);

const bounds = ['gte', 'gt', 'lte', 'lt'] as const;
const reverseFlag = 1 << bounds.length;
/** Of a range or an operation; earlier releases ignore it. */
const internalFlag = 0x80;

function markOf({ isInternal }: MaybeInternal): number {
  return isInternal === true ? internalFlag : 0;
}

function marked<T extends object>(flags: number, read: T): T {
  return (flags & internalFlag) === 0 ? read : asInternal(read);
}

export function writeRange(body: BodyWriter, range: KeyRange & MaybeInternal): void {
  let flags = (range.reverse === true ? reverseFlag : 0) | markOf(range);
  for (const [at, bound] of bounds.entries()) if (range[bound] !== undefined) flags |= 1 << at;
  body.u8(flags);
  for (const bound of bounds) {
    const key = range[bound];
    if (key !== undefined) body.blob(key);
  }
}

export function readRange(body: BodyReader): KeyRange {
  const flags = body.u8();
  const range: { -readonly [Bound in keyof KeyRange]: KeyRange[Bound] } = {};
  for (const [at, bound] of bounds.entries()) {
    if ((flags & (1 << at)) !== 0) range[bound] = Buffer.from(body.blob());
  }
  if ((flags & reverseFlag) !== 0) range.reverse = true;
  return marked(flags, range);
}

const readPoints = { newest: 0, held: 1, applied: 2 } as const;

export function writePoint(body: BodyWriter, at: ReadPoint): void {
  body.u8(readPoints[at.kind]);
  if (at.kind === 'held') body.varint(at.version);
  if (at.kind === 'applied') body.varint(at.from);
}

export function readPoint(body: BodyReader): ReadPoint {
  switch (body.u8()) {
    case readPoints.newest:
      return { kind: 'newest' };
    case readPoints.held:
      return { kind: 'held', version: body.varint() };
    case readPoints.applied:
      return { kind: 'applied', from: body.varint() };
    default:
      throw new ThemisError('THEMIS_MESSAGE_INVALID', 'A read names no version that there is.');
  }
}

export const protocolNumbers: Readonly<Record<ProtocolName, number>> = {
  'two-phase': 0,
  percolator: 1,
  'three-phase': 2,
};

/** The last argument of a call; callers of earlier releases leave it out. */
export function readProtocol(body: BodyReader): ProtocolName {
  if (body.left === 0) return defaultProtocol;
  const number = body.varint();
  for (const [name, known] of Object.entries(protocolNumbers)) {
    if (known === number) return name as ProtocolName;
  }
  const message = `The protocol ${number} of a transaction is of a newer Themis; upgrade this node.`;
  throw new ThemisError('THEMIS_MESSAGE_INVALID', message);
}

const putFlag = 1;
const expiresFlag = 2;

export function writeOperations(
  body: BodyWriter,
  operations: readonly (WriteOperation & MaybeInternal)[],
): void {
  body.varint(operations.length);
  for (const operation of operations) {
    const { type, key, expiresMs } = operation;
    const isTimed = type !== 'del' && expiresMs !== undefined;
    body.u8((type === 'del' ? 0 : putFlag) | (isTimed ? expiresFlag : 0) | markOf(operation));
    body.blob(key);
    if (type !== 'del') body.blob(operation.value);
    if (isTimed) body.varint(expiresMs);
  }
}

/** Views of the message. Only the store itself writes manifests, so there are puts and deletions. */
export function readOperations(body: BodyReader): TransactionOperation[] {
  const operations: TransactionOperation[] = [];
  for (let left = body.varint(); left > 0; left--) {
    const flags = body.u8();
    const key = body.blob();
    if ((flags & putFlag) === 0) {
      operations.push(marked(flags, { type: 'del', key }));
      continue;
    }
    const value = body.blob();
    const expiresMs = (flags & expiresFlag) === 0 ? undefined : body.varint();
    operations.push(marked(flags, { type: 'put', key, value, expiresMs }));
  }
  return operations;
}

/** Which operations name a large value by its manifest; the last arguments of a call. */
export function writeNames(body: BodyWriter, operations: readonly WriteOperation[]): void {
  for (const [at, { type }] of operations.entries()) if (type === 'blob') body.varint(at);
}

export function readNames(
  body: BodyReader,
  operations: readonly TransactionOperation[],
): WriteOperation[] {
  const named = new Set(allOf(varint).read(body));
  return operations.map((operation, at) => {
    return operation.type === 'put' && named.has(at) ? { ...operation, type: 'blob' } : operation;
  });
}

const manifestFlag = 1;

/** Key and value share the memory of the body. */
export const entry: Codec<StoreEntry> = {
  write: (body, [key, value, expiresMs]) => {
    const isLarge = value instanceof BlobReference;
    body.u8((isLarge ? manifestFlag : 0) | (expiresMs === undefined ? 0 : expiresFlag));
    body.blob(key);
    body.blob(isLarge ? value.manifest : value);
    if (expiresMs !== undefined) body.varint(expiresMs);
  },
  read: (body) => {
    const flags = body.u8();
    const key = body.blob();
    const bytes = body.blob();
    const value = (flags & manifestFlag) === 0 ? bytes : new BlobReference(bytes);
    return (flags & expiresFlag) === 0 ? [key, value] : [key, value, body.varint()];
  },
};

export const entries = allOf(entry);

const commandList = listOf(fields({ version: varint, end: varint }));

/** Its memory is that of the body. */
export const changePage = fields<Omit<ChangePage, 'hasLarge'>>({
  upTo: varint,
  position: varintOrNull,
  commands: {
    write: (body, commands) => commandList.write(body, [...commands]),
    read: (body) => PageCommands.of(commandList.read(body)),
  },
  memory: { write: (body, memory) => body.rest(memory), read: (body) => body.rest() },
});

export function writeKeys(body: BodyWriter, keys: readonly Uint8Array[]): void {
  body.varint(keys.length);
  for (const key of keys) body.blob(key);
}

export function readKeys(body: BodyReader): Buffer[] {
  const keys: Buffer[] = [];
  for (let left = body.varint(); left > 0; left--) keys.push(body.blob());
  return keys;
}

/** One value for each key, in their order; a length of 0 stands for none. */
export function writeValues(body: BodyWriter, values: readonly (Uint8Array | undefined)[]): void {
  for (const value of values) {
    body.varint(value === undefined ? 0 : value.length + 1);
    if (value !== undefined) body.rest(value);
  }
}

export function readValues(body: BodyReader | null, count: number): (Buffer | undefined)[] {
  const values: (Buffer | undefined)[] = [];
  for (let i = 0; i < count; i++) {
    const length = body?.varint() ?? 0;
    values.push(length === 0 || body === null ? undefined : retainable(body.take(length - 1)));
  }
  return values;
}

const repairKinds = ['survey', 'scrub', 'key'] as const;

export function writeRepair(body: BodyWriter, request: RepairRequest): void {
  body.u8(repairKinds.indexOf(request.kind));
  if (request.kind === 'key') body.rest(request.key);
}

export function readRepair(body: BodyReader): RepairRequest {
  const kind = repairKinds[body.u8()];
  if (kind === undefined)
    throw new ThemisError('THEMIS_MESSAGE_INVALID', 'The kind of repair is unknown.');
  return kind === 'key' ? { kind, key: Buffer.from(body.rest()) } : { kind };
}

/** Closes the resource with this number, without waiting for the answer. */
export function closeResource(caller: Caller, number: number): void {
  if (caller.ended !== null) return;
  caller.beginAlways(methods.close).varint(number);
  caller.read(() => undefined).catch(() => undefined); // The connection ended: so it is closed.
}
