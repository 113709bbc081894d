/**
 * The keys and values of a collection `c` with an index `i`. All lie in sublevels whose names begin
 * with `$`; tuples are those of the encoding `tuple`.
 *
 *   key                                      value
 *   !$!c                                     the definition, as JSON (definition.ts)
 *   !$c!     tuple of the key                CBOR: [stamp, record]
 *            after a migration               CBOR: [stamp, record, revision, oldest]
 *   !$c$i!   tuple of the fields and key     stamp, tuple of the key
 *   !$c$i!   tuple of the fields, if unique  stamp, tuple of the key
 *   !$c$!i                                   the progress of a build, as JSON
 *   !$c$!$n                                  the progress of the migration to revision n, as JSON
 *   !$c$!$clear$id                           the mark of a long clear, as JSON (clears.ts)
 *   !$c$!$list$id$n                          CBOR: its list n of [key, stamp in hex, expiry]
 *
 * An index with `nulls` writes an empty field as the byte 00 if it sorts first, or else as FE. Such
 * an entry always ends with the key, so it never conflicts in a unique index. An index without
 * `nulls` writes FE, too, for each field but the first. `i` is the stored name (definition.ts).
 *
 * The stamp is 8 random bytes, new with each write: an entry and a record with one stamp are of one
 * commit, and have one expiry. `revision` and `oldest` (record-shape.ts) always take 16 bits.
 * A migration writes `oldest` with the CBOR header of a negative number, which marks its write for
 * watches. Its stamp begins with half of the old stamp, by which a clear recognizes the record.
 */
import { randomFillSync } from 'node:crypto';
import {
  decodeTuple,
  encodeTuple,
  joinedBytes,
  type NullOrder,
  quotedKey,
} from '../../api/level/index.ts';
import {
  assert,
  copyBytes,
  isThemisError,
  KiB,
  MiB,
  messageOf,
  ThemisError,
  toTagged,
  unpooled,
} from '../../runtime/base/index.ts';
import { recordKeyOf, type StampedJoin, stampedRecord } from '../../storage/state/index.ts';
import { cborEncoding, PageDecoder, unusual } from '../common/index.ts';
import { fieldValues, isBeyondPaths, isList, isPath, ownField } from './field-paths.ts';
import { RecordShape, type Revisions, storedCopy } from './record-shape.ts';

export type Fields = Readonly<Record<string, unknown>>;

export interface IndexShape {
  readonly name: string;
  readonly fields: readonly string[];
  readonly unique: boolean;
  /** Undefined leaves out a record whose first field is empty. */
  readonly nulls?: NullOrder | undefined;
  /** Without `nulls`, an empty later field sorts last. Up to 0.6.0 it left its record out. */
  readonly keepsEmpty?: true | undefined;
  /** The name in keys and in the stored definition. Default: `name`. */
  readonly storedName?: string | undefined;
  /** A field with a dot is a path, unless the record has a field of that name. */
  readonly hasPaths?: true | undefined;
}

type IndexNames = Pick<IndexShape, 'name' | 'storedName'>;

export function storedNameOf({ name, storedName = name }: IndexNames): string {
  return storedName;
}

/** The position of an empty field in the entries. */
export function nullOrderOf({ nulls, keepsEmpty }: IndexShape): NullOrder | undefined {
  return keepsEmpty ? 'last' : nulls;
}

/** A record as it is stored, and as a read returns it. */
export interface StoredRecord {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly record: Fields;
}

export const asBuffers = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;
export const definitionsPrefix = '!$!';

/** Watches deliver values up to this length, and every form reads them in transactions. */
const recordBytesMax = 1 * MiB;
/** An entry has its fields and the key, and the store takes keys of 16 KiB. */
const tupleBytesMax = 4 * KiB;
const entriesPerIndexMax = 1_000;

