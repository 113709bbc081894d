/**
 * The live files of a LevelDB folder: the sum of the version edits in its MANIFEST.
 *
 *   edit = (varint tag, fields)...
 *   1 comparator      length, name         5 compact pointer   level, length, key
 *   2 log number      number               6 deleted file      level, number
 *   3 next file       number               7 new file          level, number, bytes,
 *   4 last sequence   number                                   length, smallest, length, largest
 *   9 previous log    number
 */
import { type ByteReader, tryRead } from '../../runtime/base/index.ts';
import { parseInternalKey } from './leveldb-block.ts';

const comparatorName = 'leveldb.BytewiseComparator';

const tags = {
  comparator: 1,
  logNumber: 2,
  nextFile: 3,
  lastSequence: 4,
  compactPointer: 5,
  deletedFile: 6,
  newFile: 7,
  previousLog: 9,
} as const;

export interface LiveTable {
  readonly level: number;
  readonly number: number;
  readonly bytes: number;
  /** Its lowest and its highest key. */
  readonly first: Uint8Array;
  readonly last: Uint8Array;
  /** Sequence number of its last entry. */
  readonly lastSequence: number;
}

/** In the table's file, its parity may follow these bytes. */
export type NamedTable = Pick<LiveTable, 'number' | 'bytes'>;

/** The effect of one edit. A table that moves between levels is in both lists. */
export interface TableChange {
  readonly removed: LiveTable[];
  readonly added: LiveTable[];
}

/** The sum of the edits so far. */
export class LevelDbVersion {
  /** Logs below this number are not replayed; null until an edit names it. */
  logNumber: number | null = null;
  previousLog = 0;
  /** Sequence number of the newest write at the last edit; null until an edit sets it. */
  lastSequence: number | null = null;
  #nextFile: number | null = null;
  /** By `level:number`: a file that moves between levels is deleted and added in one edit. */
  readonly #tables = new Map<string, LiveTable>();
  readonly #onChange: ((change: TableChange) => void) | undefined;

  constructor(onChange?: (change: TableChange) => void) {
    this.#onChange = onChange;
  }

  /** Applies one edit; returns its problem, or null. */
  apply(record: Uint8Array): string | null {
    const change: TableChange = { removed: [], added: [] };
    const problem = tryRead(record, (reader) => {
      while (reader.left > 0) {
        const why = this.#field(reader.varint(), reader, change);
        if (why !== null) return why;
      }
      return null;
    });
    if (problem !== null) return problem ?? 'a version edit is cut short';
    for (const table of change.added) this.#tables.set(`${table.level}:${table.number}`, table);
    this.#onChange?.(change);
    return null;
  }

  /** The first required field that the MANIFEST lacks, or null. */
  missing(): string | null {
    if (this.logNumber === null) return 'it never names a log';
    if (this.#nextFile === null) return 'it never names the next file';
    return this.lastSequence === null ? 'it never names a sequence' : null;
  }

  get liveTables(): LiveTable[] {
    return [...this.#tables.values()];
  }

  #field(tag: number, reader: ByteReader, change: TableChange): string | null {
    switch (tag) {
      case tags.comparator: {
        const name = Buffer.from(reader.blob()).toString('latin1');
        return name === comparatorName ? null : `its comparator is ${name}`;
      }
      case tags.logNumber:
        this.logNumber = reader.varint();
        return null;
      case tags.nextFile:
        this.#nextFile = reader.varint();
        return null;
      case tags.lastSequence:
        this.lastSequence = reader.varint();
        return null;
      case tags.compactPointer:
        reader.varint();
        reader.blob();
        return null;
      case tags.deletedFile: {
        const name = `${reader.varint()}:${reader.varint()}`;
        const table = this.#tables.get(name);
        if (table !== undefined) change.removed.push(table);
        this.#tables.delete(name);
        return null;
      }
      case tags.newFile: {
        const level = reader.varint();
        const table = { number: reader.varint(), bytes: reader.varint() };
        const first = parseInternalKey(reader.blob()).key;
        const { key: last, sequence: lastSequence } = parseInternalKey(reader.blob());
        change.added.push({ ...table, level, first, last, lastSequence });
        return null;
      }
      case tags.previousLog:
        this.previousLog = reader.varint();
        return null;
      default:
        return `a version edit has the unknown tag ${tag}`;
    }
  }
}
