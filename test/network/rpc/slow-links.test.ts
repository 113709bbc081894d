/** Questions of clients, commands and joining nodes over links with a long round trip. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isSilence } from '../../../src/api/client/node-finder.ts';
import { greeting, recordKinds } from '../../../src/network/rpc/bare/records.ts';
import { MetadataClient, RpcClient, statusOf } from '../../../src/network/rpc/index.ts';
import { askReports, type RemoteNode } from '../../../src/network/session/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { VirtualTime } from '../resilience/virtual-time.ts';
import { FedSocket, record } from './records-by-hand.ts';

const answer = [record(recordKinds.message), record(recordKinds.status, Buffer.of(0))];

/** The times until TCP has connected, then until the greeting, then until the answer. */
function over(tcpMs: number, greetingMs: number, answerMs: number) {
  const time = new VirtualTime();
  const { timers } = time;
  const dial = (): FedSocket => {
    const socket = new FedSocket();
    timers.after(tcpMs, () => socket.emit('connect'));
    timers.after(tcpMs + greetingMs, () => socket.feed(greeting));
    timers.after(tcpMs + greetingMs + answerMs, () => socket.feed(...answer));
    return socket;
  };
  const client = new RpcClient({ certificates: null, timers, dial });
  return { time, client, channel: client.shared('127.0.0.1:1') };
}

test('the time of a question is not spent on its connection or its way', async () => {
  // The second is a forward: it accepts at once, and connects in the next step.
  for (const steps of [
    [1_500, 1_500, 1_500],
    [0, 3_000, 1_500],
    [1_900, 3_000, 3_400],
  ] as const) {
    const [first, second] = [
      over(steps[0], steps[1], steps[2]),
      over(steps[0], steps[1], steps[2]),
    ];
    await first.time.until(statusOf(first.channel));
    await second.time.until(new MetadataClient(second.channel).change({ kind: 'keep', node: 1 }));
  }
});

test('a node that hangs is given up, and counts as silent', async () => {
  for (const [greetingMs, endMs] of [
    [60_000, limits.rpcConnectMs],
    [0, limits.metadataCallMs],
  ] as const) {
    const { time, channel } = over(0, greetingMs, 60_000);
    const error = await time.until(statusOf(channel)).catch((one: unknown) => one);
    assert.equal([isSilence(error), time.clock.monotonicMs()], [true, endMs]);
  }
});

test('an introduction waits longer only once its link has shown to be slow', async () => {
  const none = { membership: null, plan: null, heard: [], led: [], fragments: 0, featureLevel: 7 };
  for (const [tcpMs, expected] of [
    [0, [limits.metadataCallMs, limits.metadataCallMs]],
    [1_050, [limits.metadataCallMs, 1_000 + limits.rpcConnectMs]],
  ] as const) {
    const { time, channel } = over(tcpMs, 60_000, 0);
    for (const waitMs of expected) {
      const beganMs = time.clock.monotonicMs();
      const asked = new MetadataClient(channel).introduce({ ...none, address: 'a:1', zone: 'a' });
      assert.ok(await time.until(asked).catch(isSilence));
      assert.is(time.clock.monotonicMs() - beganMs, waitMs);
    }
  }
  // Behind a forward, the first step that shows it ends after the introduction has failed.
  const { time, channel } = over(0, 3_000, 60_000);
  const asked = new MetadataClient(channel).introduce({ ...none, address: 'a:1', zone: 'a' });
  assert.ok(await time.until(asked).catch(isSilence));
  await time.pass(1_500);
  assert.ok(channel.roundTripMs > 0);
});

test('the wait for a report follows the round trip, also one measured meanwhile', async () => {
  for (const [stepMs, isAnswered] of [
    [1_500, true],
    [1, false],
  ] as const) {
    const { time, client, channel } = over(stepMs, stepMs, stepMs);
    channel.openSession();
    const report = () => time.after(7_500).then(() => ({}));
    const node = { number: 1, report } as RemoteNode;
    const slackMs = () => client.slackMs;
    const [found] = await time.until(askReports([node], { timers: time.timers, slackMs }));
    assert.is(found?.report !== null, isAnswered);
  }
});

test.run();
