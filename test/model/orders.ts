/** A collection beside the keys of the model, with two indexes and with TTLs. */
import { deepStrictEqual } from 'node:assert';
import { type Themis, typed } from '../../src/index.ts';
import type { RandomStream } from '../../src/runtime/io/index.ts';
import type { Progress } from './progress.ts';

const groups = 5;

/** Versions differ, so `rank` is unique. Some records need cbor-x, and some have no `extra`. */
function orderOf(id: number, version: number) {
  const extra = [
    new Date(version),
    `größe ${id}`,
    [version / 3, null],
    new Set([id]),
    'x'.repeat(id % 900),
  ][version % 7];
  return {
    id,
    group: version % groups,
    rank: Math.imul(version, 0x9e37_79b1),
    ...(extra && { extra }),
  };
}

function openOrders(db: Themis) {
  return db.collection('orders', {
    schema: typed<ReturnType<typeof orderOf>>(),
    key: ['id'],
    indexes: { byGroup: ['group', 'rank'], byRank: { fields: ['rank'], unique: true } },
  });
}

type OrderCollection = Awaited<ReturnType<typeof openOrders>>;

export class Orders {
  readonly #db: Themis;
  readonly #orders: OrderCollection;
  readonly #progress: Progress;
  readonly #random: RandomStream;

  private constructor(
    db: Themis,
    orders: OrderCollection,
    progress: Progress,
    random: RandomStream,
  ) {
    this.#db = db;
    this.#orders = orders;
    this.#progress = progress;
    this.#random = random;
  }

  static async open(db: Themis, progress: Progress, random: RandomStream): Promise<Orders> {
    return new Orders(db, await openOrders(db), progress, random);
  }

  /** Writes side by side, and reads while the writes are still pending. */
  async write(): Promise<void> {
    await Promise.all(Array.from({ length: 1 + this.#random.below(24) }, () => this.#writeOne()));
    await this.compare();
  }

  async compare(): Promise<void> {
    const random = this.#random;
    const group = random.below(groups);
    const query = {
      prefix: [group] as const,
      reverse: random.chance(0.5),
      limit: 1 + random.below(40),
    };
    const all = this.#progress.orders
      .flatMap((version, id) =>
        version !== 0 && version % groups === group ? [orderOf(id, version)] : [],
      )
      .sort((one, other) => (query.reverse ? other.rank - one.rank : one.rank - other.rank));
    const read = async (orders: Pick<OrderCollection, 'by'>) => {
      const index = orders.by('byGroup');
      const { records, cursor } = await index.page(query);
      if (cursor !== undefined) records.push(...(await index.page({ ...query, cursor })).records);
      return { records, count: await index.count({ prefix: query.prefix }) };
    };
    const found = await (random.chance(0.3)
      ? this.#db.transaction((tx) => read(tx.in(this.#orders)))
      : read(this.#orders));
    deepStrictEqual(found, { records: all.slice(0, 2 * query.limit), count: all.length });
    this.#progress.counts.reads += found.records.length + 1;
  }

  /** A record has expired when it is written, or outlasts the run, so no result depends on time. */
  #writeOne(): Promise<unknown> {
    const random = this.#random;
    const { orders } = this.#progress;
    const id = random.below(orders.length);
    const version = ++this.#progress.lastVersion;
    orders[id] = 0;
    if (random.chance(0.15)) return this.#orders.del([id]);
    const order = orderOf(id, version);
    if (random.chance(0.15)) return this.#orders.put(order, { expiresMs: Date.now() - 60_000 });
    orders[id] = version;
    return this.#orders.put(order, random.chance(0.3) ? { ttlMs: 30 * 86_400_000 } : {});
  }
}
