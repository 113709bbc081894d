/**
 * Uploads and downloads of a service: a real server, and clients that go away, lie about the length
 * or send nothing. What fails has a code, keeps the old value and leaves nothing on the devices.
 */
import { EventEmitter, once } from 'node:events';
import {
  Agent,
  createServer,
  request as httpRequest,
  type IncomingMessage,
  type Server,
} from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../../src/index.ts';
import { codeOf, MiB } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../promises/trial.ts';

const old = Buffer.alloc(2 * MiB, 'old');
const bytesMax = 20 * MiB;
const requests = new EventEmitter();
let db: Themis;
let server: Server;
let liveBytes = 0;

async function liveBytesNow(): Promise<number> {
  return (await db.devices()).reduce((sum, device) => sum + device.liveBytes, 0);
}

test.before(async () => {
  // The history has no room for a replaced value.
  db = await open(temporaryFolder(), { snapshotLogBytes: 64 * 1024 });
  await db.put('key', old, { valueEncoding: 'buffer' });
  liveBytes = await liveBytesNow();
  server = createServer(async (request, response) => {
    const served =
      request.method === 'PUT'
        ? db.putStream('key', request, { bytesMax })
        : pipeline(db.getStream('key'), response);
    const outcome = await served.then(() => 'ok', codeOf);
    if (!response.headersSent) response.statusCode = outcome === 'ok' ? 200 : 413;
    response.end();
    requests.emit('served', outcome);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
});

test.after(async () => {
  server.closeAllConnections();
  server.close();
  await db.close();
});

async function request(head: string, body: Uint8Array): Promise<Socket> {
  const { port } = server.address() as AddressInfo;
  const socket = connect(port, '127.0.0.1');
  socket.on('error', () => undefined);
  socket.write(`${head} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n`);
  await new Promise((resolve) => socket.write(body, resolve));
  return socket;
}

/** The old value is there, and nothing else. */
async function assertUnchanged(what: string): Promise<void> {
  const value = await db.get<string, Buffer>('key', { valueEncoding: 'buffer' });
  assert.ok(value?.equals(old), what);
  // Devices may finish what they were writing before it is forgotten.
  await until(`${what} has left no bytes`, async () => (await liveBytesNow()) === liveBytes);
}

test('a client that goes away in the middle of its upload changes nothing', async () => {
  for (const length of [0, 10, 3 * MiB]) {
    const part = Buffer.alloc(length, 'new');
    const sized = Buffer.concat([Buffer.from(`Content-Length: ${length + 1}\r\n\r\n`), part]);
    const chunk = [`Transfer-Encoding: chunked\r\n\r\n${(length + 1).toString(16)}\r\n`, part];
    const chunked = Buffer.concat(chunk.map((one) => Buffer.from(one as string)));
    for (const body of [sized, chunked]) {
      for (const leave of ['end', 'resetAndDestroy'] as const) {
        const served = once(requests, 'served');
        (await request('PUT /', body))[leave]();
        const what = `${leave} after ${length} bytes`;
        assert.equal(await served, ['ECONNRESET'], what);
        await assertUnchanged(what);
      }
    }
  }
});

test('a client that goes away in the middle of its download frees what it read', async () => {
  const large = Buffer.alloc(16 * MiB);
  await db.put('key', large, { valueEncoding: 'buffer' });
  const served = once(requests, 'served');
  const socket = await request('GET /', Buffer.from('\r\n'));
  await once(socket, 'data');
  socket.pause();
  await db.put('key', old, { valueEncoding: 'buffer' });
  socket.destroy();
  assert.equal(await served, ['ERR_STREAM_PREMATURE_CLOSE']);
  // The state looks for what nobody reads any more when it is written to.
  await db.put('other', 'value');
  await assertUnchanged('after the download');
});

test('an upload that is too long is answered, and its connection can be used again', async () => {
  const { port } = server.address() as AddressInfo;
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const put = async (bytes: number): Promise<number | undefined> => {
    const sent = httpRequest({ port, method: 'PUT', agent }).end(Buffer.alloc(bytes));
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    await text(response);
    return response.statusCode;
  };
  assert.is(await put(bytesMax + MiB), 413);
  await assertUnchanged('too long');
  assert.is(await put(5), 200);
  agent.destroy();
});

test('an empty upload is an empty value', async () => {
  const served = once(requests, 'served');
  await request('PUT /', Buffer.from('Content-Length: 0\r\n\r\n'));
  assert.equal(await served, ['ok']);
  assert.is(await db.get('key'), '');
  const { port } = server.address() as AddressInfo;
  assert.is(await (await fetch(`http://127.0.0.1:${port}/`)).text(), '');
});

test.run();
