/**
 * Arguments and answers of reads, writes, watches and large values as bytes. A codec returns copies
 * unless its comment says that it returns views of the message.
 */
import {
  keySpan,
  type TrackedPoint,
  type TransactionOperation,
} from '../../../protocols/transaction/index.ts';
import { freeHandedOver, type KeyRange, malformed } from '../../../runtime/base/index.ts';
import {
  allOf,
  type BodyReader,
  type BodyWriter,
  bodyOf,
  bytes,
  type Codec,
  fields,
  flag,
  jsonBody,
  kindsOf,
  lastBytes,
  listOf,
  orNull,
  retainable,
  varint,
  varintOrNull,
} from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { ByteRange, RepairRequest } from '../../../storage/blob/index.ts';
import {
  asInternal,
  BlobReference,
  type MaybeInternal,
  type StoreEntry,
} from '../../../storage/state/index.ts';
import {
  type KeyRead,
  type KeyRequest,
  type KeyTotals,
  type LeaderClaim,
  type RangeLeader,
  type RangeLeaders,
  type RangesRequest,
  type ReadPoint,
  repairSteps,
  type ShardCut,
  type SlotPage,
  type ValuesRead,
  type ValuesRequest,
} from '../../../store/contract/index.ts';
import {
  type ChangePage,
  type FeedPosition,
  type FollowedPage,
  PageCommands,
  type SpanEdit,
} from '../../../store/watch/index.ts';
import type { WriteOperation } from '../../../store/writes/index.ts';
import { type AnswerCodec, answerOf, orDone } from '../../frames/index.ts';

/** A last argument that may be left out. */
export function trailing<T>({ write, read }: Codec<T>): Codec<T | undefined> {
  return {
    write: (body, value) => {
      if (value !== undefined) write(body, value);
    },
    read: (body) => (body.left === 0 ? undefined : read(body)),
  };
}

/** A last argument that is written only when it is true. */
export const trailingFlag: Codec<boolean> = {
  write: (body, isSet) => {
    if (isSet) body.u8(1);
  },
  read: (body) => body.left > 0 && flag.read(body),
};

/** A last argument: the answer may have empty values. */
export const keysOnly: Codec<boolean | undefined> = {
  write: (body, isSet) => trailingFlag.write(body, isSet === true),
  read: (body) => trailingFlag.read(body) || undefined,
};

/** Throws THEMIS_MESSAGE_INVALID with `message` when it reads a value that is not valid. */
export function checked<T>(
  { write, read }: Codec<T>,
  isValid: (value: T) => boolean,
  message: string,
): Codec<T> {
  return {
    write,
    read: (body) => {
      const value = read(body);
      if (isValid(value)) return value;
      throw malformed(message);
    },
  };
}

/** One byte: the index of the name. */
export function oneOf<const Name>(names: readonly Name[], unknownMessage: string): Codec<Name> {
  return {
    write: (body, name) => body.u8(names.indexOf(name)),
    read: (body) => {
      const name = names[body.u8()];
      if (name === undefined) throw malformed(unknownMessage);
      return name;
    },
  };
}

/** A view of the bytes that end the body. */
export const lastView: Codec<Buffer, Uint8Array> = {
  write: (body, value) => body.rest(value),
  read: (body) => body.rest(),
};

/** A view of bytes that are prefixed with their length. */
export const view: Codec<Uint8Array> = { write: bytes.write, read: (body) => body.blob() };

export const keys = listOf(bytes);

/** `keys` as views. */
export const keyViews = listOf(view);

/** Milliseconds since 1970, or 0 for no expiry. */
export const expiry: Codec<number | undefined> = {
  write: (body, expiresMs) => body.varint(expiresMs ?? 0),
  read: (body) => body.varint() || undefined,
};

/** One more than the count, or 0 for a count that no store reaches. */
export const countLimit: Codec<number> = {
  write: (body, limit) => varintOrNull.write(body, limit < Number.MAX_SAFE_INTEGER ? limit : null),
  read: (body) => varintOrNull.read(body) ?? Number.POSITIVE_INFINITY,
};

const bounds = ['gte', 'gt', 'lte', 'lt'] as const;
const reverseFlag = 1 << bounds.length;
const skipsLostFlag = 0x20;
/** Like the argument `keysOnly`. */
const keysOnlyFlag = 0x40;
/** Marks a range or an operation as internal traffic. */
const internalFlag = 0x80;

