/** Cursors that hold a version, or that open later. */
import { isThemisError } from '../base/index.js';
import type { StoreCursor, StoreEntry } from '../state/index.js';

/** A cursor whose version is held until it is closed. */
export class HoldingCursor implements StoreCursor {
  readonly #cursor: StoreCursor;
  readonly #release: () => void;

  constructor(cursor: StoreCursor, release: () => void) {
    this.#cursor = cursor;
    this.#release = release;
  }

  nextv(count: number): Promise<StoreEntry[]> {
    return this.#cursor.nextv(count);
  }

  seek(target: Uint8Array): void {
    this.#cursor.seek(target);
  }

  async close(): Promise<void> {
    try {
      await this.#cursor.close();
    } finally {
      this.#release();
    }
  }
}

/** A cursor that opens later: when the state has applied enough, or a version is known. */
export class WaitingCursor implements StoreCursor {
  readonly #opened: Promise<StoreCursor>;
  readonly #failed: (error: unknown) => void;
  #target: Uint8Array | null = null;

  constructor(opened: Promise<StoreCursor>, failed: (error: unknown) => void = () => undefined) {
    this.#opened = opened;
    this.#failed = failed;
    // A cursor that is closed unread must not leave a rejection behind; readers see it in nextv.
    opened.catch(ignoreClosed);
  }

  async nextv(count: number): Promise<StoreEntry[]> {
    const cursor = await this.#opened.catch((error: unknown) => {
      this.#failed(error);
      throw error;
    });
    if (this.#target !== null) cursor.seek(this.#target);
    this.#target = null;
    return cursor.nextv(count);
  }

  seek(target: Uint8Array): void {
    this.#target = target;
  }

  async close(): Promise<void> {
    const cursor = await this.#opened.catch(ignoreClosed);
    await cursor?.close();
  }
}

/** For waits that a failure or a close ends: the error reaches the callers that use the result. */
function ignoreClosed(error: unknown): undefined {
  if (isThemisError(error)) return undefined;
  throw error;
}