const stampBytes = 8;
/** The headers of CBOR for an array of two, and for 8 bytes. */
const header = Buffer.of(0x82, 0x48);
export const recordStart = header.length + stampBytes;
/** The first byte of a value with revisions: an array of four. */
const revisedHeader = 0x84;
const uint16Header = 0x19;
const negative16Header = 0x39;
const revisionsBytes = 6;
/** The distances of the two numbers, and of the header of `oldest`, from the end of a value. */
const fromEnd = { revision: 5, mark: 3, oldest: 2 } as const;

const random = Buffer.alloc(512 * stampBytes);
let randomUsed = random.length;

/** The next call may overwrite the bytes. */
function newStamp(): Buffer {
  if (randomUsed === random.length) {
    randomFillSync(random);
    randomUsed = 0;
  }
  randomUsed += stampBytes;
  return random.subarray(randomUsed - stampBytes, randomUsed);
}

export class CollectionLayout {
  readonly name: string;
  readonly key: readonly string[];
  readonly definitionKey: Buffer;
  readonly records: Buffer;
  /** Orders the writes whose keys are not known yet. It is never stored. */
  readonly groupKey: Buffer;
  readonly shape: RecordShape;
  /** The option `types`. */
  readonly declaredTypes: ReadonlyMap<string, readonly string[]>;
  /** Leads from entries to their records. */
  readonly join: StampedJoin;
  readonly #prefixes = new Map<string, Buffer>();

  constructor(
    name: string,
    key: readonly string[],
    shape = new RecordShape(),
    declaredTypes = new Map<string, readonly string[]>(),
  ) {
    this.shape = shape;
    this.groupKey = unpooled(`!$${name}$`);
    this.declaredTypes = declaredTypes;
    this.name = name;
    this.key = key;
    this.definitionKey = unpooled(definitionsPrefix + name);
    this.records = unpooled(`!$${name}!`);
    this.join = { prefix: this.records, pointerAt: stampBytes, stampAt: header.length };
  }

  /** All keys but the definition: the records, and then entries and progress. */
  get spans(): { readonly gte: Buffer; readonly lt: Buffer }[] {
    const key = (last: string) => Buffer.from(`!$${this.name}${last}`);
    return [
      { gte: key('!'), lt: key('"') },
      { gte: key('$'), lt: key('%') },
    ];
  }

  entries(index: IndexNames): Buffer {
    const name = storedNameOf(index);
    return this.#prefixes.getOrInsertComputed(name, () => unpooled(`!$${this.name}$${name}!`));
  }

  progressKey(index: IndexNames): Buffer {
    return Buffer.from(`!$${this.name}$!${storedNameOf(index)}`);
  }

  migrationKey(revision: number): Buffer {
    return this.progressKey({ name: `$${revision}` });
  }

  clearKey(id: string): Buffer {
    return this.progressKey({ name: `$clear$${id}` });
  }

  listKey(id: string, at: number): Buffer {
    return this.progressKey({ name: `$list$${id}$${at}` });
  }

  /**
   * A record in the program's shape. Only a snapshot or a watch finds one that needs migrating.
   * Throws THEMIS_COLLECTION_CHANGED, THEMIS_RECORD_INVALID and LEVEL_DECODE_ERROR.
   */
  read(value: Buffer, key: Uint8Array): Fields {
    const revision = revisionOfRecord(value);
    if (revision < this.shape.revision) return this.#readEarlier(value, key);
    const record = recordIn(value, key);
    if (revision === this.shape.revision) return record;
    const { oldest } = revisionsOfRecord(value);
    if (oldest > this.shape.revision) throw lacksMigration(this, oldest);
    return record;
  }

