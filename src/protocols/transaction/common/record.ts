/**
 * The records that a shard stores for a cross-shard transaction. A record's key contains the
 * transaction's name, and its value begins with the kind. Home is the shard that decides.
 *
 *   two-phase
 *   prepared   | 1 | home | keys read | ranges read | operations |      at every shard but home
 *   committed  | 2 | other shards | operations |                        at home
 *
 *   percolator; after the commit, home has a `committed` record
 *   staged     | 3 | home | other shards | operations |                 only home lists the others
 *   written    | 4 | home |                                             replaces `staged`
 *
 *   three-phase
 *   enlisted   | 5 | rank | shards | keys read | ranges read | operations |
 *   finished   | 6 | rank | shards |                                   replaces `enlisted`
 *   vote       | 7 | elected | number of the attempt, 0 for none | its verdict, 1 to commit |
 *
 * A vote has a record of its own, so that the operations are not written again. Numbers are
 * varints. Keys and lists of them are prefixed with their lengths; the operations are those of a
 * command. Once its operations are applied, `committed` is rewritten without them.
 */

import { bufferOf, type KeyRange, smallBytes, ThemisError } from '../../../runtime/base/index.ts';
import {
  BodyWriter,
  bodyReader,
  type Codec,
  fields,
  kindsOf,
  lastBytes,
  listOf,
  varint,
} from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { transactionKeysStart } from '../../../storage/state/index.ts';
import {
  blobsOfCommand,
  type CommandOperation,
  commandBytesOf,
  readCommand,
  writeCommand,
} from './command-operations.ts';
import { keyName, keySpan } from './key-span.ts';
import type { Reads } from './recent-writes.ts';
import type { ParticipantPosition, Vote } from './voting-messages.ts';
import { position, vote } from './voting-wire.ts';

type OperationList = readonly CommandOperation[];

/** Records of transactions that one shard, `home`, decides. */
export type DecidedRecord<Operations = OperationList> =
  | {
      readonly kind: 'prepared';
      readonly home: number;
      readonly reads: Reads;
      readonly operations: Operations;
    }
  | {
      readonly kind: 'committed';
      /** The other shards that the transaction writes. */
      readonly others: readonly number[];
      readonly operations: Operations;
    }
  | {
      readonly kind: 'staged';
      readonly home: number;
      /** Empty at all shards but home. */
      readonly others: readonly number[];
      readonly operations: Operations;
    }
  | { readonly kind: 'written'; readonly home: number };

/** Records of three-phase commit, which a majority of the shards decides. */
export type VotingRecord<Operations = OperationList> =
  | {
      readonly kind: 'enlisted';
      readonly position: ParticipantPosition;
      readonly reads: Reads;
      readonly operations: Operations;
    }
  | { readonly kind: 'finished'; readonly position: ParticipantPosition }
  | { readonly kind: 'vote'; readonly vote: Vote };

export type TransactionRecord<Operations = OperationList> =
  DecidedRecord<Operations> | VotingRecord<Operations>;

/** Keys of all records. */
export const recordKeys: KeyRange = {
  gte: transactionKeysStart,
  lt: transactionKeysStart.map(
    (byte, at) => byte + (at + 1 === transactionKeysStart.length ? 1 : 0),
  ),
};

const keyStart = Buffer.from(transactionKeysStart).toString('latin1');
/** Transaction names contain no slash. */
const voteSuffix = '/vote';
const receiptSuffix = '/receipt';

/** Transaction names are ASCII. */
export function recordKey(transaction: string): Uint8Array {
  // For a key this short, a loop beats the native calls of `Buffer.from`.
  const key = Buffer.allocUnsafe(keyStart.length + transaction.length);
  for (let at = 0; at < keyStart.length; at++) key[at] = keyStart.charCodeAt(at);
  for (let at = 0; at < transaction.length; at++) {
    key[keyStart.length + at] = transaction.charCodeAt(at);
  }
  return key;
}

/** A key that never exists. A remote commit deletes it, so that home's log shows the outcome. */
export function receiptKey(transaction: string): Uint8Array {
  return recordKey(transaction + receiptSuffix);
}

/** Whether a key's name is that of a record or a vote. A receipt is one of a part's operations. */
export function isRecordName(name: string): boolean {
  return name.startsWith(keyStart) && !name.endsWith(receiptSuffix);
}

export function voteKey(transaction: string): Uint8Array {
  return recordKey(transaction + voteSuffix);
}

/** The transaction that a record key belongs to. */
export function transactionOf(key: Uint8Array): string {
  const name = bufferOf(key).toString('utf8', transactionKeysStart.length);
  return name.endsWith(voteSuffix) ? name.slice(0, -voteSuffix.length) : name;
}

export function isVotingRecord<Operations>(
  record: TransactionRecord<Operations>,
): record is VotingRecord<Operations> {
  return 'position' in record || 'vote' in record;
}

const names = listOf(keyName);
const reads: Codec<Reads> = fields({
  keys: { write: (body, keys) => names.write(body, [...keys]), read: names.read },
  spans: listOf(keySpan),
});

/** Operations are the last field of a record. */
const operationList: Codec<OperationList> = {
  write: (body, all) => writeCommand(body.room(commandBytesOf(all)), 0, all),
  read: (body) => readCommand(body.rest(), 0),
};

function recordsWith<Operations>(operations: Codec<Operations>) {
  return kindsOf<TransactionRecord<Operations>>(
    {
      prepared: { home: varint, reads, operations },
      committed: { others: listOf(varint), operations },
      staged: { home: varint, others: listOf(varint), operations },
      written: { home: varint },
      enlisted: { position, reads, operations },
      finished: { position },
      vote: { vote },
    },
    1,
    (kind) => {
      const message = `The record of a transaction has the kind ${kind}; a newer Themis wrote it.`;
      return new ThemisError('THEMIS_FORMAT_NEWER', message);
    },
  );
}

const records = recordsWith(operationList);
const recordHeads = recordsWith<Buffer>({ write: lastBytes.write, read: (body) => body.rest() });

/** Initial buffer size for the fields before the operations. Many reads make the buffer grow. */
const headBytes = 64;

/** Throws THEMIS_BATCH_TOO_LARGE. */
export function encodeRecord(record: TransactionRecord): Uint8Array {
  // Check now: the commit applies the operations as one command, which must not be refused.
  if ('operations' in record && record.operations.length > limits.batchOperationsMax) {
    const message = `A batch has at most ${limits.batchOperationsMax} operations in a shard; split it.`;
    throw new ThemisError('THEMIS_BATCH_TOO_LARGE', message);
  }
  const bytes = 'operations' in record ? commandBytesOf(record.operations) : 0;
  const body = new BodyWriter(bufferOf(smallBytes(headBytes + bytes)));
  records.write(body, record);
  const value = body.view();
  if (value.length <= limits.valueBytesMax) return value;
  const message =
    `In each of several shards a transaction reads and writes ${limits.valueBytesMax} bytes at ` +
    'most; split it.';
  throw new ThemisError('THEMIS_BATCH_TOO_LARGE', message);
}

export function decodeRecord(value: Buffer): TransactionRecord {
  return records.read(bodyReader(value));
}

/** The numbers of the large values that a record's part writes. */
export function blobsOfRecord(value: Buffer): number[] {
  const record = decodeRecordHead(value);
  return 'operations' in record ? blobsOfCommand(record.operations, 0) : [];
}

/** Leaves the operations encoded, as a view of their command. */
export function decodeRecordHead(value: Buffer): TransactionRecord<Buffer> {
  return recordHeads.read(bodyReader(value));
}
