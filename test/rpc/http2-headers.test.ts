/** Headers as Node's HTTP/2 client compresses them, with a table that both ends keep. */
import { once } from 'node:events';
import { type ClientHttp2Session, connect } from 'node:http2';
import { type AddressInfo, createServer } from 'node:net';
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { nodeTimers } from '../../src/io/index.js';
import { Http2ServerConnection } from '../../src/rpc/http2/http2-server-connection.js';
import { PartialMessages } from '../../src/rpc/http2/partial-messages.js';
import { type ServerStream, succeeded } from '../../src/rpc/server-stream.js';

let take = (_: ServerStream): void => undefined;
const server = createServer((socket) => {
  new Http2ServerConnection(socket, {
    peer: { address: '', name: null, authorize: () => undefined },
    timers: nodeTimers(),
    partialMessages: new PartialMessages(),
    onCall: (stream) => {
      take(stream);
      stream.finish(succeeded);
    },
    onClose: () => undefined,
  });
});
server.listen(0, '127.0.0.1');
await once(server, 'listening');

const name = fc.stringMatching(/^[a-z][a-z0-9-]{0,20}$/).map((text) => `x-${text}`);
/** Printable, without spaces at the ends; long ones push others out of the table. */
const value = fc.stringMatching(/^[!-~]([ -~]{0,300}[!-~])?$/);
const headers = fc.dictionary(name, value, { maxKeys: 12 });

async function send(session: ClientHttp2Session, own: Record<string, string>): Promise<void> {
  const received = new Promise<ServerStream>((resolve) => {
    take = resolve;
  });
  const request = session.request({
    ...own,
    ':method': 'POST',
    ':path': '/a/b',
    'content-type': 'application/grpc',
  });
  request.resume().end();
  const stream = await received;
  assert.is(stream.path, '/a/b');
  for (const [key, text] of Object.entries(own)) assert.is(stream.header(key), text, key);
  assert.is(stream.header('x-'), undefined);
}

test('every header arrives as it was sent', async () => {
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const property = fc.asyncProperty(headers, (own) => send(session, { ...own }));
  await fc.assert(property, { numRuns: 300 });
  session.close();
  server.close();
});

test.run();
