/** Calls to peers that answer, fail, hang and come back, in virtual time. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { CallAttempt } from '../../../src/network/resilience/attempt.ts';
import {
  CallPolicy,
  Deadline,
  PeerCalls,
  type PeerChoice,
} from '../../../src/network/resilience/index.ts';
import { type ErrorCode, isThemisError, ThemisError } from '../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { MetricsArena } from '../../../src/runtime/telemetry/index.ts';
import * as fc from '../../fixtures/properties.ts';
import { VirtualTime } from './virtual-time.ts';

/** A peer answers after so many milliseconds, with an error if there is a code; `hang`: never. */
type Behaviour = { readonly ms: number; readonly code?: ErrorCode } | 'hang';

class World {
  readonly time = new VirtualTime();
  readonly arena = new MetricsArena();
  /** Peers that were asked, in order. */
  readonly sent: string[] = [];
  readonly aborted: string[] = [];
  held = 0;
  underWay = 0;
  readonly behaviours: Map<string, Behaviour>;
  readonly calls: PeerCalls;

  constructor(behaviours: Readonly<Record<string, Behaviour>>, seed = 1) {
    this.behaviours = new Map(Object.entries(behaviours));
    const keepAlive = () => {
      this.held++;
      return () => {
        this.held--;
      };
    };
    const { clock, timers } = this.time;
    const policy = new CallPolicy({ clock, timers, random: seededRandom(seed), arena: this.arena });
    this.calls = new PeerCalls(policy, keepAlive);
  }

  /** Peers in the order of their names. */
  readonly peers: PeerChoice = {
    choose: (avoided) => [...this.behaviours.keys()].find((peer) => !avoided.has(peer)) ?? null,
    began: () => {
      this.underWay++;
    },
    ended: () => {
      this.underWay--;
    },
  };

  call(timeoutMs = 5_000): Promise<string> {
    const deadline = new Deadline(this.time.clock, timeoutMs);
    const send = (attempt: CallAttempt): Promise<string> => this.#answer(attempt);
    return this.calls.run({ deadline, peers: this.peers, send });
  }

  /** The peer that answered, or the code of the error. */
  async result(timeoutMs?: number): Promise<string> {
    try {
      return await this.time.until(this.call(timeoutMs));
    } catch (error) {
      return isThemisError(error) ? error.code : 'an unknown error';
    }
  }

  count(name: string): number {
    return this.arena.read(name).series.reduce((sum, { value }) => sum + value, 0);
  }

  async #answer({ peer, signal }: CallAttempt): Promise<string> {
    this.sent.push(peer);
    signal.addEventListener('abort', () => this.aborted.push(peer));
    const behaviour = this.behaviours.get(peer) ?? 'hang';
    if (behaviour === 'hang') return new Promise(() => undefined);
    await this.time.after(behaviour.ms);
    if (behaviour.code !== undefined) throw new ThemisError(behaviour.code, `${peer} fails`);
    return peer;
  }
}

test('what is sent again, and where, depends on the failure', async () => {
  const cases: readonly (readonly [ErrorCode, string, string])[] = [
    ['THEMIS_UNAVAILABLE', 'b', 'ab'],
    ['THEMIS_OVERLOADED', 'b', 'ab'],
    ['THEMIS_DEADLINE_EXCEEDED', 'b', 'ab'],
    ['THEMIS_OUTCOME_UNKNOWN', 'b', 'ab'],
    ['THEMIS_NOT_LEADER', 'THEMIS_NOT_LEADER', 'a'],
    ['THEMIS_KEY_TOO_LARGE', 'THEMIS_KEY_TOO_LARGE', 'a'],
  ];
  for (const [code, result, sent] of cases) {
    const world = new World({ a: { ms: 1, code }, b: { ms: 1 } });
    assert.is(await world.result(), result, code);
    assert.is(world.sent.join(''), sent, code);
    assert.is(world.count('themis_rpc_retries_total'), sent.length - 1);
  }
});

test('a peer that asks for a pause gets it', async () => {
  const world = new World({});
  const { clock } = world.time;
  const sentMs: number[] = [];
  const send = async (): Promise<void> => {
    sentMs.push(clock.monotonicMs());
    if (sentMs.length > 1) return;
    throw new ThemisError('THEMIS_OVERLOADED', 'busy', undefined, { retryAfterMs: 700 });
  };
  world.behaviours.set('a', 'hang');
  const deadline = new Deadline(clock, 1_000);
  await world.time.until(world.calls.run({ deadline, peers: world.peers, send }));
  const pauseMs = (sentMs[1] as number) - (sentMs[0] as number);
  assert.ok(pauseMs >= 700 && pauseMs <= 800, String(pauseMs));
});

test('a single peer is asked again, four times at most', async () => {
  const world = new World({ a: { ms: 1, code: 'THEMIS_UNAVAILABLE' } });
  assert.is(await world.result(), 'THEMIS_UNAVAILABLE');
  assert.is(world.sent.join(''), 'aaaa');
});

test('a read that found no peer has no unknown outcome', async () => {
  const world = new World({ a: { ms: 1, code: 'THEMIS_OUTCOME_UNKNOWN' } });
  assert.is(await world.result(), 'THEMIS_UNAVAILABLE');
  assert.is(world.sent.join(''), 'aaaa');
});

test('a peer that hangs costs a read its deadline and no more', async () => {
  const world = new World({ a: 'hang', b: { ms: 1 } });
  assert.is(await world.result(700), 'THEMIS_DEADLINE_EXCEEDED');
  assert.is(world.time.clock.monotonicMs(), 700);
  assert.equal(world.aborted, ['a']);
});

