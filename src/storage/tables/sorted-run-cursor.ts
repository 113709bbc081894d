/** Reads the entries of a LevelDB folder's tables in the order of their keys, level by level. */
import { compareKeys, must } from '../../runtime/base/index.ts';
import type { FileHandle } from '../../runtime/io/index.ts';
import { blockEntries, type DataBlock, dataBlocks, type TableEntry } from './leveldb-table.ts';
import type { LiveTable } from './leveldb-version.ts';
import { tablesDamaged } from './state-damage.ts';
import type { FolderFiles } from './state-note.ts';
import { tableName } from './table-repair.ts';

/** In the order of a get: each table of level 0, the newest first, and then each level. */
export function sortedRuns(tables: readonly LiveTable[]): LiveTable[][] {
  const levels: LiveTable[][] = [];
  for (const table of tables) levels[table.level] ??= [];
  for (const table of tables) levels[table.level]?.push(table);
  const [top = [], ...lower] = levels;
  const byKey = (a: LiveTable, b: LiveTable): number =>
    compareKeys(a.last, b.last) || b.lastSequence - a.lastSequence;
  return [
    ...top.sort((a, b) => b.number - a.number).map((table) => [table]),
    ...lower.filter((level) => level !== undefined).map((level) => level.sort(byKey)),
  ];
}

/** Reads forward through tables that do not overlap, and only the blocks that a seek reaches. */
export class SortedRunCursor {
  readonly #folder: string;
  readonly #files: FolderFiles;
  /** Each of the three lists is reversed, so that its next item is its last. */
  readonly #tables: LiveTable[];
  #table: { readonly live: LiveTable; readonly file: FileHandle; blocks: DataBlock[] } | null =
    null;
  #entries: TableEntry[] = [];

  constructor(folder: string, tables: readonly LiveTable[], files: FolderFiles) {
    this.#folder = folder;
    this.#files = files;
    this.#tables = tables.toReversed();
  }

  /** The newest version of the first key at or above `key`. Keys of calls never descend. */
  seek(key: Uint8Array): TableEntry | undefined {
    for (;;) {
      const entry = this.#entries.at(-1);
      if (entry !== undefined && compareKeys(entry.key, key) >= 0) return entry;
      if (entry !== undefined) this.#entries.pop();
      else if (!this.#readBlock(key) && !this.#openTable(key)) return undefined;
    }
  }

  /** The version or key after the entry that the last call has returned. */
  next(): TableEntry | undefined {
    const passed = this.#entries.pop();
    return passed && this.seek(passed.key);
  }

  /** The table of the entry that the last call has returned. */
  get table(): LiveTable {
    return must(this.#table, 'an entry was read').live;
  }

  close(): void {
    this.#table?.file.close();
    this.#table = null;
  }

  #readBlock(key: Uint8Array): boolean {
    if (this.#table === null) return false;
    const { live, file, blocks } = this.#table;
    const block = popUntil(blocks, ({ bound }) => compareKeys(bound, key) >= 0);
    if (block === undefined) return false;
    this.#entries = sound(blockEntries(file, this.#files.kernel, block), tableName(live)).reverse();
    return true;
  }

  #openTable(key: Uint8Array): boolean {
    this.close();
    const table = popUntil(this.#tables, ({ last }) => compareKeys(last, key) >= 0);
    if (table === undefined) return false;
    const name = tableName(table);
    const file = this.#files.fileSystem.open(`${this.#folder}/${name}`, { access: 'read' });
    this.#table = { live: table, file, blocks: [] };
    this.#table.blocks = sound(dataBlocks(file, this.#files.kernel, table), name).reverse();
    return true;
  }
}

function popUntil<T>(items: T[], isWanted: (item: T) => boolean): T | undefined {
  for (;;) {
    const item = items.pop();
    if (item === undefined || isWanted(item)) return item;
  }
}

function sound<T>(read: T | null, table: string): T {
  if (read !== null) return read;
  throw tablesDamaged(`The table ${table} is damaged.`, [table]);
}
