/**
 * Key and value iterators that wrap an open entry iterator. abstract-level's versions attach
 * themselves to the database before they open theirs; if that throws, every `close` fails.
 */
import { AbstractKeyIterator, AbstractValueIterator } from 'abstract-level';

type KeyOrValue = Uint8Array | undefined;

export interface EntrySource {
  next(): Promise<readonly KeyOrValue[] | undefined>;
  nextv(size: number): Promise<(readonly KeyOrValue[])[]>;
  all(): Promise<(readonly KeyOrValue[])[]>;
  seek(target: Uint8Array): void;
  close(): Promise<void>;
}

type IteratorClass = new (db: object, options: object) => object;

function partIterator(Base: IteratorClass, at: 0 | 1) {
  return class extends Base {
    readonly #entries: EntrySource;

    constructor(db: object, options: object, entries: EntrySource) {
      super(db, options);
      this.#entries = entries;
    }

    async _next(): Promise<KeyOrValue> {
      return (await this.#entries.next())?.[at];
    }

    async _nextv(size: number): Promise<KeyOrValue[]> {
      return (await this.#entries.nextv(size)).map((entry) => entry[at]);
    }

    /** One call, so that a close of the snapshot or the database waits for all of it. */
    async _all(): Promise<KeyOrValue[]> {
      return (await this.#entries.all()).map((entry) => entry[at]);
    }

    _seek(target: Uint8Array): void {
      this.#entries.seek(target);
    }

    _close(): Promise<void> {
      return this.#entries.close();
    }
  };
}

type PartIteratorClass = new (db: object, options: object, entries: EntrySource) => object;

export const KeyIterator: PartIteratorClass = partIterator(AbstractKeyIterator, 0);
export const ValueIterator: PartIteratorClass = partIterator(AbstractValueIterator, 1);
