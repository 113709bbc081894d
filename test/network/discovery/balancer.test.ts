/** Which peer each strategy takes, for peers that differ in speed, load and zone. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Balancer } from '../../../src/network/discovery/index.ts';
import { type BalancerName, balancerNames } from '../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { ManualClock } from '../../doubles/index.ts';

const endpoints = [
  { address: 'a', zone: 'east' },
  { address: 'b', zone: 'east' },
  { address: 'c', zone: 'west' },
];
const none: ReadonlySet<string> = new Set();

class World {
  readonly clock = new ManualClock();
  readonly balancer: Balancer;

  constructor(name: BalancerName, zone: string | null = null) {
    const random = seededRandom(1).stream('balancer');
    this.balancer = new Balancer({ name, zone, clock: this.clock, random });
    this.balancer.update(endpoints);
  }

  /** How often each peer was chosen, when it answers after so many milliseconds. */
  run(calls: number, tookMs: Readonly<Record<string, number>> = {}): Record<string, number> {
    const counts: Record<string, number> = {};
    for (let i = 0; i < calls; i++) {
      const peer = this.balancer.choose(none) ?? 'nobody';
      counts[peer] = (counts[peer] ?? 0) + 1;
      this.balancer.began(peer);
      this.clock.advance(1);
      this.balancer.ended(peer, tookMs[peer] ?? 1, 'success');
    }
    return counts;
  }
}

test('round robin takes each in its turn', () => {
  assert.equal(new World('round-robin').run(300, { a: 500 }), { a: 100, b: 100, c: 100 });
});

test('round robin stays even among the rest while one peer is passed over', () => {
  for (const zone of [null, 'west']) {
    const { balancer } = new World('round-robin', zone);
    let taken = '';
    for (let i = 0; i < 6; i++) {
      // As PeerCalls does when the breaker of the chosen peer is open.
      const first = balancer.choose(none);
      const peer = (first === 'c' ? balancer.choose(new Set(first)) : first) ?? 'nobody';
      balancer.began(peer);
      taken += peer;
    }
    assert.is(taken, 'ababab');
  }
});

test('power of two leaves slow peers alone, and tries them again from time to time', () => {
  const { a = 0, b = 0, c = 0 } = new World('power-of-two').run(30_000, { a: 200 });
  assert.ok(a > 0 && a < 300, `${a} calls to the slow peer`);
  assert.ok(Math.min(b, c) > 10_000);
});

test('power of two does not take a peer that fails fast for the best one', () => {
  const { balancer } = new World('power-of-two');
  for (const peer of ['a', 'b', 'c']) balancer.ended(peer, 5, peer === 'a' ? 'failure' : 'success');
  for (let i = 0; i < 100; i++) assert.is.not(balancer.choose(none), 'a');
});

test('least loaded weighs the processor, the queue and the latency', () => {
  const { balancer } = new World('least-loaded');
  const busy = (peer: string, calls: number): void => {
    for (let i = 0; i < calls; i++) balancer.began(peer);
  };
  busy('a', 20); // 0.04
  assert.is(balancer.choose(none), 'b');
  for (let i = 0; i < 32; i++) balancer.ended('b', 60, 'success'); // 0.09
  assert.is(balancer.choose(none), 'c');
  busy('c', 100); // 0.20
  assert.is(balancer.choose(none), 'a');
});

test('sticky stays with a peer until that one is avoided or gone', () => {
  const { balancer } = new World('sticky');
  const first = balancer.choose(none) as string;
  for (let i = 0; i < 50; i++) assert.is(balancer.choose(none), first);
  const second = balancer.choose(new Set([first])) as string;
  assert.is.not(second, first);
  assert.is(balancer.choose(none), second);
  balancer.update(endpoints.filter(({ address }) => address !== second));
  assert.is.not(balancer.choose(none), second);
});

test('peers of the own zone come first, and others when it has none left', () => {
  for (const name of balancerNames) {
    const { balancer } = new World(name, 'west');
    assert.is(balancer.choose(none), 'c', name);
    assert.match(String(balancer.choose(new Set(['c']))), /[ab]/, name);
    assert.is(balancer.choose(new Set(['a', 'b', 'c'])), null, name);
  }
});

test('peers that stay keep what is known of them', () => {
  const { balancer } = new World('least-loaded');
  balancer.began('a');
  balancer.update([{ address: 'd', zone: null }, ...endpoints.slice(0, 1)]);
  assert.is(balancer.choose(none), 'd');
  balancer.began('d');
  balancer.began('d');
  assert.is(balancer.choose(none), 'a');
  balancer.ended('b', 1, 'success'); // It left while its call was under way.
  balancer.update([]);
  assert.is(balancer.choose(none), null);
});

test.run();
