/**
 * A read snapshot on classic-level that holds a snapshot of LevelDB for a few milliseconds only.
 *
 * While LevelDB has a snapshot, compactions keep several versions of a key, and may end a table
 * between them. classic-level's LevelDB cannot compact such tables safely (table-borders.ts). An
 * iterator needs no snapshot once it exists: it pins its memtables and tables. So a snapshot that
 * stays open becomes two iterators over all keys, one for each direction, which later scans share.
 */
import type { AbstractSnapshot } from 'abstract-level';
import type { ClassicLevel } from 'classic-level';
import {
  bufferOf,
  compareKeys,
  intervalBetween,
  intervalOf,
  type KeyRange,
  keyAfter,
  SerialQueue,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../../runtime/io/index.ts';
import { closedError } from '../../tables/index.ts';
import type { KeyValueEntry, KeyValueIterator, KeyValueSnapshot } from './key-value-store.ts';
import { type LevelIterators, levelRange } from './leveldb-iterator.ts';

type Level = ClassicLevel<Buffer, Buffer>;

/** Most scans end or begin to read within this time, and never need the shared iterators. */
const heldMs = 5;

/** Runs `create` with a snapshot of LevelDB that is released when it returns. */
export function withSnapshot<T>(level: Level, create: (snapshot: AbstractSnapshot) => T): T {
  const snapshot = unreferenced(level);
  try {
    return create(snapshot);
  } finally {
    void snapshot.close();
  }
}

/** abstract-level would delay the snapshot's `close` until its iterators are closed. */
function unreferenced(level: Level): AbstractSnapshot {
  return Object.assign(level.snapshot(), { ref: ignore, unref: ignore });
}

function ignore(): void {}

type Form =
  | { readonly kind: 'held'; readonly snapshot: AbstractSnapshot; readonly timer: TimerHandle }
  | { readonly kind: 'pinned'; readonly forward: SharedIterator; readonly reverse: SharedIterator }
  | { readonly kind: 'closed' };

export class ClassicSnapshot implements KeyValueSnapshot {
  readonly #level: Level;
  readonly #iterators: LevelIterators;
  #form: Form;

  constructor(level: Level, iterators: LevelIterators, timers: Pick<Timers, 'after'>) {
    this.#level = level;
    this.#iterators = iterators;
    const snapshot = unreferenced(level);
    this.#form = { kind: 'held', snapshot, timer: timers.after(heldMs, () => this.#pin(snapshot)) };
  }

  iterate(range: KeyRange): KeyValueIterator {
    const form = this.#form;
    if (form.kind !== 'held') return this.#asBytes(range);
    return this.#iterators.asStrings(range, form.snapshot, (rest) => this.#asBytes(rest));
  }

  async close(): Promise<void> {
    const form = this.#form;
    this.#form = { kind: 'closed' };
    if (form.kind === 'held') {
      form.timer.cancel();
      await form.snapshot.close();
    } else if (form.kind === 'pinned') {
      await Promise.all([form.forward.close(), form.reverse.close()]);
    }
  }

  #asBytes(range: KeyRange): KeyValueIterator {
    const form = this.#form;
    switch (form.kind) {
      case 'held':
        return this.#iterators.asBytes(range, form.snapshot);
      case 'pinned':
        return (range.reverse === true ? form.reverse : form.forward).scan(range);
      case 'closed':
        throw closedError();
    }
  }

  #pin(snapshot: AbstractSnapshot): void {
    // A closing database closes its snapshots.
    if (this.#level.status !== 'open') return;
    const forward = new SharedIterator(this.#level, snapshot, false);
    const reverse = new SharedIterator(this.#level, snapshot, true);
    this.#form = { kind: 'pinned', forward, reverse };
    void snapshot.close();
  }
}

/** An iterator over all keys. Scans take turns, and it seeks whenever another scan reads. */
class SharedIterator {
  readonly #level: Level;
  readonly #isReverse: boolean;
  readonly #entries;
  readonly #reads = new SerialQueue();
  /** The scan that can continue without a seek. */
  #positioned: KeyValueIterator | null = null;

  constructor(level: Level, snapshot: AbstractSnapshot, reverse: boolean) {
    this.#level = level;
    this.#isReverse = reverse;
    const { stateFetchBytes: highWaterMarkBytes } = limits;
    this.#entries = level.iterator({ snapshot, reverse, highWaterMarkBytes });
  }

  scan(range: KeyRange): KeyValueIterator {
    let rest = intervalOf(range);
    const read = async (count: number): Promise<KeyValueEntry[]> => {
      while (rest !== null) {
        const { from, to } = rest;
        if (this.#positioned !== scan)
          await this.#seek(this.#isReverse ? (to ?? aboveAll()) : from);
        this.#positioned = null;
        const page = await this.#entries.nextv(count);
        this.#positioned = scan;
        const last = page.at(-1)?.[0];
        if (last === undefined) break;
        rest = this.#isReverse
          ? intervalBetween(from, Uint8Array.from(last))
          : intervalBetween(keyAfter(last), to);
        const inside = page.filter(([key]) => {
          return compareKeys(key, from) >= 0 && (to === null || compareKeys(key, to) < 0);
        });
        if (inside.length > 0) return inside;
      }
      rest = null;
      return [];
    };
    const scan: KeyValueIterator = {
      nextv: (count) => this.#reads.take(() => read(count)),
      close: async () => undefined,
    };
    return scan;
  }

  close(): Promise<void> {
    return this.#entries.close();
  }

  /** classic-level seeks on the event loop, so a thread first brings the blocks into memory. */
  async #seek(target: Uint8Array): Promise<void> {
    const range = this.#isReverse ? { lte: target, reverse: true } : { gte: target };
    const options = { ...levelRange(range), limit: 1 };
    await withSnapshot(this.#level, (snapshot) => this.#level.keys({ ...options, snapshot })).all();
    this.#entries.seek(bufferOf(target));
  }
}

/** A key above every stored key: those have a short prefix and a user's key at most. */
function aboveAll(): Uint8Array {
  return new Uint8Array(2 * limits.keyBytesMax).fill(0xff);
}