  #readEarlier(value: Buffer, key: Uint8Array): Fields {
    try {
      return storedCopy(this.migratedIn(value, key));
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_RECORD_INVALID')) throw error;
      const head = `An earlier version of a record of ${this.name} cannot reach migration ${this.shape.revision}.`;
      throw new ThemisError(error.code, `${head} ${error.message}`, error.cause, error.hints);
    }
  }

  /** The result of the migrations that a stored record lacks. */
  migratedIn(value: Buffer, key: Uint8Array): Fields {
    const revision = revisionOfRecord(value);
    // Decoded bytes share the memory of their value, and a migration may overwrite them.
    const read = () => recordIn(Buffer.from(value), key);
    if (revision >= this.shape.removed) return this.shape.migrated(read, revision);
    // A value that is no record has no revision either, and needs other advice.
    read();
    throw lacksMigration(this, revision + 1);
  }

  /** The same write in a later revision. It keeps the stamp, which its caller gets as the version. */
  revised({ key, value }: StoredRecord, record: Fields, revisions: Revisions): StoredRecord {
    const stamp = value.subarray(header.length, recordStart);
    return { key, value: framed(stamp, encodedRecord(record), revisions), record };
  }

  /** A record as its migration writes it. Throws THEMIS_RECORD_INVALID. */
  storedByMigration(given: unknown, old: Buffer): StoredRecord {
    const stored = this.stored(given);
    assert(revisionOfRecord(stored.value) > 0, 'a migrated record has revisions');
    stored.value[stored.value.length - fromEnd.mark] = negative16Header;
    old.copy(stored.value, header.length, header.length, header.length + stampBytes / 2);
    return stored;
  }

  /** Throws THEMIS_RECORD_INVALID. */
  stored(given: unknown): StoredRecord {
    const content = encodedRecord(given);
    const value = framed(newStamp(), content, this.shape);
    // Decoded, so that a build and a later write compute the same entries as this write.
    const record = Object(decoded(content, 0, content.length)) as Fields;
    const key = tupleOfFields(
      this.key.map((field) => ownField(record, field)),
      this.records,
      this.key,
    );
    return { key, value, record };
  }

  /** The keys of a record's entries in an index. Throws THEMIS_RECORD_INVALID. */
  entryKeys(index: IndexShape, key: Buffer, record: Fields): Buffer[] {
    const { name, fields, unique, nulls, keepsEmpty } = index;
    let tuples: unknown[][] = [[]];
    for (const field of fields) {
      const value = ownField(record, field) ?? this.#nested(index, record, field);
      const mayBeEmpty = keepsEmpty ? field !== fields[0] : nulls !== undefined;
      if (value === null && !mayBeEmpty) return [];
      if (!isList(value)) {
        for (const tuple of tuples) tuple.push(value);
        continue;
      }
      const parts: unknown[] = [...value].filter((part) => part !== undefined && part !== null);
      if (parts.length === 0 && mayBeEmpty) parts.push(null);
      if (tuples.length * parts.length > entriesPerIndexMax) {
        throw invalidRecord(`has more than ${entriesPerIndexMax} entries in ${name}.`, fields);
      }
      tuples = tuples.flatMap((tuple) => parts.map((part) => [...tuple, part]));
    }
    return tuples.map((tuple) => {
      const head = tupleOfFields(tuple, this.entries(index), fields, index);
      return unique && !tuple.includes(null) ? head : joinedBytes(head, key, this.records.length);
    });
  }

  /** The values of a field that the record itself lacks. Throws THEMIS_RECORD_INVALID. */
  #nested({ name, hasPaths }: IndexShape, record: Fields, field: string): unknown[] | null {
    const values = isPath(field) ? fieldValues(record, field) : [];
    if (values.length > 0) return hasPaths ? values : null;
    if (!isBeyondPaths(record, field)) return null;
    const why =
      `has a value for "${field}" that the index ${name} cannot reach: an index takes only names ` +
      'of fields, joined by dots. Drop that index, and index the plain field or a computed one.';
    throw invalidRecord(why, [field]);
  }

  /** The value of each of a record's entries. */
  pointerTo(key: Buffer, value: Buffer): Buffer {
    return joinedBytes(value.subarray(header.length, recordStart), key, this.records.length);
  }

  /** The key of the record to which an entry points. */
  keyAt(pointer: Buffer): Buffer {
    return recordKeyOf(this.join, pointer);
  }

  /** Whether the entry and the record are of one commit. */
  hasStampOf(pointer: Buffer, value: Buffer | undefined): value is Buffer {
    return stampedRecord(this.join, pointer, value) !== null;
  }
}

