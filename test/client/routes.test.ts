/** The time until a client takes a relay, by the state of the node's own address. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { limits } from '../../src/config/index.js';
import { type FramePort, noListener } from '../../src/io/index.js';
import { type NamedRoute, NodeDialer } from '../../src/session/node-dialer.js';
import { VirtualTime } from '../resilience/virtual-time.js';

type Address = 'answers' | 'refuses' | 'is silent';

/** The hello of a node of version 0.1. */
const hello = Buffer.from('020000000154484d530202', 'hex');

const cases: [states: Address[], outcomes: string[]][] = [
  [['is silent'], [`relayed after ${limits.relayAfterMs}`]],
  [
    ['answers', 'is silent'],
    ['own after 0', `relayed after ${limits.relayAfterMs}`],
  ],
  [
    ['answers', 'refuses', 'answers'],
    ['own after 0', 'none after 0', 'own after 0'],
  ],
  [
    ['answers', 'refuses', 'refuses'],
    ['own after 0', 'none after 0', 'relayed after 0'],
  ],
];

for (const [states, expected] of cases) {
  test(`an address that ${states.join(', then ')}`, async () => {
    const time = new VirtualTime();
    const { clock, timers } = time;
    let used = 'none';
    const route = (kind: NamedRoute['kind'], state: () => Address): NamedRoute => {
      const open = (): FramePort => {
        const idle = { pause() {}, resume() {}, end() {} };
        const port: FramePort = { ...idle, listener: noListener, send: () => true };
        if (state() === 'answers') queueMicrotask(() => port.listener.received(hello));
        if (state() === 'refuses') queueMicrotask(() => port.listener.ended(null));
        return port;
      };
      const check = (): void => {
        used = kind;
      };
      return { kind, through: kind, open, check };
    };
    const outcomes: string[] = [];
    const own = route('own', () => states[outcomes.length] as Address);
    const relays = () => [route('relayed', () => 'answers')];
    const dialer = new NodeDialer({ clock, timers, own, entrances: () => [], relays });
    for (const _ of states) {
      const [port, beganMs] = [dialer.connect(), clock.monotonicMs()];
      used = 'none';
      assert.not(dialer.canRelay, 'two attempts could wait for each other');
      await time.until(
        new Promise<unknown>((resolve) => {
          port.listener = { ...noListener, received: resolve, ended: resolve };
        }),
      );
      assert.is(dialer.canRelay, used === 'own');
      outcomes.push(`${used} after ${clock.monotonicMs() - beganMs}`);
      await time.pass(limits.relayAfterMs);
    }
    assert.equal(outcomes, expected);
  });
}

test.run();
