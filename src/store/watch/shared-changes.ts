/**
 * Copies changes out of their pages, since a view would keep its whole page in memory. Watches that
 * lag read the same commits one after another, so a long value is copied once while any holds it.
 */
import { compareBytes, KiB, unpooled } from '../../runtime/base/index.ts';
import { BlobReference } from '../../storage/state/index.ts';
import type { LoggedChange } from './change-page.ts';

/** Watches of the same key share the bytes. */
export type RawChange =
  | {
      readonly type: 'put';
      readonly key: Uint8Array;
      /** Undefined for a large value, until FilledStream has read it from `large`. */
      readonly value: Uint8Array | undefined;
      readonly large?: BlobReference;
    }
  | { readonly type: 'del'; readonly key: Uint8Array };

/** `holders` counts the buffers that have it: see WatchMemory. */
export type SharedChange = RawChange & { holders: number };

/** For shorter values, the weak references would cost every watch more than they save. */
const sharedBytesMin = 16 * KiB;

export class SharedChanges {
  readonly #copies = new Map<string, WeakRef<SharedChange>>();

  /** `name` is that of the key. */
  copyOf(change: LoggedChange, version: number, name: string): SharedChange {
    if (change.kind !== 'put' || change.value.length < sharedBytesMin) return copyOf(change);
    const id = `${version} ${name}`;
    const known = this.#copies.get(id)?.deref();
    // A commit may write a key twice.
    if (known?.type === 'put' && known.value && compareBytes(known.value, change.value) === 0)
      return known;
    const copy = copyOf(change);
    this.#copies.set(id, new WeakRef(copy));
    return copy;
  }

  /** Forgets the changes that no watch holds. */
  prune(): void {
    for (const [id, copy] of this.#copies) if (copy.deref() === undefined) this.#copies.delete(id);
  }
}

function copyOf(change: LoggedChange): SharedChange {
  const key = unpooled(change.key);
  if (change.kind === 'put') return { type: 'put', key, value: unpooled(change.value), holders: 0 };
  if (change.kind !== 'large') return { type: 'del', key, holders: 0 };
  const large = new BlobReference(unpooled(change.manifest));
  return { type: 'put', key, value: undefined, large, holders: 0 };
}
