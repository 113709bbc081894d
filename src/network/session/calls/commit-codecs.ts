/** Arguments and answers of transactions as bytes. */

import {
  type CommandOperation,
  type CommitRequest,
  type Deadlines,
  defaultProtocol,
  type HeldExpiries,
  keyName,
  keySpan,
  type PartEnd,
  type ProtocolName,
  type Reads,
  type ShardPart,
  type TrackedRead,
  type TrackedValues,
  type TrackRequest,
  type ValueRead,
  type VersionedReads,
} from '../../../protocols/transaction/index.js';
import { malformed, must, type ThemisError } from '../../../runtime/base/index.js';
import {
  type BodyReader,
  type BodyWriter,
  bytes,
  type Codec,
  fields,
  flag,
  listOf,
  orNull,
  text,
  varint,
  varintOrNull,
} from '../../../runtime/codec/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { CommitOutcome, TransactionCommit } from '../../../store/contract/index.js';
import { type AnswerCodec, answerOf, orDone, readError, writeError } from '../../frames/index.js';
import {
  expiry,
  keys,
  keysIn,
  keysOnly,
  operations,
  readValues,
  trackedPoint,
  trailing,
  trailingFlag,
  writeValues,
} from './codecs.js';

/** Checked, because it becomes part of a key. */
export const transactionName: Codec<string> = {
  write: text.write,
  read: (body) => {
    const name = body.text();
    if (/^[\w-]{0,64}$/.test(name)) return name;
    throw malformed('The name of the transaction is malformed.');
  },
};

/** In the order of their numbers. */
const protocols: readonly ProtocolName[] = ['two-phase', 'percolator', 'three-phase'];

/** A caller that leaves it out gets the default. */
export const protocol: Codec<ProtocolName> = {
  write: (body, name) => body.varint(protocols.indexOf(name)),
  read: (body) => {
    if (body.left === 0) return defaultProtocol;
    const number = body.varint();
    const name = protocols[number];
    if (name !== undefined) return name;
    throw malformed(
      `The protocol ${number} of a transaction is of a newer Themis; upgrade this node.`,
    );
  },
};

export const budget = fields({ timeoutMs: varint, attemptsMax: varint });

const keysAndSpans = { keys: listOf(keyName), spans: listOf(keySpan) };
export const turnKeys = fields<Reads>(keysAndSpans);

const untrackedFields = {
  keys: listOf(fields({ key: bytes, version: varint })),
  ranges: listOf(fields({ span: keySpan, version: varint })),
};

export const reads = fields<VersionedReads>({
  ...untrackedFields,
  tracked: orNull(fields({ ballot: varint, version: varint, ...keysAndSpans })),
  expiresMs: expiry,
});

/** A field that is not on the wire, and always reads as `value`. */
function absent<T>(value: T): Codec<T> {
  return { write: () => undefined, read: () => value };
}

/** Reads in the calls of feature level 0. */
export const untrackedReads = fields<VersionedReads>({
  ...untrackedFields,
  tracked: absent(null),
  expiresMs: absent(undefined),
});

/** Copies, because a prepared part would keep a whole frame. A longer message has its own memory. */
const keptOperations: Codec<readonly CommandOperation[]> = {
  write: operations.write,
  read: (body) => {
    if (body.bytes.length > limits.frameBytesMax) return operations.read(body);
    return operations.read(body).map((operation) => {
      const key = Buffer.from(operation.key);
      if (operation.type === 'del') return { ...operation, key };
      return { ...operation, key, value: Buffer.from(operation.value) };
    });
  },
};

const partFields = { reads, operations: keptOperations, ticket: varintOrNull };
const part = fields<Omit<ShardPart, 'graceMs'>>(partFields);

/** Feature levels below 4 ignore `graceMs`. */
export const commitRequest = fields<CommitRequest>({
  home: varintOrNull,
  ...partFields,
  graceMs: trailing(varint),
});

export const untrackedRequest = fields<Omit<CommitRequest, 'graceMs'>>({
  home: varintOrNull,
  reads: untrackedReads,
  operations: keptOperations,
  ticket: absent(null),
});

export const partEnd = fields<PartEnd>({ transaction: text, isCommitted: flag });
export const shardList = listOf(varint);

export const heldExpiries = fields<HeldExpiries>({ spans: listOf(keySpan), expiresMs: varint });

const heldByShard = listOf(fields({ shard: varint, held: heldExpiries }));

const deadlines: Codec<Deadlines> = {
  write: (body, { beforeMs, held }) => {
    expiry.write(body, beforeMs);
    heldByShard.write(
      body,
      Array.from(held, ([shard, one]) => ({ shard, held: one })),
    );
  },
  read: (body) => ({
    beforeMs: expiry.read(body),
    held: new Map(heldByShard.read(body).map(({ shard, held }) => [shard, held])),
  }),
};

/**
 * The shards come first, so that CallCheck reads no more than them. The flag marks the commit
 * of a restore, whose only operation has the manifest of a staged value. Earlier feature levels
 * read nothing after that flag.
 */
