/** Reads in flight by key, so that a write finds those that it must not overtake. */

import { isInRange, nameOf } from '../../protocols/transaction/index.js';
import type { KeyRange } from '../../storage/state/index.js';

/** Reads of one key between which no write of it was called. */
export interface ReadsOfKey {
  readonly name: string;
  /** The owner's count of calls at the first of them. */
  readonly since: number;
  open: number;
  /** Null until a write has taken them. */
  ended: (() => void) | null;
  isOvertaken: boolean;
}

export class KeyReads {
  readonly #untaken = new Map<string, ReadsOfKey>();

  get isEmpty(): boolean {
    return this.#untaken.size === 0;
  }

  begin(key: Uint8Array, since: number): ReadsOfKey {
    const name = nameOf(key);
    let reads = this.#untaken.get(name);
    if (reads === undefined) {
      reads = { name, since, open: 0, ended: null, isOvertaken: false };
      this.#untaken.set(name, reads);
    }
    reads.open++;
    return reads;
  }

  end(reads: ReadsOfKey): void {
    if (--reads.open > 0) return;
    if (reads.ended === null) this.#untaken.delete(reads.name);
    else reads.ended();
  }

  of(keys: KeyRange | readonly Uint8Array[]): ReadsOfKey[] {
    if (!('length' in keys)) {
      return [...this.#untaken.values()].filter(({ name }) => isInRange(name, keys));
    }
    return [...new Set(keys.flatMap((key) => this.#untaken.get(nameOf(key)) ?? []))];
  }

  /** Calls `ended` after the last of these. Later reads of their keys do not join them. */
  take(all: readonly ReadsOfKey[], ended: () => void): void {
    let left = all.length;
    for (const reads of all) {
      this.#untaken.delete(reads.name);
      reads.ended = () => {
        if (--left === 0) ended();
      };
    }
  }
}
