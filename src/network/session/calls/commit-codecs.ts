/**
 * The arguments and answers of commits as bytes; table.ts names the calls that use them. A client
 * sends a whole transaction to a coordinator, which sends each shard's part to its leader.
 *
 * Fields have no tags: they follow each other in the order in which they are listed here. A
 * released message therefore grows only at its end. An older node ignores the new fields, and a
 * newer node reads a missing field as its default. An optional field, drawn with a `?`, must be
 * written whenever a later field is.
 */

import { groupOf } from '../../../protocols/metadata/index.ts';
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
  type TransactionOperation,
  type VersionedReads,
} from '../../../protocols/transaction/index.ts';
import { malformed, must, type ThemisError } from '../../../runtime/base/index.ts';
import {
  bytes,
  type Codec,
  fields,
  flag,
  listOf,
  orNull,
  text,
  varint,
  varintOrNull,
} from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type {
  CommitOutcome,
  ShardMarks,
  TransactionCommit,
} from '../../../store/contract/index.ts';
import { type AnswerCodec, answerOf, orDone, readError, writeError } from '../../frames/index.ts';
import { checked, expiry, operations, trailing, trailingFlag } from './codecs.ts';

/** Checked, because it becomes part of a key. */
export const transactionName = checked(
  text,
  (name) => /^[\w-]{0,64}$/.test(name),
  'The name of the transaction is malformed.',
);

/** A protocol's index is its number on the wire. */
const protocols: readonly ProtocolName[] = ['two-phase', 'percolator', 'three-phase'];

