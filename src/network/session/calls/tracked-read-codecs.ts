/**
 * The reads of transactions as bytes. An answer repeats neither its keys nor their count, so its
 * decoder takes them from the arguments of the call.
 */

import {
  keySpan,
  type TrackedRead,
  type TrackedScan,
  type TrackRequest,
  type ValueRead,
} from '../../../protocols/transaction/index.ts';
import {
  type BodyReader,
  type BodyWriter,
  type Codec,
  fields,
  flag,
  orNull,
  varint,
  varintOrNull,
} from '../../../runtime/codec/index.ts';
import { answerOf } from '../../frames/index.ts';
import {
  keys,
  keysOnly,
  range,
  readValues,
  trackedPoint,
  withFirstPage,
  writeValues,
} from './codecs.ts';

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

const trackedKeys = fields({ keys, span: orNull(keySpan), withVersions: flag, keepMs: varint });

export const trackRequest: Codec<TrackRequest> = {
  write: (body, request) => {
    const { wallMs } = request;
    trackedKeys.write(body, request);
    if (wallMs === undefined) {
      keysOnly.write(body, request.keysOnly);
    } else {
      flag.write(body, request.keysOnly === true);
      body.varint(wallMs);
    }
  },
  read: (body) => {
    const request = { ...trackedKeys.read(body), keysOnly: keysOnly.read(body) };
    return body.left === 0 ? request : { ...request, wallMs: body.varint() };
  },
};

/** The released layout has a flag before the point. */
const flaggedPoint: Codec<TrackedRead['point']> = {
  write: orNull(trackedPoint).write,
  read: (body) => {
    body.check(flag.read(body), 'a tracked read has no point');
    return trackedPoint.read(body);
  },
};

const trackedHead = fields<Omit<TrackedRead, 'values' | 'cursor'>>({
  point: flaggedPoint,
  since: varint,
  wallMs: varint,
  lapsedMs: varint,
});

export const trackedScan = fields<TrackedScan>({ count: varint, version: varintOrNull, range });
export const trackedPage = withFirstPage(trackedHead);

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
