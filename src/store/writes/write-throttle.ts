/**
 * Limits the bytes that users write per second, for an archive that would fall behind.
 * store/backup/archive/backpressure.ts sets the rate.
 *
 * Small and large writes each have a token bucket and a queue, so a bulk load delays no small write
 * while those use less than half of the rate. A full bucket overflows into the other. A write of
 * any size passes when its bucket is not in debt, and later writes wait until the debt is paid.
 *
 * Invariants: each queue is first in, first out; the timer runs exactly while a write waits;
 * records of Themis never wait. Callers bound the number of waiting writes.
 */
import { limits } from '../../runtime/config/index.ts';
import type { Runtime } from '../../runtime/io/index.ts';
import { lengthOf } from '../../storage/blob/index.ts';
import { isUserWrite } from '../../storage/state/index.ts';
import type { WriteOperation } from './write-operation.ts';

interface TokenBucket {
  /** In bytes; negative for a debt. */
  balance: number;
  readonly queue: { readonly bytes: number; readonly admit: () => void }[];
}

const refillMs = 20;
/** A bucket holds the tokens of this time. */
const burstMs = 250;

export class WriteThrottle {
  /** Both count since the start. */
  admittedBytes = 0;
  delayedWrites = 0;
  readonly #runtime: Omit<Runtime, 'random'>;
  readonly #small: TokenBucket = { balance: 0, queue: [] };
  readonly #large: TokenBucket = { balance: 0, queue: [] };
  #bytesPerMs = Infinity;
  #refilledMs = 0;
  #stopTimer: (() => void) | null = null;

  constructor(runtime: Omit<Runtime, 'random'>) {
    this.#runtime = runtime;
  }

  get bytesPerMs(): number {
    return this.#bytesPerMs;
  }

  get hasWaiters(): boolean {
    return this.#stopTimer !== null;
  }

  /** Sets a finite rate, and forgives debts beyond `debtBytesMax`. */
  limit(bytesPerMs: number, debtBytesMax: number): void {
    if (this.#bytesPerMs === Infinity) this.#refilledMs = this.#runtime.clock.monotonicMs();
    this.#bytesPerMs = bytesPerMs;
    for (const bucket of [this.#small, this.#large]) {
      bucket.balance = Math.max(bucket.balance, -debtBytesMax);
    }
  }

  /** Admits all writes, until the next `limit`. */
  lift(): void {
    this.#bytesPerMs = Infinity;
    this.#small.balance = 0;
    this.#large.balance = 0;
    this.#drain();
  }

  /** Counts a write and returns true, unless it would have to wait. */
  tryAdmit(bytes: number): boolean {
    const bucket = this.#bucketFor(bytes);
    if (bucket.queue.length > 0) return bytes === 0;
    if (bucket.balance < 0) this.#refill();
    if (bucket.balance < 0) return bytes === 0;
    this.#charge(bucket, bytes);
    return true;
  }

  /** Null if the write may proceed at once. Never rejects. */
  admit(bytes: number): Promise<void> | null {
    if (this.tryAdmit(bytes)) return null;
    this.delayedWrites++;
    if (this.#stopTimer === null) this.#startTimer();
    return new Promise((admit) => this.#bucketFor(bytes).queue.push({ bytes, admit }));
  }

  /**
   * Delays the success of a write that is under way. A wait before the write would reorder a
   * session, or make a transaction conflict.
   */
  delayAnswer<T>(bytes: number, answer: Promise<T>): Promise<T> {
    const admitted = this.admit(bytes);
    return admitted === null ? answer : answer.then(() => admitted).then(() => answer);
  }

  #bucketFor(bytes: number): TokenBucket {
    return bytes < limits.archiveLargeWriteBytes ? this.#small : this.#large;
  }

  #charge(bucket: TokenBucket, bytes: number): void {
    this.admittedBytes += bytes;
    if (this.#bytesPerMs !== Infinity) bucket.balance -= bytes;
  }

  #refill(): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    const half = ((nowMs - this.#refilledMs) * this.#bytesPerMs) / 2;
    const capacity = burstMs * this.#bytesPerMs;
    const small = this.#small.balance + half;
    const large = this.#large.balance + half;
    this.#small.balance = Math.min(capacity, small + Math.max(0, large - capacity));
    this.#large.balance = Math.min(capacity, large + Math.max(0, small - capacity));
    this.#refilledMs = nowMs;
  }

  #drain(): void {
    for (const bucket of [this.#small, this.#large]) {
      let count = 0;
      for (const { bytes, admit } of bucket.queue) {
        if (bucket.balance < 0) break;
        this.#charge(bucket, bytes);
        admit();
        count++;
      }
      bucket.queue.splice(0, count);
    }
    this.#stopTimer?.();
    if (this.#small.queue.length + this.#large.queue.length > 0) this.#startTimer();
  }

  #startTimer(): void {
    // Timers keep no process alive.
    const release = this.#runtime.keepAlive();
    const timer = this.#runtime.timers.after(refillMs, () => {
      this.#refill();
      this.#drain();
    });
    this.#stopTimer = () => {
      this.#stopTimer = null;
      timer.cancel();
      release();
    };
  }
}

/** The bytes that a throttle counts for a write: with its large values, and 0 unless a user's. */
export function throttledBytes(operations: readonly WriteOperation[]): number {
  if (!isUserWrite(operations)) return 0;
  let bytes = 0;
  for (const operation of operations) {
    bytes += operation.key.length;
    if (operation.type === 'put') bytes += operation.value.length;
    else if (operation.type === 'blob') bytes += lengthOf(operation.value);
  }
  return bytes;
}
