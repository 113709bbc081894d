/** The pages that a replica gives to its peers. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  RangeExchange,
  type RangeExchangeDeps,
} from '../../../../src/cluster/replica/repair/range-exchange.ts';
import {
  rangeAnswerCodec,
  rangeQueryCodec,
} from '../../../../src/cluster/replica/repair/range-messages.ts';
import type { OpenReplica } from '../../../../src/cluster/replica/shard/open-replica.ts';
import { bufferOf } from '../../../../src/runtime/base/index.ts';
import { bodyOf, bodyReader } from '../../../../src/runtime/codec/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

type Backend = RangeExchangeDeps['backend'];
type Pass = ReturnType<Backend['background']['begin']>;

/** A double with only the members that the exchange uses. */
const partOf = <T>(members: NoInfer<Partial<T>>): T => members as T;

/** A replica with the keys from `c` up to `e` in doubt. `ask` resolves after the answer is sent. */
function played() {
  const answers: string[] = [];
  const range = { from: Buffer.from('c'), to: Buffer.from('e') };
  const replica = partOf<OpenReplica>({
    doubts: { ranges: [{ ...range, hidesOlder: false, newestVersion: 1 }], aheadUntil: 0 },
    isExact: true,
    log: partOf<OpenReplica['log']>({ committedIndex: 1 }),
    whenApplied: async () => undefined,
  });
  const page: unknown = { from: Buffer.of(), to: Buffer.of(), changed: [], index: 1 };
  const pass = partOf<Pass>({ step: async <T>() => page as T });
  const node = partOf<ReturnType<RangeExchangeDeps['driver']>>({
    isRunning: true,
    send: (to, message) => {
      if (message.type !== 'rangeAnswer') return;
      answers.push(`${to} ${rangeAnswerCodec.read(bodyReader(bufferOf(message.body))).kind}`);
    },
  });
  const backend = partOf<Backend>({
    clock: new ManualClock(),
    background: partOf<Backend['background']>({ begin: () => pass }),
  });
  const exchange = new RangeExchange(
    partOf<RangeExchangeDeps>({ replica: () => replica, driver: () => node, backend }),
  );
  const ask = (peer: number, from: string, to: string): Promise<void> => {
    const summary = {
      from: Buffer.from(from),
      chunks: [{ to: Buffer.from(to), hash: Buffer.alloc(32) }],
    };
    const body = bodyOf((out) => rangeQueryCodec.write(out, { kind: 'page', index: 1, summary }));
    return exchange.received(peer, { type: 'rangeQuery', id: 1, body });
  };
  return { answers, ask };
}

test('a page is refused if one of its keys is in doubt', async () => {
  const { answers, ask } = played();
  for (const [from, to] of ['ac', 'ad', 'df', 'af', 'ef']) await ask(2, `${from}`, `${to}`);
  assert.equal(answers, ['2 page', '2 busy', '2 busy', '2 busy', '2 page']);
});

test('one page is read for each peer at a time', async () => {
  const { answers, ask } = played();
  await Promise.all([ask(2, 'a', 'b'), ask(2, 'a', 'b'), ask(3, 'a', 'b')]);
  assert.equal(answers, ['2 busy', '2 page', '3 page']);
});

test('a page that takes five times the first wait arrives at the fourth attempt', async () => {
  const clock = new ManualClock();
  const timers = memoryTimers(clock);
  const node = partOf<ReturnType<RangeExchangeDeps['driver']>>({
    isRunning: true,
    boot: 1,
    hears: () => true,
    send: (to, message) => {
      if (message.type !== 'rangeQuery') return;
      const body = bodyOf((out) => rangeAnswerCodec.write(out, { kind: 'stateless' }));
      const answer = () => exchange.received(to, { type: 'rangeAnswer', id: message.id, body });
      timers.after(5 * limits.rangePageWaitMs, answer);
    },
  });
  const backend = partOf<Backend>({ timers });
  const exchange = new RangeExchange(partOf<RangeExchangeDeps>({ driver: () => node, backend }));
  const summary = { from: Buffer.of(), chunks: [] };
  const areAnswered = [];
  for (let attempt = 0; attempt < 4; attempt++) {
    const answer = exchange.ask(2, { kind: 'page', index: 1, summary });
    for (let step = 0; step < 5; step++) {
      clock.advance(limits.rangePageWaitMs);
      await new Promise((resolve) => setImmediate(resolve));
    }
    areAnswered.push((await answer) !== null);
  }
  assert.equal(areAnswered, [false, false, false, true]);
});

test.run();
