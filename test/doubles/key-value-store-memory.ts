/**
 * The store in memory: ordered, deterministic, and with the losses that LevelDB on a disk may have.
 *
 * Batches since the last synced one lie in logs of `batchesPerLog`. A power cut keeps the first
 * ones of each log, so that an older log may lack batches that a newer one follows. `repair` then
 * removes all batches after the first missing one, as `repairLevelDb` does on a disk. A store that
 * is opened without it has a gap.
 *
 * Contents are two parallel sorted arrays that are immutable once an iterator or a durable copy
 * refers to them: the next write copies them first.
 */
import { assert, compareBytes, smallBytes, ThemisError } from '../../src/runtime/base/index.ts';
import type { KeyRange } from '../../src/runtime/base/key-interval.ts';
import type { Kernel } from '../../src/runtime/kernel/index.ts';
import type {
  KeyCount,
  KeyValueBatch,
  KeyValueEntry,
  KeyValueIterator,
  KeyValueSnapshot,
  KeyValueStore,
  KeyValueStores,
} from '../../src/storage/state/kv/key-value-store.ts';
import type { AuditResult } from '../../src/storage/tables/leveldb-audit.ts';
import { MemoryLoopReader, type ReadStored } from './loop-reader-memory.ts';

interface Contents {
  readonly keys: Uint8Array[];
  readonly values: Uint8Array[];
}

interface Operation {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

type Batch = readonly Operation[];

/** A batch in a log. Numbers have no gap when they are written. */
interface LoggedBatch {
  readonly number: number;
  readonly batch: Batch;
}

interface LostBlock {
  readonly first: Uint8Array;
  readonly last: Uint8Array;
}

const blockLost = () => new ThemisError('THEMIS_STATE_CORRUPT', 'A block is lost, as simulated.');

const batchesPerLog = 4;

export class MemoryStores implements KeyValueStores {
  /** With a kernel, the stores that open from now on have a `loopReader`. */
  readerKernel: Kernel | null = null;
  readonly #folders = new Map<string, MemoryFolder>();

  async open(path: string): Promise<KeyValueStore> {
    let folder = this.#folders.get(path);
    if (folder === undefined) {
      folder = new MemoryFolder();
      this.#folders.set(path, folder);
    }
    if (folder.refusal !== null) throw folder.refusal;
    if (folder.lostBlock !== null) throw blockLost();
    folder.opened();
    return new MemoryStore(folder, this.readerKernel);
  }

  /** Removes the batches after a gap, as `repairLevelDb` does. */
  repair(path: string): AuditResult {
    const folder = this.#folders.get(path);
    if (folder === undefined) return { kind: 'absent' };
    folder.repair();
    return { kind: 'sound', files: 0, bytes: 0 };
  }

  exists(path: string): boolean {
    return this.#folders.has(path);
  }

