/**
 * The part of a load that uses a collection and a queue, which all processes of a scenario share.
 * One transaction adds an order with its job, and marks the writer's previous order as paid, which
 * moves its index entry. The job writes a receipt.
 */
import assert from 'node:assert/strict';
import type { openQueue, QueueJob } from '../../src/modules/queue/index.ts';
import type { Database } from './contents.ts';
import { claimMs, drain } from './jobs.ts';

interface Order {
  readonly writer: string;
  readonly number: number;
  readonly status: 'new' | 'paid';
}

export interface Orders {
  place(writer: string, number: number): Promise<void>;
  work(signal: AbortSignal): Promise<void>;
  /** Runs the jobs that are left. Then records, index and receipts must agree. */
  verify(writer: string, acknowledged: number): Promise<void>;
}

const receiptKey = ({ writer, number }: Order): string => `receipt/${writer}/${number}`;

export async function openOrders(db: Database, open: typeof openQueue): Promise<Orders> {
  const orders = await db.collection<Order>('orders', {
    key: ['writer', 'number'],
    indexes: { byStatus: ['writer', 'status'] },
  });
  // On a busy host, claims expire while their workers live.
  const receipts = open<Order>(db, 'receipts', { claimMs, retryMs: 0, attemptsMax: 100 });
  const writeReceipt = ({ data }: QueueJob<Order>) => db.put(receiptKey(data), Buffer.from('sent'));
  const withStatus = (writer: string, status: Order['status']) => {
    return all(orders.by('byStatus').values({ prefix: [writer, status] }));
  };
  return {
    async place(writer, number) {
      const order: Order = { writer, number, status: 'new' };
      await db.transaction(async (tx) => {
        await tx.in(orders).put(order);
        await tx.in(receipts).add(order);
        if (number === 0) return;
        await tx.in(orders).update([writer, number - 1], (old) => ({ ...old, status: 'paid' }));
      });
      assert.deepEqual(await orders.get([writer, number]), order);
    },
    work: (signal) => receipts.work(writeReceipt, { concurrency: 4, signal }),
    async verify(writer, acknowledged) {
      const found = await all(orders.values({ prefix: [writer] }));
      const { length } = found;
      assert.ok(length >= acknowledged, `${writer}: ${length} of ${acknowledged} are left`);
      const expected = found.map((_, number): Order => {
        return { writer, number, status: number === length - 1 ? 'new' : 'paid' };
      });
      assert.deepEqual(found, expected);
      assert.deepEqual(await withStatus(writer, 'paid'), expected.slice(0, -1));
      assert.deepEqual(await withStatus(writer, 'new'), expected.slice(-1));
      await drain(receipts, writeReceipt);
      const sent = await db.keys({ gte: `receipt/${writer}/`, lt: `receipt/${writer}0` }).all();
      assert.deepEqual(sent, expected.map(receiptKey).sort());
    },
  };
}

async function all<T>(values: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = [];
  for await (const value of values) list.push(value);
  return list;
}
