/**
 * Values that are read from streams. A stream may last for hours, so no write waits for one. A
 * later write of the same key replaces the streamed value instead: when the stream ends and a later
 * write has succeeded, the value would have been overwritten already, so it is dropped and its
 * `putStream` resolves.
 */

import { keyOf, nameOf } from '../../protocols/transaction/index.ts';
import { assert, Waiters } from '../../runtime/base/index.ts';

/** Invariant: once replaced, a value stays replaced. */
export class StreamedValue {
  /** True while an earlier call of the key has yet to commit. */
  isBehindCommit = false;
  /** Later writes of the key without an outcome. */
  #undecided = 0;
  #isReplaced = false;
  readonly #decisions = new Waiters();

  /** True when a later write of the key succeeded. */
  get isReplaced(): boolean {
    return this.#isReplaced;
  }

  /** Resolves when the pending later writes have an outcome; null when all have one. */
  decided(): Promise<void> | null {
    if (this.#undecided === 0 || this.#isReplaced) return null;
    return this.#decisions.wait();
  }

  laterWrite(written: Promise<unknown>): void {
    this.#undecided += 1;
    const end = (isReplaced: boolean): void => {
      assert(this.#undecided > 0, 'a write that ends was counted');
      this.#undecided -= 1;
      this.#isReplaced ||= isReplaced;
      if (this.#undecided === 0 || isReplaced) this.#decisions.wake();
    };
    written.then(
      () => end(true),
      () => end(false),
    );
  }
}

export class StreamedValues {
  /** In the order of their calls, by key. */
  readonly #values = new Map<string, StreamedValue[]>();

  keys(): Buffer[] {
    return Array.from(this.#values.keys(), keyOf);
  }

  has(key: Uint8Array): boolean {
    return this.#values.size > 0 && this.#values.has(nameOf(key));
  }

  /** `earlier` resolves when the earlier calls of the key that commit a transaction have ended. */
  begin(key: Uint8Array, earlier: Promise<void> | null): StreamedValue {
    const value = new StreamedValue();
    value.isBehindCommit = earlier !== null;
    void earlier?.then(() => (value.isBehindCommit = false));
    const name = nameOf(key);
    this.#values.getOrInsert(name, []).push(value);
    return value;
  }

  end(key: Uint8Array, value: StreamedValue): void {
    const name = nameOf(key);
    const left = (this.#values.get(name) ?? []).filter((one) => one !== value);
    if (left.length === 0) this.#values.delete(name);
    else this.#values.set(name, left);
  }

  /** `written` for a commit, whose call may be older than a stream. */
  committed(keys: readonly Uint8Array[], committed: Promise<unknown>): void {
    if (this.#values.size === 0) return;
    const values = keys.flatMap((key) => this.#values.get(nameOf(key)) ?? []);
    for (const value of values) if (!value.isBehindCommit) value.laterWrite(committed);
  }

  /** Registers a write of these keys as later than their streams, or than those before `until`. */
  written(keys: readonly Uint8Array[], written: Promise<unknown>, until?: StreamedValue): void {
    if (this.#values.size === 0) return;
    for (const key of keys) {
      for (const value of this.#values.get(nameOf(key)) ?? []) {
        if (value === until) break;
        value.laterWrite(written);
      }
    }
  }
}
