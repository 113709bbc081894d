// The shop's data and rules. It knows nothing of HTTP, and works on any form of a store.
import { type Themis, type Transaction, typed } from 'themis-engine';
import { openQueue } from 'themis-engine/queue';
import { idGenerator } from '../recipes/counters.mjs';
import { openOutbox } from '../recipes/outbox.mjs';
import { retry } from '../recipes/retry.mjs';

export interface User {
  id: number;
  email: string;
  city: string;
}

interface Product {
  id: string;
  stock: number;
  cents: number;
}

interface Order {
  id: number;
  user: number;
  placed: Date;
  product: string;
  cents: number;
}

export type Shop = Awaited<ReturnType<typeof openShop>>;

const catalog: Product[] = [
  { id: 'coffee', stock: 100, cents: 450 },
  { id: 'milk', stock: 100, cents: 120 },
  { id: 'tea', stock: 2, cents: 300 },
];

const refusal = (code: string, message: string) => Object.assign(new Error(message), { code });

export async function openShop(db: Themis) {
  const products = await db.collection('products', { schema: typed<Product>(), key: ['id'] });
  const users = await db.collection('users', {
    schema: typed<User>(),
    key: ['id'],
    indexes: { byEmail: { fields: ['email'], unique: true } },
  });
  const orders = await db.collection('orders', {
    schema: typed<Order>(),
    key: ['id'],
    indexes: { byUser: ['user', 'placed'] },
  });
  const mails = openQueue<{ to: string; text: string }>(db, 'mails');
  const reports = openQueue<null>(db, 'reports');
  const nextId = idGenerator(db, 'ids');
  const totals = db.sublevel<string, number>('totals', { valueEncoding: 'json' });
  const receipts = db.sublevel<string, object>('receipts', { valueEncoding: 'json' });
  const outbox = openOutbox(db);

  await db.transaction(async (tx) => {
    if ((await tx.in(products).count()) === 0) await tx.in(products).putMany(catalog);
  });
  await reports.schedule('revenue', { everyMs: 3_600_000 }, null);

  async function signUp(email: string, city: string): Promise<User> {
    const user = { id: await nextId(), email, city };
    await users.put(user);
    return user;
  }

  /** Stock, order, revenue, mail and event are written together, or not at all. */
  async function order(user: User, productId: string, requestId: string): Promise<unknown> {
    const id = await nextId();
    const request = `${user.id}:${requestId}`;
    const place = async (tx: Transaction) => {
      const earlier = await tx.in(receipts).get(request);
      if (earlier !== undefined) return earlier;
      const product = await tx.in(products).get([productId]);
      if (product === undefined) throw refusal('NOT_FOUND', `there is no ${productId}`);
      if (product.stock === 0) throw refusal('SOLD_OUT', `${productId} is sold out`);
      const stock = product.stock - 1;
      const receipt = { id, product: productId, cents: product.cents };
      await tx.in(products).put({ ...product, stock });
      await tx.in(orders).put({ ...receipt, user: user.id, placed: new Date() });
      await tx.in(mails).add({ to: user.email, text: `your ${productId} is on its way` });
      await tx.in(totals).increment('revenue', product.cents);
      await outbox.publish(tx, { product: productId, stock });
      await tx.in(receipts).put(request, receipt, { ttlMs: 86_400_000 });
      return receipt;
    };
    return retry(() => db.transaction(place));
  }

  /** Sends the mails and reports the revenue, until `signal` aborts. */
  function work(signal: AbortSignal) {
    const send = (to: string, text: string) => console.log(`mail to ${to}: ${text}`);
    const report = async () => console.log(`revenue: ${(await totals.get('revenue')) ?? 0} cents`);
    return Promise.all([
      mails.work(({ data }) => send(data.to, data.text), { concurrency: 4, signal }),
      reports.work(report, { signal }),
    ]);
  }

  return {
    signUp,
    order,
    work,
    products: (cursor?: string) => products.page({ cursor }),
    ordersOf: (user: User, cursor?: string) =>
      orders.by('byUser').page({ prefix: [user.id], reverse: true, limit: 20, cursor }),
    serveEvents: outbox.serve,
  };
}
