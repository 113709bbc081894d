/** Collects for one job the outcomes of repairs in a range of values, whatever started them. */
import { type ThemisError, Waiters } from '../../runtime/base/index.ts';

/** Values with `after < blob <= last`. */
export interface BlobRange {
  readonly after: number;
  readonly last: number;
}

export const allBlobs: BlobRange = { after: 0, last: Number.POSITIVE_INFINITY };

export function isInRange({ after, last }: BlobRange, blob: number): boolean {
  return blob > after && blob <= last;
}

export interface RepairOutcomes {
  /** Values that lacked fragments and are whole again. */
  readonly repaired: number;
  /** The error of each value that still lacks fragments. */
  readonly failures: ReadonlyMap<number, ThemisError>;
  readonly pending: number;
}

export class RepairWatch {
  readonly #range: BlobRange;
  readonly #changed: (outcomes: RepairOutcomes) => void;
  readonly #rebuilt = new Set<number>();
  readonly #repaired = new Set<number>();
  readonly #failures = new Map<number, ThemisError>();
  readonly #pending = new Set<number>();
  readonly #waiters = new Waiters();

  constructor(range: BlobRange, changed: (outcomes: RepairOutcomes) => void) {
    this.#range = range;
    this.#changed = changed;
  }

  get outcomes(): RepairOutcomes {
    return { repaired: this.#repaired.size, failures: this.#failures, pending: this.#pending.size };
  }

  isPending(blob: number): boolean {
    return this.#pending.has(blob);
  }

  rebuilt(blob: number): void {
    if (isInRange(this.#range, blob)) this.#rebuilt.add(blob);
  }

  /** `failure` is null if the value is whole or deleted. The last outcome of a value counts. */
  settled(blob: number, failure: ThemisError | null): void {
    if (!isInRange(this.#range, blob)) return;
    this.#pending.delete(blob);
    this.#failures.delete(blob);
    if (failure !== null) {
      this.#failures.set(blob, failure);
      this.#repaired.delete(blob);
    } else if (this.#rebuilt.delete(blob)) this.#repaired.add(blob);
    this.#changed(this.outcomes);
    if (this.#pending.size === 0) this.#waiters.wake();
  }

  /** Resolves when each of the values has an outcome, or at `abort`. */
  async waitFor(blobs: readonly number[]): Promise<void> {
    for (const blob of blobs) if (!this.#failures.has(blob)) this.#pending.add(blob);
    if (this.#pending.size > 0) await this.#waiters.wait();
  }

  abort(): void {
    this.#waiters.wake();
  }
}
