/**
 * Fails the reads of a handle whose collection was dropped, so that they return neither a part of
 * its records nor those of a successor.
 *
 * A read by key does not include the definition, which may lie in another shard. Instead, a read of
 * the definition gives the handle a lease, and a drop outwaits that lease between its mark and its
 * first delete. A read that ends after the lease reads the definition again.
 */
import { keepAlivePause, keepProcessAlive, nodeClock, nodeTimers } from '../../runtime/io/index.ts';
import { type ByteDatabase, type CollectionReader, definitionIn } from './definition.ts';
import { asBuffers, type CollectionLayout } from './layout.ts';
import type { QueryOptions } from './types.ts';

const leaseMs = 100;
/** Allows for a timer that fires early, and for clocks of different speeds. */
const marginMs = 20;
const clock = nodeClock();

/** Call this after the mark of a drop was committed or read. */
export function outwaitLeases(): Promise<void> {
  return keepAlivePause({ timers: nodeTimers(), keepAlive: keepProcessAlive }, leaseMs + marginMs);
}

export class DropCheck {
  readonly #db: ByteDatabase;
  readonly #layout: CollectionLayout;
  /** Snapshots that have this handle's collection. */
  readonly #snapshots = new WeakSet<object>();
  /** Monotonic, as is the next field. */
  #leaseEndMs = Number.NEGATIVE_INFINITY;
  #renewalMs = Number.NEGATIVE_INFINITY;

  constructor(db: ByteDatabase, layout: CollectionLayout) {
    this.#db = db;
    this.#layout = layout;
  }

  /** The result of a read of `reader` that has just begun. Rejects with THEMIS_COLLECTION_CHANGED. */
  resultOf<T>(
    reading: T | Promise<T>,
    reader: CollectionReader,
    { snapshot, signal }: QueryOptions,
  ): T | Promise<T> {
    // The caller may change its options after the call.
    const options = { snapshot, signal };
    if (reader !== this.#db || options.snapshot !== undefined)
      return Promise.all([reading, this.#checkIn(reader, options)]).then(([result]) => result);
    const checked = (result: T) =>
      clock.monotonicMs() < this.#leaseEndMs ? result : this.#renew(options).then(() => result);
    // One read renews the lease at its half, beside its own request.
    if (clock.monotonicMs() >= this.#renewalMs)
      return Promise.all([reading, this.#renew(options)]).then(([result]) => checked(result));
    return reading instanceof Promise ? reading.then(checked) : checked(reading);
  }

  async #renew({ signal }: QueryOptions): Promise<void> {
    const startMs = clock.monotonicMs();
    this.#renewalMs = startMs + leaseMs / 2;
    definitionIn(this.#layout, await this.#definitionIn(this.#db, { signal }));
    this.#leaseEndMs = Math.max(this.#leaseEndMs, startMs + leaseMs);
  }

  /** A transaction and a snapshot have the definition of their own point in time. */
  async #checkIn(reader: CollectionReader, options: QueryOptions): Promise<void> {
    const { snapshot } = options;
    if (snapshot !== undefined && this.#snapshots.has(snapshot)) return;
    const bytes = await this.#definitionIn(reader, options);
    // A snapshot may be older than the collection.
    if (bytes === undefined && snapshot !== undefined) return await this.#renew(options);
    definitionIn(this.#layout, bytes);
    if (snapshot !== undefined) this.#snapshots.add(snapshot);
  }

  /** A plain get may be answered by a replica that lags. */
  async #definitionIn(reader: CollectionReader, { snapshot, signal }: QueryOptions) {
    const keys = [this.#layout.definitionKey];
    return (await reader.getMany(keys, { ...asBuffers, snapshot, signal }))[0];
  }
}