function internalFlagOf({ isInternal }: MaybeInternal): number {
  return isInternal === true ? internalFlag : 0;
}

function marked<T extends object>(flags: number, read: T): T {
  return (flags & internalFlag) === 0 ? read : asInternal(read);
}

export const range: Codec<KeyRange, KeyRange & MaybeInternal> = {
  write: (body, written) => {
    let flags = (written.reverse === true ? reverseFlag : 0) | internalFlagOf(written);
    if (written.keysOnly === true) flags |= keysOnlyFlag;
    if (written.skipsLost === true) flags |= skipsLostFlag;
    for (const [at, bound] of bounds.entries()) if (written[bound] !== undefined) flags |= 1 << at;
    body.u8(flags);
    for (const bound of bounds) {
      const key = written[bound];
      if (key !== undefined) body.blob(key);
    }
  },
  read: (body) => {
    const flags = body.u8();
    const read: { -readonly [Bound in keyof KeyRange]: KeyRange[Bound] } = {};
    for (const [at, bound] of bounds.entries()) {
      if ((flags & (1 << at)) !== 0) read[bound] = bytes.read(body);
    }
    if ((flags & reverseFlag) !== 0) read.reverse = true;
    if ((flags & keysOnlyFlag) !== 0) read.keysOnly = true;
    if ((flags & skipsLostFlag) !== 0) read.skipsLost = true;
    return marked(flags, read);
  },
};

export const rangeOrKeys: Codec<KeyRange | readonly Uint8Array[]> = {
  write: (body, what) => {
    const isList = Array.isArray(what);
    flag.write(body, isList);
    if (isList) keys.write(body, what);
    else range.write(body, what as KeyRange);
  },
  read: (body) => (body.u8() === 0 ? range.read(body) : keys.read(body)),
};

const readPoints = { newest: 0, held: 1, applied: 2 } as const;

export const point: Codec<ReadPoint> = {
  write: (body, at) => {
    body.u8(readPoints[at.kind]);
    if (at.kind === 'held') body.varint(at.version);
    if (at.kind === 'applied') body.varint(at.from);
  },
  read: (body) => {
    switch (body.u8()) {
      case readPoints.newest:
        return { kind: 'newest' };
      case readPoints.held:
        return { kind: 'held', version: body.varint() };
      case readPoints.applied:
        return { kind: 'applied', from: body.varint() };
      default:
        throw malformed('A read names no version that there is.');
    }
  },
};

const putFlag = 1;
const expiresFlag = 2;

/** Views. A manifest is read as a plain put, unless `operationsWithManifests` marks it. */
export const operations: Codec<
  TransactionOperation[],
  readonly (WriteOperation & MaybeInternal)[]
> = {
  write: (body, all) => {
    body.varint(all.length);
    for (const operation of all) {
      const { type, key, expiresMs } = operation;
      const isTimed = type !== 'del' && expiresMs !== undefined;
      const flags = (type === 'del' ? 0 : putFlag) | (isTimed ? expiresFlag : 0);
      body.u8(flags | internalFlagOf(operation));
      body.blob(key);
      if (type !== 'del') body.blob(operation.value);
      if (isTimed) body.varint(expiresMs);
    }
  },
  read: (body) => {
    const all: TransactionOperation[] = [];
    for (let left = body.varint(); left > 0; left--) {
      const flags = body.u8();
      const key = body.blob();
      if ((flags & putFlag) === 0) {
        all.push(marked(flags, { type: 'del', key }));
        continue;
      }
      const value = body.blob();
      const expiresMs = (flags & expiresFlag) === 0 ? undefined : body.varint();
      all.push(marked(flags, { type: 'put', key, value, expiresMs }));
    }
    return all;
  },
};

/** Views. After the operations, the indexes of those whose value is a manifest end the body. */
export const operationsWithManifests: Codec<readonly WriteOperation[]> = {
  write: (body, all) => {
    operations.write(body, all);
    for (const [at, { type }] of all.entries()) if (type === 'blob') body.varint(at);
  },
  read: (body) => {
    const all = operations.read(body);
    const manifests = new Set(allOf(varint).read(body));
    return all.map((one, at) => {
      return one.type === 'put' && manifests.has(at) ? { ...one, type: 'blob' } : one;
    });
  },
};

