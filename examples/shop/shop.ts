// The shop's data and rules. It knows nothing of HTTP, and works on any form of a store.
import { type Themis, type Transaction, typed } from 'themis-engine';
import { openQueue } from 'themis-engine/queue';
import { busyCounter, idGenerator } from '../recipes/counters.mjs';
import { openOutbox } from '../recipes/outbox.mjs';
import { idempotent } from '../recipes/retry.mjs';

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
  const revenue = busyCounter(db, 'revenue');
  const outbox = openOutbox(db);
  const once = idempotent(db);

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
    return once(`${user.id}:${requestId}`, async (tx: Transaction) => {
      const product = await tx.in(products).get([productId]);
      if (product === undefined) throw refusal('NOT_FOUND', `there is no ${productId}`);
      if (product.stock === 0) throw refusal('SOLD_OUT', `${productId} is sold out`);
      const stock = product.stock - 1;
      const receipt = { id, product: productId, cents: product.cents };
      await tx.in(products).put({ ...product, stock });
      await tx.in(orders).put({ ...receipt, user: user.id, placed: new Date() });
      await tx.in(mails).add({ to: user.email, text: `your ${productId} is on its way` });
      await revenue.add(tx, product.cents);
      await outbox.publish(tx, { product: productId, stock });
      return receipt;
    });
  }

  /** Sends the mails and reports the revenue, until `signal` aborts. */
  function work(signal: AbortSignal) {
    const send = (to: string, text: string) => console.log(`mail to ${to}: ${text}`);
    const report = async () => console.log(`revenue: ${await revenue.total()} cents`);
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