/** Throws THEMIS_RECORD_INVALID for a record that no collection with this key can store. */
export function checkStorable(key: readonly string[], record: Fields): void {
  new CollectionLayout('', key).stored(record);
}

function encodedRecord(record: unknown): Buffer {
  const content = cborEncoding.encode(record);
  if (content.length <= recordBytesMax) return content;
  const advice = 'Store a file by db.putStream, and its key in the record.';
  throw invalidRecord(`has ${content.length} bytes, more than 1 MiB. ${advice}`, []);
}

const shortRecord = Buffer.alloc(2 * KiB);
const shortDecoder = new PageDecoder(shortRecord);

/** For a short record, a copy and the decoder of pages cost less than a call of cbor-x. */
function decoded(bytes: Buffer, from: number, to: number): unknown {
  const length = to - from;
  if (length > 0 && length <= shortRecord.length) {
    copyBytes(shortRecord, 0, bytes, from, length);
    shortDecoder.beginPage(length);
    const record = shortDecoder.decode(0, length);
    if (record !== unusual) return record;
  }
  return cborEncoding.decode(bytes.subarray(from, to));
}

function framed(stamp: Buffer, content: Buffer, { revision, oldest }: Revisions): Buffer {
  const end = recordStart + content.length;
  const value = Buffer.allocUnsafe(revision === 0 ? end : end + revisionsBytes);
  copyBytes(value, 0, header, 0, header.length);
  copyBytes(value, header.length, stamp, 0, stampBytes);
  value.set(content, recordStart);
  if (revision === 0) return value;
  value[0] = revisedHeader;
  value[end] = uint16Header;
  value[value.writeUInt16BE(revision, end + 1)] = uint16Header;
  value.writeUInt16BE(oldest, value.length - fromEnd.oldest);
  return value;
}

function tupleOfFields(
  parts: readonly unknown[],
  prefix: Buffer,
  fields: readonly string[],
  index?: IndexShape,
): Buffer {
  let why = 'They have more than 4 KiB.';
  try {
    const bytes = encodeTuple(parts, prefix, index && nullOrderOf(index));
    if (bytes.length - prefix.length <= tupleBytesMax) return bytes;
  } catch (error) {
    why = messageOf(error);
  }
  const where = index === undefined ? '' : ` in the index ${index.name}`;
  throw invalidRecord(
    `cannot be sorted by the values of ${fields.join(', ')}${where}. ${why}`,
    fields,
  );
}

export function invalidRecord(
  why: string,
  fields: readonly string[],
  cause?: unknown,
): ThemisError {
  return new ThemisError('THEMIS_RECORD_INVALID', `The record ${why}`, cause, { fields });
}

/** Adds the record to a refusal: its key, or its index in a `putMany`. Returns other errors. */
export function namingRecord(error: unknown, record: Buffer | number): unknown {
  const codes = ['THEMIS_RECORD_INVALID', 'THEMIS_UNIQUE_CONFLICT', 'THEMIS_VERSION_CONFLICT'];
  if (!isThemisError(error) || !codes.includes(error.code)) return error;
  const { code, message, cause, hints } = error;
  if (typeof record === 'number') {
    return new ThemisError(code, `records[${record}]: ${message}`, cause, { ...hints, record });
  }
  return new ThemisError(code, `${message} Its key is ${keyText(record)}.`, cause, hints);
}

/** The values of a record's key. Null for a key that no collection has written. */
export function keyParts(key: Uint8Array): readonly unknown[] | null {
  try {
    return decodeTuple(Buffer.from(key.subarray(key.indexOf(0x21, 1) + 1)));
  } catch {
    return null;
  }
}

