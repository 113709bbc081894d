/** Commits over several shards, of which one is behind a connection: both ends. */

import {
  type CommandOperation,
  type CommitRequest,
  keyName,
  keySpan,
  type PartEnd,
  type Reads,
  type ShardCommits,
  type TrackRequest,
  type ValueRead,
  type VersionedReads,
  votingAnswer,
  votingMessage,
} from '../../protocols/transaction/index.js';
import { isThemisError, ThemisError } from '../../runtime/base/index.js';
import {
  allOf,
  type BodyReader,
  type BodyWriter,
  bytes,
  type Codec,
  fields,
  flag,
  json,
  listOf,
  nothing,
  orNull,
  text,
  varint,
  varintOrNull,
} from '../../runtime/codec/index.js';
import {
  type Answered,
  type CallTable,
  type Handlers,
  remoteCalls,
  servedCalls,
} from '../frames/index.js';
import { methods, readOperations, readValues, writeOperations, writeValues } from './calls.js';

const untrackedFields = {
  keys: listOf(fields({ key: bytes, version: varint })),
  ranges: listOf(fields({ span: keySpan, version: varint })),
};
const point = { ballot: varint, version: varint };
const names = { keys: listOf(keyName), spans: listOf(keySpan) };
const expiry: Codec<number | undefined> = {
  write: (body, expiresMs) => body.varint(expiresMs ?? 0),
  read: (body) => body.varint() || undefined,
};
const reads = fields<VersionedReads>({
  ...untrackedFields,
  tracked: orNull(fields({ ...point, ...names })),
  expiresMs: expiry,
});
const turnKeys: Codec<Reads> = fields({
  ...names,
  keys: { write: (body, keys) => names.keys.write(body, [...keys]), read: names.keys.read },
});

/** A field that version 0.1 does not have. */
const absent: Codec<null> = { write: () => undefined, read: () => null };
const untracked = fields<VersionedReads>({
  ...untrackedFields,
  tracked: absent,
  expiresMs: { write: () => undefined, read: () => undefined },
});

/** It becomes part of a key. */
export const transactionName: Codec<string> = {
  write: text.write,
  read: (body) => {
    const name = body.text();
    if (/^[\w-]{0,64}$/.test(name)) return name;
    throw new ThemisError('THEMIS_MESSAGE_INVALID', 'The name of the transaction is malformed.');
  },
};

const operations: Codec<readonly CommandOperation[]> = {
  write: writeOperations,
  // Copied, because they outlive the message.
  read: (body) => {
    return readOperations(body).map((operation) => {
      const key = Buffer.from(operation.key);
      if (operation.type === 'del') return { ...operation, key };
      return { ...operation, key, value: Buffer.from(operation.value) };
    });
  },
};

export const partFields = { reads, operations, ticket: varintOrNull };
const request: Codec<CommitRequest> = fields({ home: varintOrNull, ...partFields });
const untrackedRequest = fields<CommitRequest>({
  home: varintOrNull,
  reads: untracked,
  operations,
  ticket: absent,
});

function writeRead(body: BodyWriter, read: readonly ValueRead[]): void {
  for (const { version, expiresMs } of read) {
    body.varint(version);
    body.varint(expiresMs);
  }
  const values = read.map(({ value }) => value);
  writeValues(body, values);
}

function readRead(body: BodyReader, keys: readonly Uint8Array[]): ValueRead[] {
  const entries = keys.map(() => ({ version: body.varint(), expiresMs: body.varint() }));
  const values = readValues(body, keys.length);
  return entries.map((entry, at) => ({ ...entry, value: values[at] }));
}

const trackRequest: Codec<TrackRequest> = fields({
  keys: listOf(bytes),
  span: orNull(keySpan),
  withVersions: flag,
  keepMs: varint,
});
const trackedHead = fields({
  point: orNull(fields(point)),
  since: varint,
  wallMs: varint,
  lapsedMs: varint,
});

const end: Codec<PartEnd> = fields({ transaction: text, isCommitted: flag });
const shards = listOf(varint);

