/** Slow calls and their phases, the busiest keys and clients, and the delays of a node. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { timedCommit } from '../../../src/cluster/router/transactions/coordinated-commit.ts';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import type { CallSubject } from '../../../src/runtime/slo/call-sampler.ts';
import {
  checkedQuestion,
  type KindNumber,
  kinds,
  trafficOf,
  usageOf,
} from '../../../src/runtime/slo/index.ts';
import { LoopWatch } from '../../../src/runtime/slo/loop-watch.ts';
import { transactionKeysStart } from '../../../src/storage/state/index.ts';
import { trafficText } from '../../../src/tools/cli/slo/traffic-text.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import { monitored, PlayedHost } from './monitored.ts';

type Played = ReturnType<typeof monitored>;

/** One attempt at a node, during which `meanwhile` runs. */
async function attempt(
  { calls }: Played,
  kind: KindNumber,
  subject: CallSubject,
  meanwhile: () => void = () => undefined,
): Promise<void> {
  const beganMs = calls.beginAttempt(kind);
  const work = Promise.resolve().then(meanwhile);
  await Promise.allSettled([calls.endAttempt(kind, beganMs, work, undefined, subject)]);
}

test('a slow call is logged with its client, and with the phase that took its time', async () => {
  const played = monitored();
  const { clock, waits, monitor } = played;
  const took = (ms: number, syncs: readonly number[], rounds: readonly number[]) => () => {
    clock.advance(ms);
    for (const [totals, all] of [
      [waits.syncs, syncs],
      [waits.rounds, rounds],
    ] as const) {
      totals.count += all.length;
      totals.sum += all.reduce((sum, one) => sum + one, 0) / 1000;
    }
  };
  const many = new Array<number>(100).fill(2);
  const rows: [string, KindNumber, () => void, number[] | null][] = [
    ['in time', kinds.write, took(50, [50], [50]), null],
    ['a slow disk', kinds.write, took(200, [198], [200]), [198, 2, 0, 0]],
    ['slow followers', kinds.write, took(200, many, [200]), [4, 196, 0, 0]],
    ['a lock, beside other writes', kinds.write, took(200, many, many), [4, 0, 0, 196]],
    ['a read waits for no sync', kinds.read, took(200, [200], [200]), [0, 0, 0, 200]],
  ];
  for (const [keys, kind, meanwhile, phases] of rows) {
    clock.advance(limits.slowCallSpanMs);
    await attempt(played, kind, { keys, shard: 2, client: 'web (10.0.0.5:4711)' }, meanwhile);
    const call = (await trafficOf(monitor)).slowCalls.find(({ key }) => key === keys);
    assert.equal(call ? Object.values(call.phases).map(Math.round) : null, phases, keys);
  }
  await attempt(played, kinds.read, { client: 'web (10.0.0.5:4712)', shard: 2 }, () => {
    clock.advance(60);
    throw new ThemisError('THEMIS_UNAVAILABLE', 'No leader.');
  });
  const { slowCalls, clients } = await trafficOf(monitor);
  const { client, shard, code } = { ...slowCalls[0] };
  assert.equal([client, shard, code], ['web (10.0.0.5:4712)', 2, 'THEMIS_UNAVAILABLE']);
  assert.equal(
    clients.map((one) => one.client),
    ['web (10.0.0.5)'],
  );
});

test('a slow commit names a key of its user', async () => {
  const { calls, clock, monitor } = monitored();
  const keys = [Buffer.concat([transactionKeysStart, Buffer.from('receipt')]), Buffer.from('cart')];
  const operations = keys.map((key) => ({ type: 'put', key, value: key }) as const);
  const parts = [{ shard: 1, operations, reads: { tracked: null }, ticket: null }];
  await timedCommit(calls, { parts }, async () => {
    clock.advance(5_000);
    return null;
  });
  assert.is((await trafficOf(monitor)).slowCalls[0]?.key, 'cart');
});

