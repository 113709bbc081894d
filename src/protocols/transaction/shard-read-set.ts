/** An attempt's reads of one shard behind a connection, all of one version of it. */
import type { KeySpan } from './common/key-span.ts';
import type { Reads } from './common/recent-writes.ts';
import type { TrackedPoint, TrackedRead, VersionedReads } from './participant/shard-commits.ts';

/**
 * Invariant: all reads are of one ballot and valid at one version; `add` reports a read that is
 * not.
 */
export class ShardReadSet implements Reads {
  readonly number: number;
  readonly keys: string[] = [];
  readonly spans: KeySpan[] = [];
  /** All reads hold from `#since` up to this point. */
  #point: TrackedPoint;
  #since = 0;
  /** The leader's time at the first read, and the latest expiry that a read has met. */
  #wallMs = Number.POSITIVE_INFINITY;
  #lapsedMs = 0;

  constructor(number: number, point: TrackedPoint) {
    this.number = number;
    this.#point = point;
  }

  get isEmpty(): boolean {
    return this.keys.length === 0 && this.spans.length === 0;
  }

  get version(): number {
    return this.#point.version;
  }

  /** False if the values cannot be of the same point in time as the earlier reads. */
  add(names: readonly string[], read: TrackedRead): boolean {
    const { point, since } = read;
    for (const name of names) this.keys.push(name);
    if (point.ballot !== this.#point.ballot) return false;
    if (point.version < this.#point.version) this.#point = point;
    this.#since = Math.max(this.#since, since);
    this.#wallMs = Math.min(this.#wallMs, read.wallMs);
    this.#lapsedMs = Math.max(this.#lapsedMs, read.lapsedMs);
    return this.#since <= this.#point.version && this.#lapsedMs <= this.#wallMs;
  }

  /** For the leader: these keys and ranges must be unchanged since the reads. */
  unchanged({ keys, spans }: Reads = this): VersionedReads {
    return { tracked: { ...this.#point, keys: [...keys], spans } };
  }
}
