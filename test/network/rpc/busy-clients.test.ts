/** Time in which a client does not run is not the silence of its node. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { CallAttempt, Deadline } from '../../../src/network/resilience/index.ts';
import { greeting, recordKinds } from '../../../src/network/rpc/bare/records.ts';
import { RpcClient, statusOf } from '../../../src/network/rpc/index.ts';
import { CheckedPort } from '../../../src/network/session/node-client/checked-port.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { BusyLoop } from '../resilience/busy-loop.ts';
import { FedSocket, record } from './records-by-hand.ts';

const slicesMs = [600, 1_100, 1_600, 2_500, 12_000];
const { beat, end, message, status } = recordKinds;

/** A node that answers at once what the client has flushed. */
function served() {
  const loop = new BusyLoop();
  const node = { isAlive: true };
  const dial = (): FedSocket => {
    const socket = new FedSocket();
    socket.uncork = () => {
      const kinds = socket.written.splice(0).map((chunk) => chunk[0]);
      if (!node.isAlive) return;
      if (kinds.includes(beat)) loop.answer(() => socket.feed(record(beat)));
      if (!kinds.includes(end)) return;
      loop.answer(() => socket.feed(record(message), record(status, Buffer.of(0))));
    };
    loop.answer(() => socket.feed(greeting));
    return socket;
  };
  const client = new RpcClient({ certificates: null, timers: loop.timers, dial });
  return { loop, node, channel: client.shared('127.0.0.1:1') };
}

test('a busy client keeps its connection until the node is silent', async () => {
  for (const sliceMs of slicesMs) {
    const { loop, node, channel } = served();
    const errors: unknown[] = [];
    const port = channel.openSession();
    port.listener = { ...port.listener, ended: (error) => errors.push(codeOf(error)) };
    await loop.run(40, sliceMs);
    assert.equal(errors, [], `slices of ${sliceMs} ms`);
    node.isAlive = false;
    await loop.run(16, sliceMs);
    assert.equal(errors, ['THEMIS_UNAVAILABLE']);
  }
});

test('its questions are answered', async () => {
  for (const sliceMs of slicesMs) {
    const { loop, channel } = served();
    const attempt = new CallAttempt('a:1', new Deadline(loop.clock, limits.clientDescribeMs));
    const outcome = attempt.run(loop.timers, () => statusOf(channel)).then(() => 'ok', codeOf);
    await loop.run(10, sliceMs);
    assert.is(await outcome, 'ok', `slices of ${sliceMs} ms`);
  }
});

test('it takes no detour to a node that answers', async () => {
  const { loop, channel } = served();
  let opened = 0;
  const open = () => {
    opened++;
    return channel.openSession();
  };
  const route = { open, check: () => undefined };
  new CheckedPort({ timers: loop.timers, routes: [route, route] });
  await loop.run(4, 2_500);
  assert.is(opened, 1);
});

test.run();
