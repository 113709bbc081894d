/**
 * One bound for the buffered commits of all watches of a store. No watch waits for this memory, so
 * a watch that stops reading delays no other. Instead the longest buffers lose their newest
 * commits, and their watches read those from the log again.
 */
import { assert } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { RawChange, SharedChange } from './shared-changes.ts';

/** Memory of a change beside its key and value. */
const changeBytes = 256;
/** Memory of its place in one buffer. */
const placeBytes = 96;

/** See Subscription. */
interface CommitBuffer {
  readonly next: object | undefined;
  shorten(bytesMax: number): void;
}

/** The memory of a change in a buffer that shares it with no other. */
export function bytesAlone(change: RawChange): number {
  return placeBytes + sharedBytes(change);
}

function sharedBytes(change: RawChange): number {
  const value = change.type === 'put' ? (change.value ?? change.large?.manifest) : undefined;
  return changeBytes + change.key.length + (value?.length ?? 0);
}

/**
 * Invariants: `#holders` has the buffers with a commit. A change counts once,
 * however many buffers hold it. After `trim`, only the next commits of waiting watches exceed the
 * bound.
 */
export class WatchMemory {
  readonly #bytesMax: number;
  /** The buffer that began to fill first comes first. */
  readonly #holders = new Set<CommitBuffer>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  hold(buffer: CommitBuffer, change: SharedChange): void {
    this.#holders.add(buffer);
    this.#bytes += placeBytes + (change.holders++ === 0 ? sharedBytes(change) : 0);
  }

  /** Call it after the commit of these changes has left the buffer. */
  release(buffer: CommitBuffer, changes: readonly SharedChange[]): void {
    for (const change of changes) {
      this.#bytes -= placeBytes + (--change.holders === 0 ? sharedBytes(change) : 0);
    }
    assert(this.#bytes >= 0, 'a change is released once for each hold');
    if (buffer.next === undefined) this.#holders.delete(buffer);
  }

  /** Call it only between commits. It frees a quarter at a time, so that it runs rarely. */
  trim(): void {
    if (this.#bytes <= this.#bytesMax) return;
    for (let keptBytes = limits.watchBufferBytesMax; keptBytes >= placeBytes; keptBytes >>= 1) {
      for (const buffer of this.#holders) {
        if (this.#bytes <= 0.75 * this.#bytesMax) return;
        buffer.shorten(keptBytes);
      }
    }
  }
}