  rename(from: string, to: string): void {
    const folder = this.#folders.get(from);
    assert(folder !== undefined && !this.#folders.has(to), 'a folder is renamed to a free name');
    this.#folders.set(to, folder);
    this.#folders.delete(from);
  }

  remove(path: string): void {
    this.#folders.delete(path);
  }

  /** Renames a folder with everything below it, like moving a whole database. */
  moveBelow(from: string, to: string): void {
    for (const path of this.#below(from)) this.rename(path, to + path.slice(from.length));
  }

  removeBelow(path: string): void {
    for (const folder of this.#below(path)) this.remove(folder);
  }

  /** Restores everything below a path from an older copy. */
  putBackBelow(path: string, older: MemoryStores): void {
    this.removeBelow(path);
    const copy = older.crashed((_path, unsynced) => unsynced);
    for (const folder of copy.#below(path)) this.#folders.set(folder, copy.#folder(folder));
  }

  entries(path: string): [key: Uint8Array, value: Uint8Array][] {
    const { keys, values } = this.#folder(path).share();
    return keys.map((key, at) => [key, values[at] as Uint8Array]);
  }

  /** Replaces a folder by one that has these entries, durably. */
  fill(path: string, entries: readonly Operation[]): void {
    this.#folders.set(path, new MemoryFolder());
    this.#folder(path).write(entries, true);
  }

  /** Batches that a crash now could lose. */
  unsynced(path: string): number {
    return this.#folder(path).unsynced();
  }

  /** Closes every handle and keeps the first `kept` of the unsynced batches: without a gap. */
  crash(path: string, kept: number): void {
    this.#folder(path).crash(kept);
  }

  /**
   * Copies the stores as a power cut would leave them now. `kept` returns how many unsynced batches
   * of each log survive, called for each folder's logs, oldest first.
   */
  crashed(kept: (path: string, unsynced: number) => number): MemoryStores {
    const result = new MemoryStores();
    for (const [path, folder] of this.#folders) {
      const left = folder.crashed((unsynced) => kept(path, unsynced));
      result.#folders.set(path, left);
    }
    return result;
  }

  /**
   * Replaces a stored value with the result of `damage`, silently, as a bad disk would. Returns
   * false when there is none.
   */
  damage(path: string, key: Uint8Array, damage: (value: Uint8Array) => Uint8Array): boolean {
    return this.#folder(path).damage(key, damage);
  }

  /** Writes and opens fail from now on, as after a compaction has met a bad block of these keys. */
  loseBlock(path: string, first: Uint8Array, last: Uint8Array): void {
    this.#folder(path).lostBlock = { first, last };
  }

  lostBlock(path: string): LostBlock | null {
    return this.#folders.get(path)?.lostBlock ?? null;
  }

  /** Makes every write fail with this error, as a full or broken disk would; null ends it. */
  failWrites(path: string, error: ThemisError | null): void {
    this.#folder(path).writeFailure = error;
  }

  /** Makes opening fail with this error, as damaged files would; null ends that. */
  refuse(path: string, error: ThemisError | null): void {
    this.#folder(path).refusal = error;
  }

  #below(path: string): string[] {
    return [...this.#folders.keys()].filter((folder) => `${folder}/`.startsWith(`${path}/`));
  }

  #folder(path: string): MemoryFolder {
    const folder = this.#folders.get(path);
    assert(folder !== undefined, `the memory store has a folder ${path}`);
    return folder;
  }
}

class MemoryFolder {
  refusal: ThemisError | null = null;
  lostBlock: LostBlock | null = null;
  writeFailure: ThemisError | null = null;
  /** Counts crashes; handles from before a crash are invalid. */
  life = 0;
  #contents: Contents = { keys: [], values: [] };
  #durable: Contents = this.#contents;
  #shared = true;
  /** Number of the newest batch in `#durable`. */
  #durableNumber = 0;
  /** Batches that are not synced, oldest log first. */
  #logs: LoggedBatch[][] = [];

  share(): Contents {
    this.#shared = true;
    return this.#contents;
  }

  find(key: Uint8Array): Uint8Array | undefined {
    const at = lowerBound(this.#contents.keys, key);
    const found = this.#contents.keys[at];
    if (found === undefined || compareBytes(found, key) !== 0) return undefined;
    return this.#contents.values[at];
  }

  /** LevelDB makes tables of its logs when it opens: a gap cannot be found any more. */
  opened(): void {
    if (this.#beforeGap().length < this.unsynced()) this.#settle();
  }

  write(batch: Batch, sync: boolean): void {
    this.#append({ number: this.#newest + 1, batch });
    if (sync) this.#settle();
  }

  unsynced(): number {
    return this.#logs.flat().length;
  }

  crashed(kept: (unsynced: number) => number): MemoryFolder {
    const result = new MemoryFolder();
    result.refusal = this.refusal;
    result.lostBlock = this.lostBlock;
    result.#durable = this.#durable;
    result.#durableNumber = this.#durableNumber;
    result.#restart(this.#logs.flatMap((log) => log.slice(0, kept(log.length))));
    return result;
  }

  crash(kept: number): void {
    const batches = this.#logs.flat();
    assert(kept >= 0 && kept <= batches.length, 'a crash keeps some of the unsynced batches');
    this.life++;
    this.#restart(batches.slice(0, kept));
    this.#settle();
  }

  repair(): void {
    const whole = this.#beforeGap();
    if (whole.length < this.unsynced()) this.#restart(whole);
  }

  damage(key: Uint8Array, damage: (value: Uint8Array) => Uint8Array): boolean {
    // A gap that a power cut left stays visible to the next audit: here it is cut already.
    this.repair();
    const value = this.find(key);
    if (value === undefined) return false;
    this.#apply([{ key, value: damage(Uint8Array.from(value)) }]);
    this.#settle();
    return true;
  }

  get #newest(): number {
    return this.#logs.at(-1)?.at(-1)?.number ?? this.#durableNumber;
  }

  #beforeGap(): LoggedBatch[] {
    const first = this.#durableNumber + 1;
    const batches = this.#logs.flat();
    const gap = batches.findIndex(({ number }, i) => number !== first + i);
    return gap < 0 ? batches : batches.slice(0, gap);
  }

  #append(logged: LoggedBatch): void {
    this.#apply(logged.batch);
    const newest = this.#logs.at(-1);
    if (newest === undefined || newest.length === batchesPerLog) this.#logs.push([logged]);
    else newest.push(logged);
  }

  /** Everything is durable. */
  #settle(): void {
    this.#durableNumber = this.#newest;
    this.#durable = this.share();
    this.#logs = [];
  }

  /** The contents become those of these batches after the durable ones. */
  #restart(batches: readonly LoggedBatch[]): void {
    this.#contents = this.#durable;
    this.#shared = true;
    this.#logs = [];
    for (const batch of batches) this.#append(batch);
  }

