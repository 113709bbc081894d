/**
 * Follows the edits of a MANIFEST, and finds the keys whose versions lie in two tables of a level.
 *
 * classic-level's LevelDB may compact the first of those tables without the second (issue 320 of
 * google/leveldb). The newer version then lies below the older one, where a get does not look, and
 * a deletion may be dropped altogether. The addon's LevelDB neither splits nor separates a key.
 */
import { bufferOf, compareKeys } from '../../runtime/base/index.ts';
import type { FileHandle } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { checkLog } from './leveldb-log.ts';
import { LevelDbVersion, type LiveTable, type TableChange } from './leveldb-version.ts';

export class TableBorders {
  readonly #manifest: FileHandle;
  readonly #kernel: Kernel;
  readonly #checkedSequence: number;
  readonly version = new LevelDbVersion((change) => this.#follow(change));
  /** The tables below level 0 that begin with a key, by level and that key. */
  readonly #starts = new Map<string, LiveTable[]>();
  /** Tables whose last key continues in the next table. */
  readonly #split = new Set<LiveTable>();
  #readBytes = 0;
  #failure: string | null = null;

  /** Split keys up to `checkedSequence` are harmless, because they were written again since. */
  constructor(manifest: FileHandle, kernel: Kernel, checkedSequence: number) {
    this.#manifest = manifest;
    this.#kernel = kernel;
    this.#checkedSequence = checkedSequence;
  }

  /**
   * Reads the new edits. Returns why reads may be wrong, or null. LevelDB writes an edit before it
   * takes effect, so null also vouches for every read that has ended.
   */
  update(): string | null {
    const [from, to] = [this.#readBytes, this.#manifest.size()];
    if (from === to || this.#failure !== null) return this.#failure;
    const apply = (record: Uint8Array): void => {
      const problem = this.version.apply(record);
      this.#failure ??= problem;
    };
    const verdict = checkLog(this.#manifest, this.#kernel, apply, { from, to });
    if (verdict.kind === 'damaged') this.#failure ??= verdict.why;
    this.#readBytes = verdict.kind === 'sound' ? to : verdict.offset;
    return this.#failure;
  }

  /** The keys that are split at the last update, ascending. */
  get splitKeys(): Uint8Array[] {
    return [...this.#split].map(({ last }) => last).sort(compareKeys);
  }

  close(): void {
    this.#manifest.close();
  }

  #follow({ removed, added }: TableChange): void {
    for (const table of removed) this.#changeStarts(table, (all) => all.filter((t) => t !== table));
    for (const table of removed) {
      if (this.#split.delete(table) && this.#isSplit(table)) {
        this.#failure ??= `a compaction has separated the versions of a key in table ${table.number}`;
      }
    }
    for (const table of added) this.#changeStarts(table, (all) => [...all, table]);
    for (const table of [...this.#split, ...added]) {
      if (this.#isSplit(table)) this.#split.add(table);
      else this.#split.delete(table);
    }
  }

  #isSplit(table: LiveTable): boolean {
    if (table.level === 0 || table.lastSequence <= this.#checkedSequence) return false;
    const following = this.#starts.get(borderName(table.level, table.last));
    return following?.some((other) => other !== table) === true;
  }

  #changeStarts(table: LiveTable, change: (tables: LiveTable[]) => LiveTable[]): void {
    const name = borderName(table.level, table.first);
    const tables = change(this.#starts.get(name) ?? []);
    if (tables.length === 0) this.#starts.delete(name);
    else this.#starts.set(name, tables);
  }
}

function borderName(level: number, key: Uint8Array): string {
  return `${level}:${bufferOf(key).toString('latin1')}`;
}
