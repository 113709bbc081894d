/**
 * The oracle of the demo: digests of acknowledged writes, kept outside the engine. A write that was
 * in flight at a crash may or may not survive; the first read settles which.
 */
import { hash } from 'node:crypto';
import type { Themis } from '../../../api/database/index.ts';
import { ThemisError } from '../../../runtime/base/index.ts';
import { throwIfAborted } from '../common/with-store.ts';

/** Null for a key that is not there. */
type Digest = string | null;

/** The demo's keys are text, its values bytes. */
export const byteValues = { valueEncoding: 'buffer' } as const;

export class Ledger {
  /** Values that a read of a key may return. */
  readonly #entries = new Map<string, readonly Digest[]>();

  acknowledged(key: string, value: Uint8Array | null): void {
    this.#entries.set(key, [digestOf(value)]);
  }

  inFlight(key: string, value: Uint8Array | null): void {
    this.#entries.set(key, [...(this.#entries.get(key) ?? [null]), digestOf(value)]);
  }

  /** Existing keys with a prefix. */
  keys(prefix = ''): string[] {
    const there = [...this.#entries].filter(([, [digest]]) => digest !== null);
    return there.map(([key]) => key).filter((key) => key.startsWith(prefix));
  }

  /** Throws THEMIS_STATE_CORRUPT for any other value than the one that was acknowledged. */
  check(key: string, value: Uint8Array | undefined): void {
    const digest = digestOf(value ?? null);
    const known = this.#entries.get(key) ?? [null];
    if (known.includes(digest)) {
      if (known.length > 1) this.#entries.set(key, [digest]);
      return;
    }
    const what = value === undefined ? 'is lost' : 'has a value that nobody wrote';
    const advice = 'please report this with the folder and the seed';
    throw new ThemisError('THEMIS_STATE_CORRUPT', `${key} ${what}; ${advice}`);
  }

  /**
   * Reads the whole store and checks for lost, wrong and unexpected entries. Returns the bytes
   * read.
   */
  async verify(store: Themis, signal: AbortSignal): Promise<number> {
    const missing = new Set(this.#entries.keys());
    let bytes = 0;
    for await (const [key, value] of store.iterator<string, Uint8Array>(byteValues)) {
      throwIfAborted(signal);
      this.check(key, value);
      missing.delete(key);
      bytes += value.length;
    }
    for (const key of missing) this.check(key, undefined);
    return bytes;
  }
}

function digestOf(value: Uint8Array | null): Digest {
  return value === null ? null : hash('sha256', value);
}
