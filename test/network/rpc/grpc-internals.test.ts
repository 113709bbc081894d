/** The parts of grpc-js that the carrier uses although they are not public. */
import { createServer } from 'node:http2';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { http2ServerOf } from '../../../src/network/rpc/server/grpc-carrier.ts';

test('an injector has an HTTP/2 server in `http2Servers`, with one listener for streams', () => {
  const server = new Server({ 'grpc.enable_channelz': 0 });
  server.createConnectionInjector(ServerCredentials.createInsecure());
  const http2 = http2ServerOf(server);
  assert.instance(http2, createServer().constructor);
  assert.is(http2.listenerCount('stream'), 1);
  server.forceShutdown();
});

test.run();