/** A message that ends before this field has the default protocol. */
const protocol: Codec<ProtocolName> = {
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

/** Milliseconds that a timer can wait. */
const delay: Codec<number> = {
  write: varint.write,
  read: (body) => {
    const ms = body.varint();
    body.check(ms <= limits.callTimeoutMsMax, 'a delay is too long');
    return ms;
  },
};

const keysAndSpans = { keys: listOf(keyName), spans: listOf(keySpan) };
export const turnKeys = fields<Reads>(keysAndSpans);

/** Keys with the versions that a write expects; 0 for no value. */
export const conditions = listOf(fields({ key: bytes, version: varint }));

/** A message of reads begins with two lists that are always empty. */
function afterEmptyLists(codec: Codec<VersionedReads>): Codec<VersionedReads> {
  return {
    write: (body, value) => {
      body.varint(0);
      body.varint(0);
      codec.write(body, value);
    },
    read: (body) => {
      body.check(body.varint() === 0 && body.varint() === 0, 'its reads are not tracked');
      return codec.read(body);
    },
  };
}

/** The reads that a leader must validate. All are of one ballot and version. */
export const reads = afterEmptyLists(
  fields<VersionedReads>({
    tracked: orNull(fields({ ballot: varint, version: varint, ...keysAndSpans })),
    expiresMs: expiry,
  }),
);

/**
 * A prepared part outlives its call, and views of its operations would keep the whole frame in
 * memory. So they are copied, unless the message is longer than a frame and has its own buffer.
 */
const copiedOperations: Codec<readonly TransactionOperation[], readonly CommandOperation[]> = {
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

const partFields = { reads, operations: copiedOperations, ticket: varintOrNull };
const shardPart = fields<Omit<ShardPart, 'graceMs'>>(partFields);

/** One shard's part, as its leader gets it. */
export const commitRequest = fields<CommitRequest>({
  home: varintOrNull,
  ...partFields,
  graceMs: trailing(delay),
});

export const partEnd = fields<PartEnd>({ transaction: text, isCommitted: flag });
export const shardList = listOf(varint);

/** The shards come first, as in a commit; then the version of each. */
export const shardMarks: Codec<ShardMarks> = {
  write: (body, marks) => {
    shardList.write(
      body,
      marks.map(({ shard }) => shard),
    );
    for (const { upTo } of marks) body.varint(upTo);
  },
  read: (body) => {
    const shards = shardList.read(body);
    const isValid = shards.length > 0 && new Set(shards.map(groupOf)).size === shards.length;
    if (!isValid) throw malformed('A clear must name each of its shards once.');
    return shards.map((shard) => ({ shard, upTo: body.varint() }));
  },
};

export const heldExpiries = fields<HeldExpiries>({ spans: listOf(keySpan), expiresMs: varint });

const heldByShard = listOf(fields({ shard: varint, held: heldExpiries }));

const deadlines: Codec<Deadlines> = {
  write: (body, { beforeMs, held }) => {
    expiry.write(body, beforeMs);
    const entries = Array.from(held, ([shard, expiries]) => ({ shard, held: expiries }));
    heldByShard.write(body, entries);
  },
  read: (body) => ({
    beforeMs: expiry.read(body),
    held: new Map(heldByShard.read(body).map(({ shard, held }) => [shard, held])),
  }),
};

/**
 * A whole transaction, as a client sends it to the coordinator:
 *
 *   | shards | a part for each shard | name | protocol | ballot | has manifest? | deadlines? |
 *
 * The shards come first, so that CallCheck need not decode the rest. Three calls share the layout,
 * and differ only in their ballot. `has manifest` marks the commit of a restore, whose only
 * operation puts the manifest of a staged large value.
 */
function commitCodec(ballotCodec: Codec<number | null>): Codec<TransactionCommit> {
  return {
    write: (body, commit) => {
      const shards = commit.parts.map(({ shard }) => shard);
      shardList.write(body, shards);
      for (const part of commit.parts) shardPart.write(body, part);
      transactionName.write(body, commit.name);
      protocol.write(body, commit.protocol);
      ballotCodec.write(body, commit.ballot ?? null);
      const hasManifest = commit.parts[0]?.operations[0]?.type === 'blob';
      if (commit.deadlines === undefined) {
        trailingFlag.write(body, hasManifest);
      } else {
        flag.write(body, hasManifest);
        deadlines.write(body, commit.deadlines);
      }
    },
    read: (body) => {
      const parts = shardList.read(body).map((shard) => ({ shard, ...shardPart.read(body) }));
      const name = transactionName.read(body);
      let commit: TransactionCommit = { name, protocol: protocol.read(body), parts };
      const ballot = ballotCodec.read(body);
      if (ballot !== null) commit = { ...commit, ballot };
      const hasManifest = trailingFlag.read(body);
      if (hasManifest) parts[0] = withManifest(parts[0]);
      if (body.left > 0) commit = { ...commit, deadlines: deadlines.read(body) };
      return commit;
    },
  };
}

const requiredBallot: Codec<number | null> = {
  write: (body, ballot) => body.varint(must(ballot, 'the commit has a ballot')),
  read: varint.read,
};

const noBallot: Codec<number | null> = { write: () => undefined, read: () => null };

export const transactionCommit = commitCodec(noBallot);
export const commitUnderBallot = commitCodec(requiredBallot);
export const commitForVersion = commitCodec(varintOrNull);

/** A manifest travels as the value of a put. Restores the type of that operation. */
function withManifest<Part extends ShardPart>(part: Part | undefined): Part {
  const [only, ...others] = part?.operations ?? [];
  if (part !== undefined && only?.type === 'put' && others.length === 0) {
    return { ...part, operations: [{ ...only, type: 'blob' }] };
  }
  throw malformed('The commit names no single large value.');
}

/** Null for a transaction that has committed. */
export const commitFailure = orDone(null, answerOf({ write: writeError, read: readError }));

/** The version of a commit, or the reason why it failed. */
export const commitVersion = answerOf<number | ThemisError, number | ThemisError>({
  write: (body, answer) => {
    if (typeof answer === 'number') {
      varintOrNull.write(body, answer);
    } else {
      varintOrNull.write(body, null);
      writeError(body, answer);
    }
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

/** For a client that has lost the answer to its commit. No body means that it has committed. */
export const commitOutcome: AnswerCodec<CommitOutcome> = {
  encode: (outcome) => (outcome.failure === null ? undefined : failedOutcome.encode(outcome)),
  decode: (body, asked) => {
    return body === null ? { failure: null, knownMs: null } : failedOutcome.decode(body, asked);
  },
};