  #apply(operations: Batch): void {
    if (this.#shared) {
      this.#contents = { keys: this.#contents.keys.slice(), values: this.#contents.values.slice() };
      this.#shared = false;
    }
    const { keys, values } = this.#contents;
    for (const { key, value } of operations) {
      const at = lowerBound(keys, key);
      const found = keys[at];
      const present = found !== undefined && compareBytes(found, key) === 0;
      if (value === null) {
        if (!present) continue;
        keys.splice(at, 1);
        values.splice(at, 1);
      } else if (present) {
        values[at] = value;
      } else {
        keys.splice(at, 0, key);
        values.splice(at, 0, value);
      }
    }
  }
}

class MemoryStore implements KeyValueStore {
  readonly loopReader: MemoryLoopReader | undefined;
  readonly #folder: MemoryFolder;
  readonly #life: number;
  #open = true;
  #failure: ThemisError | null = null;

  constructor(folder: MemoryFolder, readerKernel: Kernel | null) {
    this.#folder = folder;
    this.#life = folder.life;
    const read: ReadStored = (gte, lt) => {
      if (!this.#open || this.#life !== folder.life) return null;
      const { keys, values } = folder.share();
      const [from, to] = bounds(keys, { gte, lt });
      return keys.slice(from, to).map((key, at) => [key, values[from + at] as Uint8Array]);
    };
    this.loopReader = readerKernel === null ? undefined : new MemoryLoopReader(read, readerKernel);
  }

  batch(): KeyValueBatch {
    this.#check();
    return new MemoryBatch();
  }

  async write(batch: KeyValueBatch, options: { readonly sync: boolean }): Promise<void> {
    this.#check();
    assert(batch instanceof MemoryBatch, 'a batch is written to a store of its kind');
    this.#write(batch.operations.slice(), options.sync);
  }

  async get(key: Uint8Array): Promise<Buffer | undefined> {
    return this.getSync(key);
  }

  getSync(key: Uint8Array): Buffer | undefined {
    this.#check();
    const value = this.#folder.find(key);
    return value === undefined ? undefined : Buffer.from(value);
  }

  async getMany(keys: Uint8Array[]): Promise<(Buffer | undefined)[]> {
    return keys.map((key) => this.getSync(key));
  }

  iterate(range: KeyRange): KeyValueIterator {
    this.#check();
    return new MemoryIterator(this.#folder.share(), range, () => this.#check());
  }

  snapshot(): KeyValueSnapshot {
    this.#check();
    const contents = this.#folder.share();
    return {
      iterate: (range) => new MemoryIterator(contents, range, () => this.#check()),
      close: async () => undefined,
    };
  }

  async clear(range: KeyRange): Promise<void> {
    this.#check();
    const { keys } = this.#folder.share();
    const [from, to] = bounds(keys, range);
    const removed = keys.slice(from, to).map((key) => ({ key, value: null }));
    this.#write(removed, false);
  }

  async approximateBytes(from: Uint8Array, to: Uint8Array): Promise<number> {
    this.#check();
    const { keys, values } = this.#folder.share();
    const [first, end] = bounds(keys, { gte: from, lt: to });
    const lengths = [...keys.slice(first, end), ...values.slice(first, end)];
    return lengths.reduce((sum, { length }) => sum + length, 0);
  }

  async compact(): Promise<void> {
    this.#check();
  }

  async countKeys(range: KeyRange, most: number): Promise<KeyCount> {
    this.#check();
    const { keys } = this.#folder.share();
    const [from, to] = bounds(keys, range);
    const counted = keys.slice(from, Math.min(to, from + most));
    return { keys: counted.length, last: counted.at(-1) ?? null };
  }

  async close(): Promise<void> {
    this.#open = false;
  }

  #write(batch: Batch, sync: boolean): void {
    this.#failure ??= this.#folder.lostBlock === null ? this.#folder.writeFailure : blockLost();
    if (this.#failure !== null) throw this.#failure;
    this.#folder.write(batch, sync);
  }

  #check(): void {
    if (this.#open && this.#life === this.#folder.life) return;
    throw new ThemisError(
      'THEMIS_CLOSED',
      'The state is closed; open the engine again to read it.',
    );
  }
}

/** Outside of V8's heap: Node.js 26 can abort when it compares an array that lies there. */
function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = smallBytes(bytes.length);
  copy.set(bytes);
  return copy;
}

class MemoryBatch implements KeyValueBatch {
  readonly operations: Operation[] = [];

  put(key: Uint8Array, value: Uint8Array): void {
    this.operations.push({ key: copyOf(key), value: Uint8Array.from(value) });
  }

  delete(key: Uint8Array): void {
    this.operations.push({ key: copyOf(key), value: null });
  }

  clear(): void {
    this.operations.length = 0;
  }
}

class MemoryIterator implements KeyValueIterator {
  readonly #contents: Contents;
  readonly #check: () => void;
  readonly #reverse: boolean;
  readonly #from: number;
  readonly #to: number;
  /** Entries before it are done; in reverse, those at or after it. */
  #at: number;
  #open = true;

  constructor(contents: Contents, range: KeyRange, check: () => void) {
    this.#contents = contents;
    this.#check = check;
    this.#reverse = range.reverse === true;
    [this.#from, this.#to] = bounds(contents.keys, range);
    this.#at = this.#reverse ? this.#to : this.#from;
  }

  async nextv(count: number): Promise<KeyValueEntry[]> {
    this.#check();
    if (!this.#open) {
      throw new ThemisError('THEMIS_CLOSED', 'The iterator is closed; create a new one.');
    }
    const entries: KeyValueEntry[] = [];
    while (entries.length < Math.max(count, 1)) {
      if (this.#reverse ? this.#at <= this.#from : this.#at >= this.#to) break;
      const at = this.#reverse ? --this.#at : this.#at++;
      const key = this.#contents.keys[at] as Uint8Array;
      const value = this.#contents.values[at] as Uint8Array;
      entries.push([Buffer.from(key), Buffer.from(value)]);
    }
    return entries;
  }

  async close(): Promise<void> {
    this.#open = false;
  }
}

/** The entries of a range as [from, to). */
function bounds(keys: readonly Uint8Array[], range: KeyRange): [number, number] {
  let from = 0;
  if (range.gte !== undefined) from = lowerBound(keys, range.gte);
  else if (range.gt !== undefined) from = upperBound(keys, range.gt);
  let to = keys.length;
  if (range.lte !== undefined) to = upperBound(keys, range.lte);
  else if (range.lt !== undefined) to = lowerBound(keys, range.lt);
  return [from, Math.max(from, to)];
}

/** Index of the first key that is not below the target. */
function lowerBound(keys: readonly Uint8Array[], target: Uint8Array): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareBytes(keys[middle] as Uint8Array, target) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Index of the first key that is above the target. */
function upperBound(keys: readonly Uint8Array[], target: Uint8Array): number {
  const at = lowerBound(keys, target);
  const found = keys[at];
  return found !== undefined && compareBytes(found, target) === 0 ? at + 1 : at;
}
