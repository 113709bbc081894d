/** Commits over several shards, of which one is behind a connection: both ends. */
import { isThemisError } from '../base/index.js';
import {
  type Answered,
  allOf,
  type BodyReader,
  type BodyWriter,
  bytes,
  type CallTable,
  type Codec,
  fields,
  flag,
  type Handlers,
  json,
  listOf,
  nothing,
  remoteCalls,
  servedCalls,
  text,
  varint,
  varintOrNull,
} from '../frames/index.js';
import {
  type CommandOperation,
  type CommitRequest,
  keySpan,
  type PartEnd,
  type ShardCommits,
  type ValueRead,
  type VersionedReads,
  votingAnswer,
  votingMessage,
} from '../transaction/index.js';
import { methods, readOperations, readValues, writeOperations, writeValues } from './calls.js';

const reads: Codec<VersionedReads> = fields({
  keys: listOf(fields({ key: bytes, version: varint })),
  ranges: listOf(fields({ span: keySpan, version: varint })),
});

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

const request: Codec<CommitRequest> = fields({ home: varintOrNull, reads, operations });

/** The answer omits the keys, which the caller has. */
const valuesRead = {
  write: (body: BodyWriter, read: readonly ValueRead[]): void => {
    for (const { version, expiresMs = 0 } of read) {
      body.varint(version);
      body.varint(expiresMs);
    }
    const values = read.map(({ value }) => value);
    writeValues(body, values);
  },
  read: (body: BodyReader, [keys]: readonly [readonly Uint8Array[]]): ValueRead[] => {
    const entries = keys.map((key) => {
      const version = body.varint();
      const expiresMs = body.varint();
      return { key, version, expiresMs: expiresMs === 0 ? undefined : expiresMs };
    });
    const values = readValues(body, keys.length);
    return entries.map((entry, at) => ({ ...entry, value: values[at] }));
  },
};

const end: Codec<PartEnd> = fields({ transaction: text, isCommitted: flag });
const shards = listOf(varint);

const calls: CallTable<ShardCommits> = {
  read: { method: methods.readForCommit, takes: [listOf(bytes)], gives: valuesRead },
  checkReads: { method: methods.checkReads, takes: [reads], gives: nothing },
  prepare: { method: methods.prepareCommit, takes: [text, request], gives: nothing },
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

/** The same for one transaction: nodes of version 0.1 have no other calls. */
const singleCalls: CallTable<Pick<ShardCommits, 'areCommitted' | 'areStaged' | 'finishAll'>> = {
  areCommitted: { method: methods.isCommitted, takes: [allOf(text)], gives: allOf(flag) },
  areStaged: { method: methods.isStaged, takes: [allOf(text)], gives: allOf(flag) },
  finishAll: { method: methods.finishCommit, takes: [allOf(end)], gives: nothing },
};

export function remoteCommits(answered: Answered, group: number): ShardCommits {
  const begin = (body: BodyWriter): void => body.varint(group);
  const shard = remoteCalls(calls, answered, begin);
  const single = remoteCalls(singleCalls, answered, begin);
  return {
    ...shard,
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
  return { ...servedCalls(calls, commitsOf), ...servedCalls(singleCalls, commitsOf) };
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
