// The shop's data and rules. It knows nothing of HTTP, and works on any form of a store.
import { fileURLToPath } from 'node:url';
import { busyCounter, idGenerator } from '../recipes/counters.mjs';
import { every } from '../recipes/cron.mjs';
import { load } from '../recipes/load.mjs';
import { migrate } from '../recipes/migrate.mjs';
import { openOutbox } from '../recipes/outbox.mjs';
import { page } from '../recipes/page.mjs';
import { openQueue } from '../recipes/queue.mjs';
import { idempotent, retry } from '../recipes/retry.mjs';
import { openUsers } from '../recipes/users.mjs';

const catalog = fileURLToPath(new URL('products.ndjson', import.meta.url));

const refusal = (code, message) => Object.assign(new Error(message), { code });

/** The first release of the shop stored prices in euros. */
function priceInCents({ euros, ...product }) {
  return euros === undefined ? product : { ...product, cents: Math.round(euros * 100) };
}

/** Loads the catalog at the first start. The lease makes other instances wait for that. */
async function prepare(db, products) {
  const setup = db.sublevel('setup');
  const lease = await db.lease('setup');
  try {
    if (!(await setup.has('catalog'))) {
      await load(products, catalog, ({ id }) => id);
      await setup.put('catalog', 'loaded', { lease });
    }
  } finally {
    await lease.release();
  }
  await migrate(db, 'prices-in-cents', products, priceInCents);
}

export async function openShop(db) {
  const products = db.sublevel('products', { valueEncoding: 'json' });
  const orders = db.sublevel('orders', { keyEncoding: 'tuple', valueEncoding: 'json' });
  const users = openUsers(db);
  const nextId = idGenerator(db, 'ids');
  const revenue = busyCounter(db, 'revenue');
  const mails = openQueue(db, 'mails');
  const outbox = openOutbox(db);
  const once = idempotent(db);
  await prepare(db, products);

  async function signUp(email, city) {
    const user = { id: String(await nextId()), email, city };
    await retry(() => db.transaction((tx) => users.save(tx, user)));
    return user;
  }

  /** Stock, order, revenue, mail and event are written together, or not at all. */
  async function order(user, productId, requestId) {
    const id = await nextId();
    return once(`${user.id}:${requestId}`, async (tx) => {
      const product = await tx.in(products).get(productId);
      if (product === undefined) throw refusal('NOT_FOUND', `there is no ${productId}`);
      if (product.stock === 0) throw refusal('SOLD_OUT', `${productId} is sold out`);
      const stock = product.stock - 1;
      const placed = { id, product: productId, cents: product.cents };
      await tx.in(products).put(productId, { ...product, stock });
      await tx.in(orders).put([user.id, Date.now(), id], placed);
      await revenue.add(tx, product.cents);
      await mails.add(tx, { to: user.email, text: `your ${productId} is on its way` });
      await outbox.publish(tx, { product: productId, stock });
      return placed;
    });
  }

  /** Sends the mails and reports the revenue, until `signal` aborts. */
  function work(signal) {
    const send = ({ data }) => console.log(`mail to ${data.to}: ${data.text}`);
    const report = async () => console.log(`revenue: ${await revenue.total()} cents`);
    const workers = Array.from({ length: 4 }, () => mails.work(send, signal));
    return Promise.all([...workers, every(db, 'report', 3_600_000, report, signal)]);
  }

  return {
    signUp,
    order,
    work,
    products: (cursor) => page(products, { cursor }),
    ordersOf: (user, cursor) => page(orders, { prefix: [user.id], cursor, reverse: true }),
    serveEvents: outbox.serve,
  };
}