/** Each value follows one more than its length; 0 stands for a missing key. */
export function writeValues(body: BodyWriter, all: readonly (Uint8Array | undefined)[]): void {
  for (const value of all) {
    body.varint(value === undefined ? 0 : value.length + 1);
    if (value !== undefined) body.rest(value);
  }
}

export function readValues(body: BodyReader, count: number): (Buffer | undefined)[] {
  const all: (Buffer | undefined)[] = [];
  for (let i = 0; i < count; i++) {
    const length = body.varint();
    all.push(length === 0 ? undefined : retainable(body.take(length - 1)));
  }
  return all;
}

/** The keys of a call that has one list among its arguments. */
function keysIn(asked: readonly unknown[]): readonly Uint8Array[] {
  return asked.find(Array.isArray) as readonly Uint8Array[];
}

export const values = answerOf({
  write: writeValues,
  read: (body, asked) => readValues(body, keysIn(asked).length),
});

export const valueOrNone = orDone<Buffer, Uint8Array, undefined>(undefined, {
  encode: (value) => value,
  decode: (body) => retainable((body as BodyReader).rest()),
});

export const yesOrNo: AnswerCodec<boolean> = orDone(false, answerOf(flag));

const manifestFlag = 1;

/** Views. */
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
    const stored = body.blob();
    const value = (flags & manifestFlag) === 0 ? stored : new BlobReference(stored);
    return (flags & expiresFlag) === 0 ? [key, value] : [key, value, body.varint()];
  },
};

export const entries = allOf(entry);

/** ServedCursor encodes a page itself, to stop at a size. The end of the cursor is `done`. */
export const cursorPage: AnswerCodec<StoreEntry[], Uint8Array | undefined> = {
  encode: (page) => page,
  decode: (body) => (body === null ? [] : entries.read(body)),
};

export const trackedPoint = fields<TrackedPoint>({ ballot: varint, version: varint });

export const rangesRequest = fields<RangesRequest>({
  range,
  count: varint,
  leadsAll: flag,
  shards: listOf(fields({ shard: varint, since: orNull(trackedPoint), confirms: flag })),
  promisesOf: listOf(varint),
});

/** Replaces the cursor of an opened range in its answer. */
export interface FirstPage<Page> {
  /** `whole`: the page has all entries of the range, and the node has closed the cursor. */
  readonly state: 'refused' | 'whole' | 'open';
  readonly page: Page;
}

const cursorState = oneOf(['refused', 'whole', 'open'], 'The state of the cursor is unknown.');

export function withFirstPage<Head>(head: Codec<Head>) {
  return answerOf<Head & FirstPage<StoreEntry[]>, Head & FirstPage<Uint8Array>>({
    write: (body, answer) => {
      head.write(body, answer);
      cursorState.write(body, answer.state);
      body.rest(answer.page);
    },
    read: (body) => ({
      ...head.read(body),
      state: cursorState.read(body),
      page: entries.read(body),
    }),
  });
}

export const witnessAnswers = listOf(
  orNull(fields({ incarnation: varint, boot: varint, ballot: varint })),
);

const claimFields = {
  isConfirmed: flag,
  ballot: varint,
  voters: listOf(fields({ node: varint, incarnation: varint, boot: varint })),
};
const claim = fields<LeaderClaim>(claimFields);

export const valuesRequest = fields<ValuesRequest>({ keysOnly: flag, confirms: flag });
export const valuesRead = answerOf<ValuesRead, ValuesRead>({
  write: (body, read) => {
    claim.write(body, read);
    writeValues(body, read.values);
  },
  read: (body, asked) => {
    return { ...claim.read(body), values: readValues(body, keysIn(asked).length) };
  },
});

export const keyRequest = fields<KeyRequest>({ isEntry: flag, confirms: flag });
export const keyRead = fields<KeyRead>({
  ...claimFields,
  version: varint,
  expiresMs: varint,
  value: {
    write: (body, value) => {
      flag.write(body, value !== undefined);
      if (value === undefined) return;
      body.rest(value);
      freeHandedOver(value);
    },
    read: (body) => (flag.read(body) ? retainable(body.rest()) : undefined),
  },
});
export const leadersFields = {
  leaders: listOf(fields<RangeLeader>({ ...claimFields, version: varint })),
  witnessed: witnessAnswers,
};
export const rangesAnswer = withFirstPage(fields<Required<RangeLeaders>>(leadersFields));

