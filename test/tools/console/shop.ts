/** The data of a small shop: a collection with an index, and a queue with a failed job. */

import { type Themis, typed } from '../../../src/index.ts';
import { openQueue } from '../../../src/modules/queue/index.ts';
import { eventually } from './page-client.ts';

interface Order {
  id: number;
  customer: string;
  product: string;
  placed: Date;
  note?: string;
  lines?: { product: string; count: number }[];
}

const customers = ['ada', 'grace', 'linus'] as const;

/** Orders 1 to 500, of which 250 has the note. The job with this id fails in the queue `mails`. */
export async function stockShop(store: Themis, note: string, jobId: string) {
  const orders = await store.collection('orders', {
    schema: typed<Order>(),
    key: ['id'],
    indexes: { byCustomer: ['customer', 'placed'] },
  });
  const puts = Array.from({ length: 500 }, (_, at) => {
    const id = at + 1;
    const [customer = '', placed] = [customers[id % 3], new Date(Date.UTC(2026, 0, 1, id))];
    const more = id === 250 && { note, lines: [{ product: 'tea', count: 2 }] };
    const value = { id, customer, product: id % 2 ? 'mug' : 'tea', placed, ...more };
    return { type: 'put', collection: orders, value } as const;
  });
  await store.commit(puts);
  const mails = openQueue<{ to: string }>(store, 'mails', { attemptsMax: 1 });
  await mails.add({ to: 'ada@example.org' }, { id: jobId });
  const stop = new AbortController();
  const refuse = () => {
    throw new Error(`No mail for ${jobId}`, { cause: new Error('the mailbox is full') });
  };
  const working = mails.work(refuse, { signal: stop.signal });
  await eventually(() => mails.failed.get(jobId));
  stop.abort();
  await working;
  return { orders, mails };
}