/** A record's key in a message, as `themis collection` takes it: `["ada",7]`. */
export function keyText(key: Uint8Array): string {
  const parts = keyParts(key);
  return parts === null ? quotedKey(key) : JSON.stringify(toTagged(parts));
}

export function lacksMigration({ name }: CollectionLayout, number: number): ThemisError {
  const message =
    `The collection ${name} needs migration ${number}, which this program lacks; ` +
    'run a release that has it.';
  return new ThemisError('THEMIS_COLLECTION_CHANGED', message);
}

/** False for a value that cannot be that of an entry. */
export function isPointer({ length }: Buffer): boolean {
  return length > stampBytes && length <= stampBytes + tupleBytesMax;
}

/** Whether an entry's value and a record's value in one memory are of one commit. */
export function hasStampAt(memory: DataView, pointerAt: number, valueAt: number): boolean {
  const stampAt = valueAt + header.length;
  return (
    memory.getInt32(pointerAt) === memory.getInt32(stampAt) &&
    memory.getInt32(pointerAt + 4) === memory.getInt32(stampAt + 4)
  );
}

/** Where the record of a value ends; -1 unless a program of this revision reads it as it is. */
export function recordEndAt(memory: DataView, from: number, to: number, revision: number): number {
  if (to - from <= recordStart || memory.getUint8(from + 1) !== header[1]) return -1;
  const first = memory.getUint8(from);
  if (first === header[0]) return revision === 0 ? to : -1;
  const isReadable =
    first === revisedHeader &&
    memory.getUint16(to - fromEnd.oldest) <= revision &&
    memory.getUint16(to - fromEnd.revision) >= revision;
  return isReadable ? to - revisionsBytes : -1;
}

export function revisionOfRecord(value: Buffer): number {
  const isRevised = value[0] === revisedHeader && value.length > recordStart + revisionsBytes;
  return isRevised ? value.readUInt16BE(value.length - fromEnd.revision) : 0;
}

/** The number of the migration that wrote the value; undefined for the write of a program. */
export function migrationOfWrite(value: Buffer): number | undefined {
  const revision = revisionOfRecord(value);
  const isMarked = revision > 0 && value[value.length - fromEnd.mark] === negative16Header;
  return isMarked ? revision : undefined;
}

export function revisionsOfRecord(value: Buffer): Revisions {
  const revision = revisionOfRecord(value);
  const oldest = revision === 0 ? 0 : value.readUInt16BE(value.length - fromEnd.oldest);
  return { revision, oldest };
}

export function versionOfRecord(value: Buffer | undefined): string {
  return value === undefined ? 'absent' : value.toString('hex', header.length, recordStart);
}

/** Whether only migrations have written the record since it had this version. */
export function hasVersion(value: Buffer, version: string | undefined): boolean {
  const digits = migrationOfWrite(value) === undefined ? 2 * stampBytes : stampBytes;
  return versionOfRecord(value).slice(0, digits) === version?.slice(0, digits);
}

/**
 * A record as it is stored and indexed, in any revision; programs get `CollectionLayout.read`.
 * Throws LEVEL_DECODE_ERROR if something else than a collection wrote the value.
 */
export function recordIn(value: Buffer, key: Uint8Array): Fields {
  try {
    const isRevised = value[0] === revisedHeader;
    if ((isRevised || value[0] === header[0]) && value[1] === header[1]) {
      const end = isRevised ? value.length - revisionsBytes : value.length;
      return decoded(value, recordStart, end) as Fields;
    }
  } catch (cause) {
    throw foreignValue(key, cause);
  }
  throw foreignValue(key);
}

export function foreignValue(key: Uint8Array, cause?: unknown): ThemisError {
  const message = `The value of ${keyText(key)} is no record; replace it by put, or delete it by del.`;
  return new ThemisError('LEVEL_DECODE_ERROR', message, cause);
}
