/** A name with several addresses, as of a headless service, while the node at the first one hangs. */
import dns from 'node:dns';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RpcClient } from '../../../src/network/rpc/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { VirtualTime } from '../resilience/virtual-time.ts';
import { checkHealth } from './rpc-fixture.ts';

const records = [
  { address: '127.0.0.1', family: 4 },
  { address: '127.0.0.2', family: 4 },
];

test('a silent address is tried last, until the others were silent too', async () => {
  const original = { lookup: dns.lookup, promised: dns.promises.lookup };
  const server = createServer((socket) => socket.on('error', () => undefined));
  const second = createServer((socket) => server.emit('connection', socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const isSecondUp = await once(second.listen(port, '127.0.0.2'), 'listening').then(
    Boolean,
    () => false,
  );
  const { clock, timers } = new VirtualTime();
  const client = new RpcClient({ certificates: null, timers });
  try {
    if (!isSecondUp) return console.log('skip: a name with two addresses: needs 127.0.0.2');
    const lookup = (_: string, __: object, done: (error: null, all: object) => void) =>
      done(null, records);
    Object.assign(dns, { lookup });
    Object.assign(dns.promises, { lookup: async () => records });
    const reached: unknown[] = [];
    for (let attempt = 0; attempt < 3; attempt++) {
      const call = codeOfFailure(() =>
        checkHealth(client.shared(`db.test:${port}`), 2 * limits.rpcConnectMs),
      );
      const [socket] = (await once(server, 'connection')) as [Socket];
      // The greeting shows that the client has seen the connection.
      await once(socket, 'data');
      reached.push(socket.localAddress);
      clock.advance(limits.rpcConnectMs);
      assert.is(await call, 'THEMIS_UNAVAILABLE');
    }
    assert.equal(reached, ['127.0.0.1', '127.0.0.2', '127.0.0.1']);
  } finally {
    Object.assign(dns, { lookup: original.lookup });
    Object.assign(dns.promises, { lookup: original.promised });
    client.close();
    server.close();
    second.close();
  }
});

test.run();
