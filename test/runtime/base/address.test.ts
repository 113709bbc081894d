/** Addresses that are understood, and hosts that only this machine reaches. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { hostPortOf, isLoopback } from '../../../src/runtime/base/index.ts';

test('host and port of an address', () => {
  for (const [address, host, port] of [
    ['127.0.0.1:7101', '127.0.0.1', 7101],
    ['db.example.org:0', 'db.example.org', 0],
    ['[::1]:7101', '::1', 7101],
  ] as const) {
    assert.equal(hostPortOf(address), { host, port });
  }
  for (const address of ['', '127.0.0.1', ':7101', '::1:7101', 'a b:1', 'a:70000', 'a:1/x']) {
    assert.is(hostPortOf(address), null, address);
  }
});

test('loopback hosts', () => {
  for (const host of ['localhost', '::1', '127.0.0.1', '127.9.9.9']) assert.ok(isLoopback(host));
  for (const host of ['127.0.0.1.example.org', '127.0.0.999', '10.0.0.1', '0.0.0.0', '::']) {
    assert.not(isLoopback(host), host);
  }
});

test.run();
