/**
 * A client's cut, which can continue at other nodes. It then reads a later cut, and overlays the
 * entries that it has saved for all keys written in between. cut-mover.ts finds those keys.
 */
import { keyOf, nameOf } from '../../../protocols/transaction/index.ts';
import type { KeyRange } from '../../../runtime/base/index.ts';
import {
  compareBytes,
  harmless,
  inParallel,
  must,
  SerialQueue,
} from '../../../runtime/base/index.ts';
import {
  asInternal,
  type StoreCursor,
  type StoreEntry,
  skipByReading,
  skipOf,
} from '../../../storage/state/index.ts';
import type { Cut, ShardCut } from '../../../store/contract/index.ts';
import { scanLost, snapshotClosed } from '../reads/cut-errors.ts';
import type { LaterWrites } from './later-writes.ts';

/** Gets a key's name and its entry, if it has one. The entry may be a view of a whole page. */
export type SaveEntry = (name: string, entry: StoreEntry | undefined) => Promise<void>;

/** Cursors that read the old entries of a snapshot side by side. */
const concurrency = 16;
/** Entries of one such read, which covers several keys if they lie close together. */
const entriesAtOnce = 32;

/**
 * Invariants: `base` overlaid with `saved` shows the data of the first cut. The last user releases
 * `base`; users are the owner and the open cursors.
 */
export class MovableCut implements Cut {
  readonly taken: Promise<void> | null;
  /** The range of a scan, which has one cursor; null for a snapshot. */
  readonly range: KeyRange | null;
  base: Cut;
  /** Null before the first move. */
  saved: LaterWrites | null = null;
  /** The versions of the first cut; null before the first move. */
  #shardCuts: readonly ShardCut[] | null = null;
  readonly #cursors = new Set<MovableCursor>();
  readonly #ended: () => void;
  #users = 1;

  constructor(base: Cut, range: KeyRange | null, ended: () => void) {
    this.taken = base.taken;
    this.range = range;
    this.base = base;
    this.#ended = ended;
  }

  async getMany(keys: readonly Uint8Array[], keysOnly?: boolean): Promise<(Buffer | undefined)[]> {
    const { base, saved } = this;
    if (saved === null) return base.getMany(keys, keysOnly);
    // The later values of saved keys are not read: they may be too long for one answer.
    const unsaved = keys.filter((key) => !saved.byName.has(nameOf(key)));
    const found = (await base.getMany(unsaved, keysOnly)).values();
    const values = keys.map((key) =>
      saved.byName.has(nameOf(key)) ? undefined : found.next().value,
    );
    return saved.over(keys, values, keysOnly);
  }

  getSync(key: Uint8Array): Buffer | undefined {
    return this.base.getSync(key);
  }

  iterate(range: KeyRange): MovableCursor {
    const open = (): StoreCursor => {
      const cursor = this.base.iterate(range);
      return this.saved?.overCursor(cursor, range) ?? cursor;
    };
    const cursor = new MovableCursor(open, () => {
      this.#cursors.delete(cursor);
      this.release();
    });
    this.#users++;
    this.#cursors.add(cursor);
    return cursor;
  }

  shardCuts(): readonly ShardCut[] | Promise<readonly ShardCut[]> {
    return this.#shardCuts ?? this.base.shardCuts();
  }

