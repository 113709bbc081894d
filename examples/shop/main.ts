// Starts the shop on a folder or on a cluster, and stops it in order.
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { parseArgs } from 'node:util';
import { connect, open } from 'themis-engine';
import { createApp } from './app.ts';
import { openShop } from './shop.ts';

const { dir, endpoints, certs, port } = parseArgs({
  options: {
    dir: { type: 'string', default: './shop-data' },
    endpoints: { type: 'string' },
    certs: { type: 'string' },
    port: { type: 'string', default: '3000' },
  },
}).values;

const security = certs === undefined ? { insecure: true } : { certificates: certs };
const db = endpoints === undefined ? await open(dir) : await connect(endpoints, security);
const shop = await openShop(db);
const server = (await createApp(db, shop)).listen(Number(port), '127.0.0.1');
await once(server, 'listening');

const stop = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => stop.abort());
console.log(`listening on http://127.0.0.1:${(server.address() as AddressInfo).port}`);
await shop.work(stop.signal);

// The store closes last. Event streams never end by themselves, so requests get one second.
setTimeout(() => server.closeAllConnections(), 1000).unref();
await once(server.close(), 'close');
await db.close();
