/** A connection that cannot even be dialled. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { limits } from '../../src/config/index.js';
import { Connector } from '../../src/rpc/client/connector.js';
import { dial } from '../../src/rpc/client/dial.js';
import { VirtualTime } from '../resilience/virtual-time.js';

test('a dial that throws leaves no timer behind', () => {
  const { clock, timers } = new VirtualTime();
  const listener = { free: () => undefined, closed: () => undefined, failed: () => undefined };
  assert.throws(() => new Connector({ address: ':0', timers, dial }, null, listener));
  assert.not.throws(() => clock.advance(limits.rpcConnectMs));
});

test.run();
