/**
 * A cut that is taken again until it succeeds. Reads go to each attempt at once, so that they cost
 * no round trip of their own, and are repeated at the next one. It is held until its last user has
 * released it, and its reads and cursors have ended.
 */

import { assert, harmless, type KeyRange, must, Waiters } from '../../../runtime/base/index.ts';
import type { SlicePace } from '../../../runtime/io/index.ts';
import { type StoreCursor, skipOf } from '../../../storage/state/index.ts';
import type { Cut, ShardCut } from '../../../store/contract/index.ts';
import { cutUnavailable } from '../reads/cut-errors.ts';
import { readInParts } from '../reads/read-in-parts.ts';
import type { CutTaker } from './cut-taker.ts';

/** Called unless the first attempt succeeds at once. Its result is called when the attempts end. */
type CutPending = () => (isTaken: boolean) => void;

type CutState =
  | { readonly kind: 'waiting' }
  | { readonly kind: 'trying' | 'taken'; readonly cut: Cut }
  | { readonly kind: 'failed'; readonly error: unknown };

/**
 * Invariants: at most one attempt is held; `taken` and `failed` are final; the cut is released
 * once, by its last user.
 */
export class RetriedCut implements Cut {
  readonly taken: Promise<void> | null = null;
  #state: CutState = { kind: 'waiting' };
  readonly #changed = new Waiters();
  #users = 1;

  /**
   * `after` resolves when the first attempt may begin; null for now. Throws if the first attempt
   * fails synchronously and `recover` throws.
   */
  constructor(taker: CutTaker, after: Promise<unknown> | null, pending: CutPending) {
    let ready = after;
    try {
      const cut = ready === null ? taker.take() : null;
      if (cut !== null) this.#state = { kind: cut.taken === null ? 'taken' : 'trying', cut };
    } catch (error) {
      ready = taker.recover(error);
    }
    if (this.#state.kind === 'taken') return;
    this.taken = this.#use(() => this.#take(taker, ready, pending));
    this.taken.catch(harmless('readers get the error'));
  }

  /** Adds a user, who calls `release` once. */
  share(): this {
    assert(this.#users > 0, 'a cut is shared while it is held');
    this.#users++;
    return this;
  }

  getMany(
    keys: readonly Uint8Array[],
    keysOnly?: boolean,
    pace?: SlicePace,
  ): Promise<(Buffer | undefined)[]> {
    return this.#use(() =>
      readInParts(keys, (part) => this.#read((cut) => cut.getMany(part, keysOnly, pace))),
    );
  }

  getSync(key: Uint8Array): Buffer | undefined {
    const state = this.#state;
    if (state.kind === 'failed') throw state.error;
    if (state.kind === 'waiting') throw cutUnavailable();
    return state.cut.getSync(key);
  }

  iterate(range: KeyRange): StoreCursor {
    this.share();
    let open: { readonly cut: Cut; readonly cursor: StoreCursor } | null = null;
    let target: Uint8Array | null = null;
    let isClosed = false;
    const cursorAt = (cut: Cut): StoreCursor => {
      if (open?.cut === cut) return open.cursor;
      open?.cursor.close().catch(harmless('its cut has failed'));
      open = { cut, cursor: cut.iterate(range) };
      if (target !== null) open.cursor.seek(target);
      return open.cursor;
    };
    return {
      nextv: (count) => this.#read(async (cut) => (isClosed ? [] : cursorAt(cut).nextv(count))),
      skip: () => this.#read(async (cut) => (isClosed ? 0 : skipOf(cursorAt(cut)))),
      seek: (key) => {
        target = key;
        open?.cursor.seek(key);
      },
      close: async () => {
        if (isClosed) return;
        isClosed = true;
        // A cursor may rethrow its error. A node of a failed cut may be silent: do not wait.
        const closed = open?.cursor.close().catch(harmless('readers got the error'));
        if (this.#state.kind === 'taken') await closed;
        this.release();
      },
    };
  }

  shardCuts(): readonly ShardCut[] | Promise<readonly ShardCut[]> {
    const state = this.#state;
    if (state.kind === 'taken') return state.cut.shardCuts();
    return this.#use(() => this.#read(async (cut) => cut.shardCuts()));
  }

  async mustMove(): Promise<boolean> {
    return this.#state.kind === 'taken' && (await this.#state.cut.mustMove?.()) === true;
  }

  release(): void {
    assert(this.#users > 0, 'a cut is released once by each user');
    if (--this.#users === 0 && this.#state.kind === 'taken') this.#state.cut.release();
  }

  async #use<T>(work: () => Promise<T>): Promise<T> {
    this.share();
    try {
      return await work();
    } finally {
      this.release();
    }
  }

  async #take(taker: CutTaker, first: Promise<unknown> | null, pending: CutPending): Promise<void> {
    const ended = pending();
    try {
      for (let ready = first; ;) {
        if (ready !== null) await ready;
        try {
          if (this.#state.kind !== 'trying') this.#enter({ kind: 'trying', cut: taker.take() });
          await this.#cut.taken;
          break;
        } catch (error) {
          this.#drop({ kind: 'waiting' });
          ready = taker.recover(error);
        }
      }
      ended(true);
    } catch (error) {
      this.#drop({ kind: 'failed', error });
      ended(false);
      throw error;
    }
    this.#enter({ kind: 'taken', cut: this.#cut });
  }

  get #cut(): Cut {
    const state = this.#state;
    return must('cut' in state ? state.cut : null, 'an attempt has begun');
  }

  #drop(next: CutState): void {
    if (this.#state.kind === 'trying') this.#state.cut.release();
    this.#enter(next);
  }

  #enter(state: CutState): void {
    assert(this.#state.kind !== 'taken' && this.#state.kind !== 'failed', 'an outcome is final');
    this.#state = state;
    this.#changed.wake();
  }

  async #read<T>(work: (cut: Cut) => Promise<T>): Promise<T> {
    let early: { readonly cut: Cut; readonly result: Promise<T> } | null = null;
    for (;;) {
      const state = this.#state;
      if (state.kind === 'failed') throw state.error;
      if (state.kind === 'taken') return early?.cut === state.cut ? early.result : work(state.cut);
      if (state.kind === 'trying') {
        early = { cut: state.cut, result: work(state.cut) };
        early.result.catch(harmless('it is awaited if this attempt succeeds'));
      }
      await this.#changed.wait();
    }
  }
}
