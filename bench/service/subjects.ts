/** The calls that the suite `service` measures, and Themis' side of them. */
import { open, typed } from '../../src/index.ts';
import { openQueue } from '../../src/modules/queue/index.ts';

export interface Order {
  id: number;
  customer: string;
  status: string;
  placed: number;
  cents: number;
  note: string;
}

/** Orders with indexes by customer and by status, each followed by `placed`. Writes are durable. */
export interface OrderStore {
  saveMany(orders: readonly Order[]): Promise<unknown> | unknown;
  save(order: Order): Promise<unknown> | unknown;
  /** The first 20 orders of a status from a time on. */
  page(status: string, placed: number): Promise<readonly Order[]> | readonly Order[];
  /** The last 5 orders of a customer. */
  latest(customer: string): Promise<readonly Order[]> | readonly Order[];
  count(status: string): Promise<number> | number;
  close(): Promise<unknown> | unknown;
}

/** A queue whose calls resolve when they are durable. */
export interface JobQueue {
  /** Processes whose processor time counts, too. */
  readonly servers: readonly number[];
  add(data: object): Promise<unknown>;
  addMany(data: readonly object[]): Promise<unknown>;
  /** Runs empty jobs, and stops the worker after `count` of them. Resolves with their number. */
  work(count: number, concurrency: number): Promise<number>;
  close(): Promise<unknown>;
}

export async function themisOrders(folder: string): Promise<OrderStore> {
  const db = await open(folder);
  const orders = await db.collection('orders', {
    schema: typed<Order>(),
    key: ['id'],
    indexes: { byCustomer: ['customer', 'placed'], byStatus: ['status', 'placed'] },
  });
  const [byCustomer, byStatus] = [orders.by('byCustomer'), orders.by('byStatus')];
  return {
    saveMany: (some) => orders.putMany(some),
    save: (order) => orders.put(order),
    page: async (status, placed) =>
      (await byStatus.page({ prefix: [status], gte: [status, placed], limit: 20 })).records,
    latest: async (customer) =>
      (await byCustomer.page({ prefix: [customer], reverse: true, limit: 5 })).records,
    count: (status) => byStatus.count({ prefix: [status] }),
    close: () => db.close(),
  };
}

export async function themisQueue(folder: string): Promise<JobQueue> {
  const db = await open(folder);
  const queue = openQueue<object>(db, 'bench');
  return {
    servers: [],
    add: (data) => queue.add(data),
    addMany: (all) =>
      db.transaction((tx) => Promise.all(all.map((data) => tx.in(queue).add(data)))),
    async work(count, concurrency) {
      const stop = new AbortController();
      let done = 0;
      await queue.work(() => ++done === count && stop.abort(), {
        concurrency,
        signal: stop.signal,
      });
      return done;
    },
    close: () => db.close(),
  };
}
