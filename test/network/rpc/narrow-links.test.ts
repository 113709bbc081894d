/** TLS over a link on which one record takes far longer than any limit of silence. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RpcClient } from '../../../src/network/rpc/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import { client, issueFor, TestFolder } from '../security/certificates.ts';
import { echoes, startFixture } from './rpc-fixture.ts';

const stepMs = 250;
const text = 'a'.repeat(16_000);
const unlimited = Number.POSITIVE_INFINITY;

/** Passes on so many bytes in each step. */
async function linkTo(port: number, clock: ManualClock) {
  const bytes = { up: unlimited, down: unlimited };
  const ways: { from: Socket; to: Socket; way: keyof typeof bytes }[] = [];
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ port, host: '127.0.0.1', noDelay: true });
    ways.push({ from: near, to: far, way: 'up' }, { from: far, to: near, way: 'down' });
    for (const socket of [near, far]) socket.on('error', () => undefined).read(0);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const until = async (answer: Promise<string>, passingMs = stepMs): Promise<string> => {
    for (;;) {
      for (const { from, to, way } of ways) {
        const chunk = from.read(Math.min(bytes[way], from.readableLength));
        if (chunk !== null) to.write(chunk);
      }
      for (let turn = 0; turn < 4; turn++) await new Promise(setImmediate);
      const result = await Promise.race([answer, null]);
      if (result !== null) return result;
      clock.advance(passingMs);
    }
  };
  const close = (): void => {
    for (const { from } of ways) from.destroy();
    server.close();
  };
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, bytes, until, close };
}

async function checkLink(port: number, clock: ManualClock): Promise<void> {
  const { address, bytes, until, close } = await linkTo(port, clock);
  const certificates = await new TestFolder('client', issueFor(client('web', 'write'))).open();
  const channel = new RpcClient({ certificates, timers: memoryTimers(clock) }).channel(address);
  try {
    const echo = echoes(channel.openSession());
    assert.is(await until(echo('a'), 0), 'a');
    Object.assign(bytes, { up: 256, down: 256 });
    assert.is((await until(echo(text))).replace(text, 'whole'), 'whole');
    bytes.down = 0;
    const silentMs = clock.monotonicMs();
    assert.is(await until(echo('b')), 'ended THEMIS_UNAVAILABLE');
    assert.ok(clock.monotonicMs() - silentMs <= 8_000);
  } finally {
    channel.close();
    close();
  }
}

test('a link of 1 KiB a second is alive, and one that passes nothing is not', async () => {
  const clock = new ManualClock();
  const certificates = await new TestFolder().open();
  const { server, close } = await startFixture({ certificates, timers: memoryTimers(clock) });
  await checkLink(server.port, clock).finally(close);
});

test.run();
