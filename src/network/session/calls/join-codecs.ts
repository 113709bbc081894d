/** Queries with a join, and their answers, as bytes. */
import {
  bytes,
  type Codec,
  fields,
  flag,
  listOf,
  orNull,
  varint,
} from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type {
  JoinedEntry,
  JoinQuery,
  QueryCondition,
  StampedJoin,
} from '../../../storage/state/index.ts';
import type { JoinedRanges, JoinRangesRequest } from '../../../store/contract/index.ts';
import { answerOf } from '../../frames/index.ts';
import { checked, leadersFields, rangesRequest, trailing } from './codecs.ts';

/** Room for an answer of a usual page, in bytes. */
const answerBytes = 4_000;

function upTo(most: number): Codec<number> {
  return checked(varint, (number) => number <= most, `A number of a query is above ${most}.`);
}

const offset = upTo(limits.keyBytesMax);
const entryCount = upTo(limits.tickEntriesMax);
const join = fields<StampedJoin>({ prefix: bytes, pointerAt: offset, stampAt: offset });

export const joinQuery = fields<JoinQuery>({
  gte: bytes,
  lt: bytes,
  reverse: flag,
  limit: entryCount,
  join,
  condition: trailing(fields<QueryCondition>({ key: bytes, value: bytes })),
});

export const joinRequest = fields<JoinRangesRequest>({
  ranges: rangesRequest,
  join,
  recordsMax: entryCount,
  condition: orNull(fields({ shard: varint, key: bytes, value: bytes })),
});

/** Views. */
const entries = orNull(
  listOf<JoinedEntry>({
    write: (body, { key, pointer, record }) => {
      body.blob(key);
      body.blob(pointer);
      flag.write(body, record !== null);
      if (record !== null) body.blob(record);
    },
    read: (body) => ({
      key: body.blob(),
      pointer: body.blob(),
      record: flag.read(body) ? body.blob() : null,
    }),
  }),
);

export const joinedEntries = answerOf(entries, () => answerBytes);

export const joinedRanges = answerOf(
  fields<Required<JoinedRanges>>({ ...leadersFields, entries }),
  () => answerBytes,
);
