/**
 * Remembers whose history each live version pins, so that closing a short snapshot beside a long
 * one visits only its own keys instead of the whole history.
 *
 * Invariant: the key of each history record is noted under one version that reads it, or that read
 * it and has not been taken yet. Beyond the limit of memory, the oldest versions lose their lists.
 */
import { latin1 } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { someVersionIn } from '../records/live-snapshots.js';

export interface UnpinnedKeys {
  /** Each key once. */
  readonly keys: Uint8Array[];
  /** Whether one of the versions had lost its list, so that any other key may be unpinned too. */
  readonly hasUnlisted: boolean;
}

/** Memory of a listed key besides its bytes. */
const entryBytes = 64;

export class PinnedKeys {
  readonly #listed = new Map<number, Set<string>>();
  readonly #unlisted = new Set<number>();
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#listed.size === 0 && this.#unlisted.size === 0;
  }

  note(version: number, key: Uint8Array): void {
    if (this.#unlisted.has(version)) return;
    const keys = this.#listed.get(version) ?? new Set();
    const text = latin1(key);
    if (keys.has(text)) return;
    this.#listed.set(version, keys.add(text));
    this.#bytes += entryBytes + text.length;
    if (this.#bytes > limits.pinnedKeysBytesMax) this.#unlistOldest();
  }

  /** Forgets the versions that are no longer live, and returns their keys. */
  takeUnpinned(live: Float64Array): UnpinnedKeys {
    const isReleased = (version: number): boolean => !someVersionIn(live, version, version + 1);
    const texts = new Set<string>();
    for (const [version, keys] of this.#listed) {
      if (!isReleased(version)) continue;
      for (const text of keys) texts.add(text);
      this.#dropList(version, keys);
    }
    const unlisted = [...this.#unlisted].filter(isReleased);
    for (const version of unlisted) this.#unlisted.delete(version);
    const keys = Array.from(texts, (text) => Buffer.from(text, 'latin1'));
    return { keys, hasUnlisted: unlisted.length > 0 };
  }

  #unlistOldest(): void {
    for (const [version, keys] of this.#listed) {
      this.#dropList(version, keys);
      this.#unlisted.add(version);
      if (this.#bytes <= limits.pinnedKeysBytesMax) return;
    }
  }

  #dropList(version: number, keys: ReadonlySet<string>): void {
    this.#listed.delete(version);
    for (const text of keys) this.#bytes -= entryBytes + text.length;
  }
}
