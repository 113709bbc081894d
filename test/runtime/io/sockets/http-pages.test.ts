/** The HTTP server for operators: answers, refusals, a port in use, closing. */
import { channel } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { connect, type Server, type Socket } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isThemisError } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { type HttpPages, serveHttpPages } from '../../../../src/runtime/io/index.ts';

const page: HttpPages = {
  '/page': async (query) => ({ status: 200, body: `page ${query.get('x')}\n` }),
};

const start = (pages = page, port = 0) => serveHttpPages('127.0.0.1', port, pages);

const get = (port: number, path: string, method = 'GET') =>
  fetch(`http://127.0.0.1:${port}${path}`, { method });

test('serves its pages, and refuses the rest', async () => {
  const json = { status: 503, type: 'application/json', body: '{}' };
  const server = await start({ ...page, '/json': async () => json });
  const found = await get(server.port, '/page?x=1');
  assert.equal([found.status, await found.text()], [200, 'page 1\n']);
  assert.is(found.headers.get('content-type'), 'text/plain; charset=utf-8');
  const other = await get(server.port, '/json');
  assert.equal([other.status, other.headers.get('content-type')], [503, 'application/json']);
  for (const path of ['/', '/toString', '/__proto__', '/page/../etc', '/page/']) {
    const absent = await get(server.port, path);
    assert.equal([absent.status, /\/page, \/json/.test(await absent.text())], [404, true], path);
  }
  const post = await get(server.port, '/page', 'POST');
  assert.equal([post.status, post.headers.get('allow')], [405, 'GET, HEAD']);
  const head = await get(server.port, '/page', 'HEAD');
  assert.equal([head.status, await head.text()], [200, '']);
  await server.close();
});

test('a client that ends its side after the request gets the answer', async () => {
  const requests = channel('http.server.request.start');
  let ended: Promise<unknown> = Promise.resolve();
  const note = (message: unknown): void => {
    ended = once((message as { socket: Socket }).socket, 'end');
  };
  requests.subscribe(note);
  const server = await start({ '/late': () => ended.then(() => ({ status: 200, body: 'late' })) });
  const socket = connect(server.port, '127.0.0.1').end('GET /late HTTP/1.1\r\nHost: a\r\n\r\n');
  assert.match(Buffer.concat(await socket.toArray()).toString(), /^HTTP.1.1 200 .*late$/s);
  requests.unsubscribe(note);
  await server.close();
});

test('connections that the system cannot accept end nothing', async () => {
  const server = await start();
  const requests = channel('http.server.request.start');
  const fail = (message: unknown): void => {
    const { server: listening } = message as { server: Server };
    for (let i = 0; i < 2; i++) listening.emit('error', new Error('accept EMFILE'));
  };
  requests.subscribe(fail);
  assert.is((await get(server.port, '/page')).status, 200);
  requests.unsubscribe(fail);
  await server.close();
});

test('a page that fails is answered with 500 and the reason', async () => {
  const server = await start({ '/page': async () => Promise.reject(new Error('no arena')) });
  const scrape = await get(server.port, '/page');
  assert.is(scrape.status, 500);
  assert.match(await scrape.text(), /no arena/);
  await server.close();
});

test('a port in use is a typed error that names it', async () => {
  const first = await start();
  const error = await start(page, first.port).then(
    () => null,
    (reason: unknown) => reason,
  );
  assert.ok(isThemisError(error, 'THEMIS_PORT_UNAVAILABLE'));
  assert.ok(error.message.includes(`127.0.0.1:${first.port} is in use`));
  await first.close();
  const again = await start(page, first.port);
  assert.is(again.port, first.port, 'the port is free after close');
  await again.close();
});

test('a host that is not ours is a typed error', async () => {
  const error = await serveHttpPages('192.0.2.1', 0, page).then(
    () => null,
    (reason: unknown) => reason,
  );
  assert.ok(isThemisError(error, 'THEMIS_PORT_UNAVAILABLE'));
});

test('close answers the request under way, and nothing connects afterwards', async () => {
  let release = (): void => undefined;
  const asked = new Promise<void>((resolve) => {
    release = resolve;
  });
  let arrived = (): void => undefined;
  const waiting = new Promise<void>((resolve) => {
    arrived = resolve;
  });
  const server = await start({
    '/page': async () => {
      arrived();
      await asked;
      return { status: 200, body: 'late\n' };
    },
  });
  const scrape = get(server.port, '/page');
  await waiting;
  const closing = server.close();
  assert.is(server.close(), closing);
  release();
  assert.is(await (await scrape).text(), 'late\n');
  await closing;
  const refused = await get(server.port, '/page').then(
    () => null,
    (error: unknown) => error,
  );
  assert.instance(refused, TypeError);
});

test('at the limit the oldest idle connection goes, and none holds up close', async () => {
  const server = await start();
  const open = (): Promise<Socket> =>
    new Promise((resolve, reject) => {
      const socket = connect(server.port, '127.0.0.1', () => resolve(socket));
      socket.once('error', reject);
    });
  const sockets: Socket[] = [];
  for (let i = 0; i < limits.metricConnectionsMax; i++) sockets.push(await open());
  const dropped = once((sockets[0] as Socket).resume(), 'close');
  assert.is((await fetch(`http://127.0.0.1:${server.port}/none`)).status, 404);
  await dropped;
  assert.is(sockets.filter(({ destroyed }) => destroyed).length, 1);
  await server.close();
  for (const socket of sockets) socket.destroy();
});

test.run();
