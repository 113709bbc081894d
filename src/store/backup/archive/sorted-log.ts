/**
 * Sorts commands into runs, in bounded memory. The runs that do not fit go to a temporary folder,
 * encrypted with a key that only this process has.
 */
import { randomBytes } from 'node:crypto';
import {
  type CommandOperation,
  isInRange,
  nameOf,
  readCommand,
} from '../../../protocols/transaction/index.ts';
import type { KeyRange } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  makeTemporaryFolder,
  objectFolder,
  removeFolder,
  systemFailure,
} from '../../../runtime/io/index.ts';
import { belongsToData, lapsedCount } from '../../../storage/state/index.ts';
import { ArchiveObjects } from './archive-objects.ts';
import {
  commandsIn,
  mergedRuns,
  readRun,
  type SortedRun,
  type StoredSortedRun,
  writeRun,
} from './sorted-runs.ts';

/** Heap bytes of an operation, in addition to its key and value. */
const operationOverheadBytes = 320;
/** This many stored runs of one level are merged into one run of the next level. */
const fanIn = 8;
/** A merge holds three parts of each stored run. */
const partBytes = limits.archiveSortBytes / 64;
const pageEntries = 4_096;

export class SortedLog {
  readonly #range: KeyRange | null;
  readonly #bytesMax: number;
  #operations = new Map<string, CommandOperation>();
  #sorted: CommandOperation[] | null = null;
  #bytes = 0;
  #scratch: ArchiveObjects | null = null;
  /** Oldest first. */
  readonly #stored: { readonly run: StoredSortedRun; readonly level: number }[] = [];
  #written = 0;

  /** `range`: the keys to keep; null for all. */
  constructor(range: KeyRange | null, bytesMax: number) {
    this.#range = range;
    this.#bytesMax = bytesMax;
  }

  async add(commands: Uint8Array): Promise<void> {
    if (this.#bytes > this.#bytesMax) await this.#spill();
    this.#sorted = null;
    this.#bytes += commands.length;
    for (const command of commandsIn(commands)) this.#addCommand(command);
  }

  /** Oldest first; each call reads them anew. */
  runs(range: KeyRange): SortedRun[] {
    const scratch = this.#scratch;
    const stored =
      scratch === null ? [] : this.#stored.map(({ run }) => readRun(scratch, run, range));
    return [...stored, this.#inMemory()];
  }

  async close(): Promise<void> {
    if (this.#scratch !== null) await removeFolder(this.#scratch.location);
  }

  #addCommand(command: Uint8Array): void {
    const operations = readCommand(command, 0);
    const [first] = operations;
    // Apply only the certain deletions of an expiry. The other values keep their expiry time.
    const isExpiry = first?.type === 'del' && first.expiresMs !== undefined;
    const lapsed = isExpiry ? operations.slice(1, 1 + (lapsedCount(command) ?? 0)) : null;
    for (const operation of lapsed?.map(({ key }) => ({ type: 'del', key }) as const) ??
      operations) {
      const name = nameOf(operation.key);
      if (!belongsToData(operation.key)) continue;
      if (this.#range !== null && !isInRange(name, this.#range)) continue;
      const { size } = this.#operations;
      if (this.#operations.set(name, operation).size > size) this.#bytes += operationOverheadBytes;
    }
  }

  async *#inMemory(): SortedRun {
    const operations = this.#operations;
    this.#sorted ??= [...operations.keys()]
      .sort()
      .map((name) => operations.get(name) as CommandOperation);
    const sorted = this.#sorted;
    for (let at = 0; at < sorted.length; at += pageEntries)
      yield sorted.slice(at, at + pageEntries);
  }

  async #spill(): Promise<void> {
    try {
      await this.#store(this.#inMemory(), 0);
    } catch (error) {
      throw systemFailure('Sorting the log of the archive in the temporary folder (TMPDIR)', error);
    }
    this.#operations = new Map();
    this.#bytes = 0;
  }

  async #store(run: SortedRun, level: number): Promise<void> {
    this.#scratch ??= await newScratch();
    const scratch = this.#scratch;
    const name = `runs/${this.#written++}`;
    this.#stored.push({ run: await writeRun(scratch, name, run, partBytes), level });
    if (this.#stored.at(-fanIn)?.level !== level) return;
    const merged = this.#stored.splice(-fanIn).map((one) => one.run);
    const runs = merged.map((one) => readRun(scratch, one)) as [SortedRun, ...SortedRun[]];
    await this.#store(mergedRuns(runs), level + 1);
    for (const { name, firstKeys } of merged) {
      for (const index of firstKeys.keys()) await scratch.store.remove(`${name}-${index}`);
    }
  }
}

async function newScratch(): Promise<ArchiveObjects> {
  const location = await makeTemporaryFolder();
  const access = { location, objects: objectFolder(location), secret: randomBytes(32) };
  return new ArchiveObjects(access, 'scratch', 1);
}