export const pausedAt = fields({ version: varint, hasTransactions: flag });
export const sessionPosition = fields({ client: varint, newest: varint });
export const slotPage = fields<SlotPage>({ upTo: orNull(bytes), entries });

export const shardCuts = listOf(
  fields<Omit<ShardCut, 'laterEntries' | 'node' | 'heldMs'>>({
    shard: varint,
    version: varint,
    laterKeys: keys,
  }),
);

export interface SpaceRequest {
  readonly kind: 'size' | 'compact' | 'totals';
  readonly start: Uint8Array;
  readonly end: Uint8Array;
}

export const spaceRequest = fields<SpaceRequest>({
  kind: oneOf(['size', 'compact', 'totals'], 'No call about space.'),
  start: bytes,
  end: bytes,
});

/** A number for `size`, nothing for `compact`, JSON for `totals`. */
export const spaceAnswer: AnswerCodec<number | undefined | KeyTotals> = orDone(undefined, {
  encode: (answer: number | KeyTotals) => {
    return typeof answer === 'number' ? bodyOf((body) => body.varint(answer)) : jsonBody(answer);
  },
  decode: (body, [, request]) => {
    return ((request as SpaceRequest).kind === 'size' ? body?.varint() : body?.json()) as never;
  },
});

const commandList = listOf(fields({ version: varint, end: varint }));

/** Its memory is a view. */
const changePage = fields<Omit<ChangePage, 'hasLarge'>>({
  upTo: varint,
  position: varintOrNull,
  commands: {
    write: (body, commands) => commandList.write(body, [...commands]),
    read: (body) => PageCommands.of(commandList.read(body)),
  },
  memory: lastView,
});

/** Room for the fields before the memory of a page, in bytes. */
const pageHeadBytes = 256;

export const changes = answerOf(changePage, ({ memory }) => memory.length + pageHeadBytes);

export const followedChanges = answerOf(
  fields<FollowedPage>({ after: varint, page: changePage }),
  ({ page }) => page.memory.length + pageHeadBytes,
);

export const feedPosition = fields<FeedPosition>({ after: varint, position: varintOrNull });

export const spanEdit = fields<SpanEdit>({
  removed: listOf(varint),
  added: listOf(fields({ number: varint, span: keySpan })),
});

/** The start, and one more than the end or 0 for none. */
export const byteRange: Codec<ByteRange> = {
  write: (body, { start = 0, end }) => {
    body.varint(start);
    body.varint(end === undefined ? 0 : Math.min(end + 1, Number.MAX_SAFE_INTEGER));
  },
  read: (body) => {
    const start = body.varint();
    const end = varintOrNull.read(body);
    return end === null ? { start } : { start, end };
  },
};

export const repairRequest = kindsOf<RepairRequest>(
  { survey: {}, scrub: {}, key: { key: lastBytes } },
  0,
  () => malformed('The kind of repair is unknown.'),
);

export const repairStep = oneOf(repairSteps, 'The step of the repair is unknown.');
export const repairPosition = fields({ after: varint, value: varint, stripes: varint });
export const repairFence = fields({ group: varint, ballot: varint });

const fragmentFields = { blob: varint, stripe: varint, number: varint };
export const fragmentName = fields(fragmentFields);
export const expectedFragment = fields({ ...fragmentFields, digest: varint });

/** The length of a sealed fragment. */
export const fragmentBytes = checked(varint, (length) => length > 0, 'A fragment has no bytes.');

const blobExtents = listOf(fields({ blob: varint, stripes: varint, width: varint }));

/**
 * A node deletes at most `surveyBatch` values in one call, and as many fragments as the longest
 * manifest lists; a survey finds the others. More are not malformed: a stream that was too long for
 * a manifest leaves them.
 */
export const removedBlobs: typeof blobExtents = {
  write: blobExtents.write,
  read: (body) => {
    let fragmentsLeft = limits.manifestBytesMax / Uint32Array.BYTES_PER_ELEMENT;
    const extents = blobExtents.read(body).slice(0, limits.surveyBatch);
    return extents.map(({ blob, stripes: asked, width }) => {
      if (width === 0 || width > limits.shardsMax) {
        throw malformed(`No stripe has ${width} fragments.`);
      }
      const stripes = Math.min(asked, Math.floor(fragmentsLeft / width));
      fragmentsLeft -= stripes * width;
      return { blob, stripes, width };
    });
  },
};
