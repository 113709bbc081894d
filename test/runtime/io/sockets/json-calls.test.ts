/** JSON over HTTP against a server on loopback that answers well, badly and not at all. */
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { nodeJsonCalls } from '../../../../src/runtime/io/index.ts';

const answers: Readonly<Record<string, (response: ServerResponse, body: string) => void>> = {
  '/echo': (response, body) => response.end(body),
  '/lines': (response) => {
    response.write('{"a":1}\n{"a"');
    setImmediate(() => response.end(':2}\n\n{"a":3}'));
  },
  '/status': (response) => response.writeHead(503).end('{}'),
  '/garbage': (response) => response.end('<html>'),
  '/long': (response) => response.end('x'.repeat(limits.jsonLineMax + 1)),
  '/cut': (response) => {
    response.writeHead(200, { 'content-length': 100 });
    response.write('{"a":', () => response.destroy());
  },
  '/silent': () => undefined,
};

const server = createServer((request, response) => {
  let body = '';
  request.on('data', (chunk) => {
    body += chunk;
  });
  request.on('end', () => answers[request.url ?? '']?.(response, body));
});
let base = '';

test.before(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});

test.after(() => {
  server.closeAllConnections();
  server.close();
});

async function post(url: string, signal = new AbortController().signal): Promise<unknown[]> {
  const values: unknown[] = [];
  for await (const value of nodeJsonCalls().post(new URL(url), { a: 0 }, signal)) {
    values.push(value);
  }
  return values;
}

test('one value, and several as they come', async () => {
  assert.equal(await post(`${base}/echo`), [{ a: 0 }]);
  assert.equal(await post(`${base}/lines`), [{ a: 1 }, { a: 2 }, { a: 3 }]);
});

test('every failure has a code', async () => {
  for (const [path, code] of [
    ['/status', 'THEMIS_UNAVAILABLE'],
    ['/garbage', 'THEMIS_MESSAGE_INVALID'],
    ['/long', 'THEMIS_MESSAGE_INVALID'],
    ['/cut', 'THEMIS_UNAVAILABLE'],
  ] as const) {
    assert.is(await post(base + path).then(String, codeOf), code, path);
  }
});

test('a call ends when it is aborted, and when nobody listens', async () => {
  const controller = new AbortController();
  const silent = post(`${base}/silent`, controller.signal).then(String, codeOf);
  setImmediate(() => controller.abort());
  assert.is(await silent, 'THEMIS_UNAVAILABLE');
  await new Promise((resolve) => server.close(resolve));
  assert.is(await post(`${base}/echo`).then(String, codeOf), 'THEMIS_UNAVAILABLE');
});

test.run();