test('the log keeps the slowest calls of each span, and the newest spans', async () => {
  const played = monitored();
  const slow = (ms: number) => attempt(played, kinds.read, {}, () => played.clock.advance(ms));
  for (const ms of [60, 300, 70, 80, 90, 200, 61]) await slow(ms);
  const logged = async () =>
    (await trafficOf(played.monitor)).slowCalls.map(({ tookMs }) => tookMs);
  assert.equal(await logged(), [200, 90, 80, 300]);
  for (let n = 0; n < 2 * limits.slowCallsMax; n++) await slow(limits.slowCallSpanMs);
  const { answers } = await played.monitor.observe({ sums: [], slotSeconds: 0, withCalls: true });
  assert.is(answers[0]?.calls?.slow.length, limits.slowCallsMax);
});

test('a key with a tenth of the calls stands out among a million, and then fades', async () => {
  const { calls, clock, monitor } = monitored();
  for (let n = 0; n < 1_000_000; n++) {
    if (n % 100 === 0) clock.advance(1);
    const beganMs = calls.begin(kinds.read);
    calls.ended(
      kinds.read,
      beganMs,
      Math.imul(n, 0x9e3779b1) >>> 0 < 2 ** 32 / 10 ? 'hot' : `${n}`,
    );
  }
  const [first, ...others] = (await trafficOf(monitor)).keys;
  assert.equal([first?.key, others], ['hot', []]);
  assert.ok(Math.abs((first?.readsPerSecond ?? 0) / 10_000 - 1) < 0.2, `${first?.readsPerSecond}`);
  clock.advance(2 * limits.busiestPeriodMs);
  assert.equal((await trafficOf(monitor)).keys, []);
});

test('keys stay text, are cut, and are copied before the caller reuses them', async () => {
  const played = monitored();
  const keys = ['<b>\u001b[2J\u202e\\', Buffer.of(0x61, 0xfe), `${'a'.repeat(127)}é and more`];
  for (const key of keys.flatMap((one) => [one, one, one])) {
    const bytes = Buffer.from(key);
    await attempt(played, kinds.write, { keys: [{ key: bytes }], client: 'x\u001b' }, () => {
      bytes.fill(0);
      played.clock.advance(60);
    });
  }
  const report = await trafficOf(played.monitor);
  const texts = ['<b>\\x1b[2J\\xe2\\x80\\xae\\x5c', 'a\\xfe', `${'a'.repeat(127)}...`];
  assert.equal(
    report.keys.map(({ key }) => key),
    texts,
  );
  const text = trafficText(report, 80);
  assert.match(text, /Slow calls.*Busiest keys.*a\\xfe.*Busiest clients/s);
  assert.not.match(text.replaceAll('\n', ''), /[\p{Control}\p{Bidi_Control}]/u);
});

test('a question from a connection gets no keys by asking for them', async () => {
  const question = checkedQuestion({ sums: [], slotSeconds: 0, withCalls: true });
  assert.is((await monitored().monitor.observe(question)).answers[0]?.calls, undefined);
});

test('the loop is watched while calls run, and a stall counts before its timer fires', () => {
  let nowMs = 0;
  const armed: (() => void)[] = [];
  const after = (_: number, ring: () => void) => {
    armed.push(ring);
    return { cancel: () => undefined };
  };
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
  const watch = new LoopWatch({ clock, timers: { ...memoryTimers(new ManualClock()), after } });
  assert.equal([armed.length, watch.enter(0)], [0, 0]);
  nowMs = limits.loopWatchMs + 101;
  assert.is(watch.leave(nowMs), 100);
  for (let ring = armed.pop(); ring !== undefined; ring = armed.pop()) {
    ring();
    nowMs += limits.loopWatchMs;
    assert.ok(nowMs < 2 * limits.loopWatchLingerMs, 'the timer ends');
  }
  assert.is(watch.delayArea, 100 ** 2 / 2);
  watch.keep(nowMs, 5_000);
  assert.is(armed.length, 1, 'a follower is watched without calls');
});

test('the history has the sync latency of each node', async () => {
  const { monitor, waits, pass } = monitored({ node: 2, host: new PlayedHost() });
  await pass(20, () => {
    waits.syncs.count += 10;
    waits.syncs.sum += 0.03;
  });
  const { node, syncMs } = { ...(await usageOf(monitor)).points.at(-1)?.nodes[0] };
  assert.equal([node, syncMs], [2, 3]);
  await monitor.close();
});

test.run();
