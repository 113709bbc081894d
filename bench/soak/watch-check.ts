/** Checks that a watch delivers every put of a soak once and in order, and measures its lag. */
import { performance } from 'node:perf_hooks';
import { assert, ThemisError } from '../../src/runtime/base/index.ts';
import type { JsonRecord } from '../size/index.ts';
import { isExpiringKey, type TrafficOptions } from './traffic.ts';

export interface WatchedChange {
  readonly type: string;
  readonly key: string;
  readonly value?: JsonRecord | undefined;
}

export class WatchCheck {
  readonly #firstVersion: number;
  readonly #putEveryMs: number;
  readonly #startMs = performance.now();
  #puts = 0;
  #expired = 0;
  #lagMs = 0;

  /** The first put is due at once. */
  constructor({ firstVersion, perSecond }: Pick<TrafficOptions, 'firstVersion' | 'perSecond'>) {
    this.#firstVersion = firstVersion;
    this.#putEveryMs = 1000 / perSecond;
  }

  /** Puts that were delivered. */
  get puts(): number {
    return this.#puts;
  }

  receive({ type, key, value }: WatchedChange): void {
    if (type === 'del') {
      assert(isExpiringKey(key), 'only values with a TTL are deleted');
      this.#expired++;
      return;
    }
    const number = (value?.version ?? Number.NaN) - this.#firstVersion;
    if (number !== this.#puts) {
      const message = `The watch delivered put ${number} in place of put ${this.#puts}.`;
      throw new ThemisError('THEMIS_ASSERTION', message);
    }
    this.#lagMs = Math.max(this.#lagMs, this.#overdueMs());
    this.#puts++;
  }

  /** Since the last call. A put that is still missing counts, so a stalled watch shows. */
  takeInterval(isWriting: boolean): { watchLagMs: number; expired: number } {
    const watchLagMs = Math.max(this.#lagMs, isWriting ? this.#overdueMs() : 0);
    const interval = { watchLagMs, expired: this.#expired };
    [this.#lagMs, this.#expired] = [0, 0];
    return interval;
  }

  #overdueMs(): number {
    return performance.now() - this.#startMs - this.#puts * this.#putEveryMs;
  }
}