const calls: CallTable<ShardCommits> = {
  track: {
    method: methods.trackReads,
    takes: [trackRequest],
    gives: {
      write: (body, read) => {
        trackedHead.write(body, read);
        writeRead(body, read.values);
      },
      read: (body, [{ keys }]) => ({ ...trackedHead.read(body), values: readRead(body, keys) }),
    },
  },
  read: {
    method: methods.readForCommit,
    takes: [listOf(bytes)],
    gives: { write: writeRead, read: (body, [keys]) => readRead(body, keys) },
  },
  takeTurn: { method: methods.takeTurn, takes: [turnKeys], gives: varintOrNull },
  leaveTurn: { method: methods.leaveTurn, takes: [varint], gives: nothing },
  checkReads: { method: methods.checkTracked, takes: [reads], gives: nothing },
  prepare: { method: methods.prepareTracked, takes: [transactionName, request], gives: nothing },
  decide: { method: methods.decideCommit, takes: [text, shards], gives: nothing, isWrite: true },
  stage: {
    method: methods.stageCommit,
    takes: [text, varint, shards],
    gives: nothing,
    isWrite: true,
  },
  forget: { method: methods.forgetCommit, takes: [text], gives: nothing },
  areCommitted: { method: methods.areCommitted, takes: [listOf(text)], gives: allOf(flag) },
  areStaged: { method: methods.areStaged, takes: [listOf(text)], gives: allOf(flag) },
  finishAll: { method: methods.finishCommits, takes: [listOf(end)], gives: nothing },
  ask: { method: methods.askVoter, takes: [text, votingMessage], gives: votingAnswer },
  parts: { method: methods.unfinishedCommits, takes: [json()], gives: json() },
  resolve: { method: methods.resolveCommit, takes: [text], gives: json() },
};

type FirstCall = 'areCommitted' | 'areStaged' | 'finishAll' | 'checkReads' | 'prepare';

/** Calls that every node has: for one transaction at a time, and for reads that are not tracked. */
const firstCalls: CallTable<Pick<ShardCommits, FirstCall>> = {
  checkReads: { method: methods.checkReads, takes: [untracked], gives: nothing },
  prepare: {
    method: methods.prepareCommit,
    takes: [transactionName, untrackedRequest],
    gives: nothing,
  },
  areCommitted: { method: methods.isCommitted, takes: [allOf(text)], gives: allOf(flag) },
  areStaged: { method: methods.isStaged, takes: [allOf(text)], gives: allOf(flag) },
  finishAll: { method: methods.finishCommit, takes: [allOf(end)], gives: nothing },
};

export function remoteCommits(answered: Answered, group: number): ShardCommits {
  const begin = (body: BodyWriter): void => body.varint(group);
  const shard = remoteCalls(calls, answered, begin);
  const single = remoteCalls(firstCalls, answered, begin);
  return {
    ...shard,
    track: (wanted) => {
      return orIfUnknown(shard.track(wanted), async () => {
        const values = await shard.read(wanted.keys);
        return { point: null, since: 0, wallMs: 0, lapsedMs: 0, values };
      });
    },
    takeTurn: (keys) => orIfUnknown(shard.takeTurn(keys), async () => null),
    checkReads: (read) => {
      if (read.tracked === null) return single.checkReads(read);
      return orIfUnknown(shard.checkReads(read), otherLeader);
    },
    prepare: (name, part) => {
      if (part.reads.tracked !== null || part.ticket !== null) {
        return orIfUnknown(shard.prepare(name, part), otherLeader);
      }
      if (part.reads.expiresMs === undefined) return single.prepare(name, part);
      return orIfUnknown(shard.prepare(name, part), () => single.prepare(name, part));
    },
    areCommitted: async (transactions) => {
      return (await inOneCall(transactions, shard.areCommitted, single.areCommitted)).flat();
    },
    areStaged: async (transactions) => {
      return (await inOneCall(transactions, shard.areStaged, single.areStaged)).flat();
    },
    finishAll: async (ends) => {
      await inOneCall(ends, shard.finishAll, single.finishAll);
    },
  };
}

export function commitHandlers(commitsAt: (group: number) => ShardCommits): Handlers {
  const commitsOf = (body: BodyReader): ShardCommits => commitsAt(body.varint());
  return { ...servedCalls(calls, commitsOf), ...servedCalls(firstCalls, commitsOf) };
}

function orIfUnknown<T>(call: Promise<T>, instead: () => Promise<T>): Promise<T> {
  return call.catch((error: unknown) => {
    if (!isThemisError(error, 'THEMIS_CALL_UNKNOWN')) throw error;
    return instead();
  });
}

/** A node that does not track reads is not the leader that has tracked these. */
function otherLeader(): never {
  const message =
    'The shard has another leader than at the reads; the transaction has to run again.';
  throw new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
}

async function inOneCall<One, T>(
  all: readonly One[],
  together: (all: readonly One[]) => Promise<T>,
  alone: (one: readonly [One]) => Promise<T>,
): Promise<T[]> {
  if (all.length > 1) {
    try {
      return [await together(all)];
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_CALL_UNKNOWN')) throw error;
    }
  }
  return Promise.all(all.map((one) => alone([one])));
}
