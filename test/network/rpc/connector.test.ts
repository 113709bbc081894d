/** Connections that never come about. */

import { Socket } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Connector } from '../../../src/network/rpc/client/connector.ts';
import { dial } from '../../../src/network/rpc/client/dial.ts';
import { RpcClient } from '../../../src/network/rpc/client/rpc-client.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { VirtualTime } from '../resilience/virtual-time.ts';
import { checkHealth } from './rpc-fixture.ts';

test('a dial that throws leaves no timer behind', () => {
  const { clock, timers } = new VirtualTime();
  const listener = { free: () => undefined, closed: () => undefined, failed: () => undefined };
  assert.throws(() => new Connector({ address: ':0', timers, dial }, null, listener));
  assert.not.throws(() => clock.advance(limits.rpcConnectMs));
});

test('a client that closes gives up a silent address, and its call fails', async () => {
  const silent = new Socket();
  silent.cork();
  const { timers } = new VirtualTime();
  const client = new RpcClient({ certificates: null, timers, dial: () => silent });
  const call = checkHealth(client.shared('127.0.0.1:1'), limits.rpcConnectMs);
  assert.not.ok(silent.destroyed);
  client.close();
  assert.ok(silent.destroyed);
  assert.is(await codeOfFailure(() => call), 'THEMIS_UNAVAILABLE');
});

test.run();
