/** The puts and gets of a soak, and the checks of their results. */
import type { Themis } from '../../src/index.ts';
import { assert } from '../../src/runtime/base/index.ts';
import { createRandomSource } from '../harness/index.ts';
import { Shuffle, stringKey } from '../kv/index.ts';
import { checkRecord, type JsonRecord, makeRecord, type SizedStore } from '../size/index.ts';

export type SoakDatabase = Themis<string, JsonRecord>;

export interface TrafficOptions {
  readonly store: SizedStore;
  /** Put number n writes version `firstVersion + n`. */
  readonly firstVersion: number;
  readonly perSecond: number;
  readonly ttlMs: number;
}

interface Expiring {
  readonly key: string;
  readonly id: number;
  readonly version: number;
  readonly expiresMs: number;
}

/** One put in so many has a TTL, and one get in so many reads such a value. */
const ttlEvery = 10;
/** The store's clock and this one may differ by as much. */
const clockSlackMs = 100;

/** A value with a TTL has a key of its own between the records, so that no record vanishes. */
export function isExpiringKey(key: string): boolean {
  return key.includes(':');
}

export class Traffic {
  readonly #db: Pick<SoakDatabase, 'put' | 'get'>;
  readonly #options: TrafficOptions;
  readonly #order: Shuffle;
  readonly #random = createRandomSource(1, 'soak');
  /** The last acknowledged version of each record. */
  readonly #versions: Float64Array;
  /** A ring of the latest values with a TTL; half of them have expired. */
  readonly #expiring: Expiring[] = [];
  readonly #expiringMax: number;
  #expiringCount = 0;

  constructor(db: Pick<SoakDatabase, 'put' | 'get'>, options: TrafficOptions) {
    const { store, firstVersion, perSecond, ttlMs } = options;
    this.#db = db;
    this.#options = options;
    this.#order = new Shuffle(store.records, firstVersion);
    // Pages that were touched only later would look like a leak.
    this.#versions = new Float64Array(store.records).fill(-1);
    this.#expiringMax = Math.ceil((2 * perSecond * ttlMs) / 1000 / ttlEvery);
  }

  async put(sequence: number): Promise<void> {
    const { store, firstVersion, ttlMs } = this.#options;
    const [id, version] = [this.#order.at(sequence % store.records), firstVersion + sequence];
    const value = makeRecord(store, id, version);
    if (sequence % ttlEvery !== 0) {
      await this.#db.put(stringKey(id), value);
      this.#versions[id] = Math.max(version, this.#versions[id] as number);
      return;
    }
    const [key, expiresMs] = [`${stringKey(id)}:${version}`, Math.ceil(Date.now() + ttlMs)];
    await this.#db.put(key, value, { expiresMs });
    this.#expiring[this.#expiringCount++ % this.#expiringMax] = { key, id, version, expiresMs };
  }

  async get(sequence: number): Promise<void> {
    const { store } = this.#options;
    if (sequence % ttlEvery === 0 && this.#expiring.length > 0) {
      return this.#getExpiring(
        this.#expiring[this.#random.below(this.#expiring.length)] as Expiring,
      );
    }
    const id = this.#random.below(store.records);
    const acknowledged = this.#versions[id] as number;
    checkRecord(store, await this.#db.get(stringKey(id)), id, acknowledged);
  }

  async #getExpiring({ key, id, version, expiresMs }: Expiring): Promise<void> {
    const calledMs = Date.now();
    const found = await this.#db.get(key);
    if (found === undefined) {
      assert(Date.now() > expiresMs - clockSlackMs, 'a value stays until its TTL is over');
      return;
    }
    assert(calledMs < expiresMs + clockSlackMs, 'a value is gone once its TTL is over');
    checkRecord(this.#options.store, found, id, version);
  }
}