const commitCodec = (ballotCodec: Codec<number | null>): Codec<TransactionCommit> => ({
  write: (body, commit) => {
    const shards = commit.parts.map(({ shard }) => shard);
    shardList.write(body, shards);
    for (const one of commit.parts) part.write(body, one);
    transactionName.write(body, commit.name);
    protocol.write(body, commit.protocol);
    ballotCodec.write(body, commit.ballot ?? null);
    const hasManifest = commit.parts[0]?.operations[0]?.type === 'blob';
    (commit.deadlines === undefined ? trailingFlag : flag).write(body, hasManifest);
    if (commit.deadlines !== undefined) deadlines.write(body, commit.deadlines);
  },
  read: (body) => {
    const parts = shardList.read(body).map((shard) => ({ shard, ...part.read(body) }));
    const commit = { name: transactionName.read(body), protocol: protocol.read(body), parts };
    const ballot = ballotCodec.read(body);
    if (trailingFlag.read(body)) parts[0] = withManifest(parts[0]);
    const bound = ballot === null ? commit : { ...commit, ballot };
    return body.left === 0 ? bound : { ...bound, deadlines: deadlines.read(body) };
  },
});

export const transactionCommit = commitCodec(absent(null));
export const commitUnderBallot = commitCodec({
  write: (body, ballot) => body.varint(must(ballot, 'the commit has a ballot')),
  read: varint.read,
});
export const commitForVersion = commitCodec(varintOrNull);

function withManifest<Part extends ShardPart>(one: Part | undefined): Part {
  const [only, ...others] = one?.operations ?? [];
  if (one !== undefined && only?.type === 'put' && others.length === 0) {
    return { ...one, operations: [{ ...only, type: 'blob' }] };
  }
  throw malformed('The commit names no single large value.');
}

/** Null for a transaction that has committed. */
export const commitFailure = orDone(null, answerOf({ write: writeError, read: readError }));

/** The version of a commit, or the reason why it failed. */
export const commitVersion = answerOf<number | ThemisError, number | ThemisError>({
  write: (body, answer) => {
    const isVersion = typeof answer === 'number';
    varintOrNull.write(body, isVersion ? answer : null);
    if (!isVersion) writeError(body, answer);
  },
  read: (body) => varintOrNull.read(body) ?? readError(body),
});

const failedOutcome = answerOf<CommitOutcome, CommitOutcome>({
  write: (body, { knownMs, failure }) => {
    varintOrNull.write(body, knownMs);
    writeError(body, failure);
  },
  read: (body) => ({ knownMs: varintOrNull.read(body), failure: readError(body) }),
});

export const commitOutcome: AnswerCodec<CommitOutcome> = {
  encode: (outcome) => (outcome.failure === null ? undefined : failedOutcome.encode(outcome)),
  decode: (body, asked) => {
    return body === null ? { failure: null, knownMs: null } : failedOutcome.decode(body, asked);
  },
};

/** The version and expiry of each key, and then the values. */
function writeValueReads(body: BodyWriter, all: readonly ValueRead[]): void {
  for (const { version, expiresMs } of all) {
    body.varint(version);
    body.varint(expiresMs);
  }
  const values = all.map(({ value }) => value);
  writeValues(body, values);
}

function readValueReads(body: BodyReader, asked: readonly Uint8Array[]): ValueRead[] {
  const heads = asked.map(() => ({ version: body.varint(), expiresMs: body.varint() }));
  const values = readValues(body, asked.length);
  return heads.map((head, at) => ({ ...head, value: values[at] }));
}

export const valueReads = answerOf({
  write: writeValueReads,
  read: (body, asked) => readValueReads(body, keysIn(asked)),
});

const trackedKeys = fields({ keys, span: orNull(keySpan), withVersions: flag, keepMs: varint });

/** Earlier feature levels ignore `keysOnly` and `wallMs`. */
export const trackRequest: Codec<TrackRequest> = {
  write: (body, request) => {
    const { wallMs } = request;
    trackedKeys.write(body, request);
    (wallMs === undefined ? trailingFlag : flag).write(body, request.keysOnly === true);
    if (wallMs !== undefined) body.varint(wallMs);
  },
  read: (body) => {
    const request = { ...trackedKeys.read(body), keysOnly: keysOnly.read(body) };
    return body.left === 0 ? request : { ...request, wallMs: body.varint() };
  },
};

const trackedHead = fields<Omit<TrackedRead, 'values'>>({
  point: orNull(trackedPoint),
  since: varint,
  wallMs: varint,
  lapsedMs: varint,
});

export const trackedRead = answerOf<TrackedRead, TrackedRead>({
  write: (body, read) => {
    trackedHead.write(body, read);
    writeValueReads(body, read.values);
  },
  read: (body, [, request]) => ({
    ...trackedHead.read(body),
    values: readValueReads(body, (request as TrackRequest).keys),
  }),
});

/** The expiry of each key, and then the values. */
export const attemptValues = answerOf<TrackedValues, TrackedValues>({
  write: (body, { expiries, values }) => {
    for (const expiresMs of expiries) body.varint(expiresMs);
    writeValues(body, values);
  },
  read: (body, asked) => {
    const expiries = keysIn(asked).map(() => body.varint());
    return { expiries, values: readValues(body, expiries.length) };
  },
});