  release(): void {
    if (--this.#users > 0) return;
    this.base.release();
    this.#ended();
  }

  checkOpen(): void {
    if (this.#users === 0) throw snapshotClosed();
  }

  /** Reads the entries of these keys. A scan may hold no version, so it lends its cursor. */
  async readEach(names: readonly string[], save: SaveEntry): Promise<void> {
    this.checkOpen();
    const sorted = names.toSorted();
    if (this.range !== null) {
      const cursor = must([...this.#cursors][0], 'an open scan has its cursor');
      return cursor.readEach(sorted, this.range.reverse === true, save);
    }
    const length = Math.ceil(sorted.length / concurrency);
    await inParallel(concurrency, concurrency, async (index) => {
      const run = sorted.slice(index * length, (index + 1) * length);
      const first = run[0];
      const last = run.at(-1);
      if (first === undefined || last === undefined) return;
      const cursor = this.iterate(asInternal({ gte: keyOf(first), lte: keyOf(last) }));
      await cursor.readEach(run, false, save).finally(() => cursor.close());
    });
  }

  /** Takes over `next`, unless it throws. `shardCuts` are those of `base`. */
  moveTo(next: Cut, saved: LaterWrites, shardCuts: readonly ShardCut[]): void {
    this.checkOpen();
    this.base.release();
    this.base = next;
    this.saved = saved;
    this.#shardCuts ??= shardCuts;
    for (const cursor of this.#cursors) cursor.detach();
  }
}

/**
 * Keeps its own position, so that it can replace or lend the inner cursor between two reads.
 *
 * Invariant: while `#isPositioned`, the inner cursor is at `#position`.
 */
class MovableCursor implements StoreCursor {
  readonly #open: () => StoreCursor;
  readonly #closed: () => void;
  readonly #reads = new SerialQueue();
  #inner: StoreCursor | null = null;
  /** The target of a seek, or the key that was returned last. Null at the start of the range. */
  #position: { readonly key: Uint8Array; readonly isReturned: boolean } | null = null;
  #isPositioned = true;
  #hasSkipped = false;
  #isClosed = false;

  constructor(open: () => StoreCursor, closed: () => void) {
    this.#open = open;
    this.#closed = closed;
  }

  nextv(count: number): Promise<StoreEntry[]> {
    return this.#reads.take(async () => {
      if (this.#isClosed) return [];
      this.#inner ??= this.#open();
      const inner = this.#inner;
      const from = this.#isPositioned ? null : this.#position;
      this.#isPositioned = true;
      if (from !== null) inner.seek(from.key);
      let page = await inner.nextv(count);
      const first = page[0]?.[0];
      if (from?.isReturned === true && first !== undefined && compareBytes(first, from.key) === 0) {
        page = page.length > 1 ? page.slice(1) : await inner.nextv(count);
      }
      const last = page.at(-1)?.[0];
      // A copy, since the caller owns the bytes.
      if (last !== undefined) this.#position = { key: new Uint8Array(last), isReturned: true };
      return page;
    });
  }

  /** A count has no position, so it fails at a move, and its caller counts again. */
  async skip(): Promise<number> {
    const skipped = await this.#reads.take(async () => {
      if (this.#isClosed) return 0;
      if (this.#hasSkipped && !this.#isPositioned) throw scanLost(undefined);
      if (this.#position !== null || !this.#isPositioned) return null;
      this.#hasSkipped = true;
      this.#inner ??= this.#open();
      return skipOf(this.#inner);
    });
    return skipped ?? skipByReading(this);
  }

  seek(key: Uint8Array): void {
    this.#position = { key, isReturned: false };
    this.#isPositioned = false;
  }

  /** Does not wait for a read, whose node may be silent. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const closed = this.#inner?.close();
    this.#inner = null;
    this.#closed();
    await closed;
  }

  /** Closes the inner cursor after the reads that were called. The next read opens another. */
  detach(): void {
    void this.#reads.take(async () => {
      this.#inner?.close().catch(harmless('the cursor has no reader left'));
      this.#inner = null;
      this.#isPositioned = false;
    });
  }

  /** `sorted` is ascending. The cursor's own reads continue between the pages. */
  async readEach(sorted: readonly string[], isReverse: boolean, save: SaveEntry): Promise<void> {
    let page = new Map<string, StoreEntry>();
    /** The last name that the page covers; null if it covers the rest of the range. */
    let end: string | null | undefined;
    for (const name of isReverse ? sorted.toReversed() : sorted) {
      if (end === undefined || (end !== null && (isReverse ? name < end : name > end))) {
        const entries = await this.#reads.take(() => this.#pageAt(keyOf(name)));
        page = new Map(entries.map((entry) => [nameOf(entry[0]), entry]));
        end = [...page.keys()].at(-1) ?? null;
      }
      await save(name, page.get(name));
    }
  }

  async #pageAt(target: Uint8Array): Promise<StoreEntry[]> {
    if (this.#isClosed) throw snapshotClosed();
    this.#inner ??= this.#open();
    const inner = this.#inner;
    if (this.#position === null && !this.#hasSkipped) {
      // No seek returns to the start of a range with an exclusive bound, except by its first key.
      const key = (await inner.nextv(1))[0]?.[0];
      if (key !== undefined) this.#position ??= { key, isReturned: false };
    }
    this.#isPositioned = false;
    inner.seek(target);
    return inner.nextv(entriesAtOnce);
  }
}