test('a late read goes to a second peer, as soon as it is unusually late', async () => {
  const world = new World({ a: { ms: 10 }, b: { ms: 3 } });
  for (let i = 0; i < 64; i++) assert.is(await world.result(), 'a');
  world.behaviours.set('a', 'hang');
  const beganMs = world.time.clock.monotonicMs();
  assert.is(await world.result(), 'b');
  assert.is(world.time.clock.monotonicMs() - beganMs, 10 + 1 + 3);
  assert.equal(world.aborted, ['a']);
  const [won, lost] = world.arena.read('themis_rpc_hedges_total').series;
  assert.equal([won?.value, lost?.value], [1, 0]);
});

for (const gapMs of [1, 40]) {
  test(`a preferred peer that hangs delays no read long, with one every ${gapMs} ms`, async () => {
    const world = new World({ a: { ms: 1 }, b: { ms: 1 } });
    const { clock } = world.time;
    for (let i = 0; i < 64; i++) await world.result();
    world.behaviours.set('a', 'hang');
    const tookMs: Promise<number>[] = [];
    for (let i = 0; i < 300; i++) {
      const beganMs = clock.monotonicMs();
      const took = (): number => clock.monotonicMs() - beganMs;
      tookMs.push(world.call(2_000).then(took, took));
      await world.time.pass(gapMs);
    }
    const longestMs = Math.max(...(await world.time.until(Promise.all(tookMs))));
    assert.ok(longestMs <= 110, `${longestMs} ms`);
    world.behaviours.set('a', { ms: 1 });
    await world.time.pass(35_000);
    assert.is(await world.result(), 'a');
  });
}

test('a peer that names another one stays in use', async () => {
  const world = new World({ a: { ms: 1, code: 'THEMIS_NOT_LEADER' } });
  for (let i = 0; i < 20; i++) assert.is(await world.result(), 'THEMIS_NOT_LEADER');
  assert.is(world.sent.length, 20);
});

test('a peer that fails is left alone, and asked again when it may be well', async () => {
  const world = new World({ a: { ms: 1, code: 'THEMIS_UNAVAILABLE' }, b: { ms: 1 } });
  for (let i = 0; i < 8; i++) assert.is(await world.result(), 'b');
  assert.is(world.sent.filter((peer) => peer === 'a').length, 5);
  assert.is(world.count('themis_rpc_breakers'), 1);
  world.behaviours.set('a', { ms: 1 });
  assert.is(await world.result(), 'b');
  await world.time.pass(30_000);
  for (let i = 0; i < 3; i++) assert.is(await world.result(), 'a');
  assert.is(world.count('themis_rpc_breakers'), 0);
});

test('when all peers were gone, one that is back is found within seconds', async () => {
  const gone = { ms: 1, code: 'THEMIS_UNAVAILABLE' } as const;
  const world = new World({ a: gone, b: gone });
  for (let i = 0; i < 10; i++) assert.is(await world.result(), 'THEMIS_UNAVAILABLE');
  world.behaviours.set('b', { ms: 1 });
  await world.time.pass(1_000);
  await world.result(); // Without budget for a retry it may end at `a`.
  assert.is(await world.result(), 'b');
});

test('callers in a hurry do not open breakers', async () => {
  const world = new World({ a: { ms: 50 } });
  for (let i = 0; i < 20; i++) {
    assert.is(await world.result(10), 'THEMIS_DEADLINE_EXCEEDED');
  }
  assert.is(await world.result(), 'a');
});

test('retries in an outage stay within the budget', async () => {
  const world = new World({ a: { ms: 1, code: 'THEMIS_OVERLOADED' } });
  const calls = Array.from({ length: 1_000 }, () => world.call().catch(() => 'failed'));
  await world.time.until(Promise.all(calls));
  assert.is(world.sent.length, 1_000 + 100 + 10);
  assert.ok(world.count('themis_rpc_budget_refusals_total') > 0);
});

const codes = ['THEMIS_UNAVAILABLE', 'THEMIS_OVERLOADED', 'THEMIS_KEY_TOO_LARGE'] as const;
const behaviour: fc.Arbitrary<Behaviour> = fc.oneof(
  fc.constant<Behaviour>('hang'),
  fc.record({ ms: fc.integer({ min: 1, max: 2_000 }) }),
  fc.record({ ms: fc.integer({ min: 1, max: 2_000 }), code: fc.constantFrom(...codes) }),
);

test('every call settles by its deadline, and leaves nothing behind', async () => {
  const call = fc.record({
    timeoutMs: fc.integer({ min: 1, max: 3_000 }),
    gapMs: fc.integer({ min: 0, max: 500 }),
  });
  const run = async (
    behaviours: Record<string, Behaviour>,
    calls: readonly { timeoutMs: number; gapMs: number }[],
    seed: number,
  ): Promise<void> => {
    const world = new World(behaviours, seed);
    const { clock } = world.time;
    const settled = [];
    for (const { timeoutMs, gapMs } of calls) {
      const deadlineMs = clock.monotonicMs() + timeoutMs;
      const check = (): void => assert.ok(clock.monotonicMs() <= deadlineMs + 1, 'in time');
      settled.push(world.call(timeoutMs).then(check, check));
      await world.time.pass(gapMs);
    }
    await world.time.until(Promise.all(settled));
    await world.time.pass(5_000);
    assert.equal([world.held, world.underWay], [0, 0]);
    // An attempt at a silent peer is hedged without budget.
    const isSilent = Object.values(behaviours).some((one) => one === 'hang' || one.ms >= 100);
    assert.ok(world.sent.length <= (isSilent ? 2 : 1) * (1.1 * calls.length + 10));
  };
  const peers = fc.record({ a: behaviour, b: behaviour, c: behaviour });
  const calls = fc.array(call, { maxLength: 20 });
  await fc.assert(fc.property(peers, calls, fc.nat(), run), { numRuns: 60 });
});

test.run();
