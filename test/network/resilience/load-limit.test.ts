/** Callers of a peer that answers ten calls a millisecond, in virtual time. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { CallPolicy, type LoadLimit } from '../../../src/network/resilience/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { MetricsArena } from '../../../src/runtime/telemetry/index.ts';
import { VirtualTime } from './virtual-time.ts';

const capacity = 10;
const tripMs = 4;

class Peer {
  readonly waits: number[] = [];
  readonly queue: number[] = [];
  readonly limit: LoadLimit;
  refused = 0;
  perMs = capacity;
  /** It answers once in so many milliseconds. */
  batchMs = 1;
  tripMs = tripMs;

  constructor(policy: CallPolicy) {
    this.limit = policy.newLimit('Calls', () => undefined);
  }

  offer(nowMs: number, calls: number): void {
    for (let call = 0; call < calls; call++) {
      if (this.limit.refusal() !== null) this.refused++;
      else {
        this.limit.began();
        this.queue.push(nowMs);
      }
    }
  }

  answer(nowMs: number): void {
    if (nowMs % this.batchMs !== 0) return;
    const due = this.queue
      .slice(0, this.perMs * this.batchMs)
      .filter((sentMs) => nowMs - sentMs >= this.tripMs);
    for (const sentMs of this.queue.splice(0, due.length)) {
      this.limit.ended();
      this.waits.push(nowMs - sentMs);
    }
  }
}

function world() {
  const { clock, timers } = new VirtualTime();
  const policy = new CallPolicy({
    clock,
    timers,
    random: seededRandom(1),
    arena: new MetricsArena(),
  });
  const peers = [new Peer(policy), new Peer(policy)] as const;
  /** `offered` returns the calls of one millisecond to each peer. */
  const run = (durationMs: number, offered: () => readonly number[]): void => {
    for (const peer of peers) {
      peer.waits.length = 0;
      peer.refused = 0;
    }
    for (let passed = 0; passed < durationMs; passed++) {
      clock.advance(1);
      for (const peer of peers) peer.answer(clock.monotonicMs());
      for (const [at, calls] of offered().entries()) peers[at]?.offer(clock.monotonicMs(), calls);
    }
  };
  return { run, peer: peers[0], other: peers[1] };
}

test('at three times its capacity a peer stays busy, and accepted calls wait little', () => {
  const { run, peer, other } = world();
  run(1_000, () => [capacity / 2, 1]);
  assert.equal([peer.refused, Math.max(...peer.waits)], [0, tripMs]);
  run(3_000, () => [3 * capacity, 1]);
  run(1_000, () => [3 * capacity, 1]);
  assert.is(peer.waits.length, 1_000 * capacity);
  assert.ok(Math.max(...peer.waits) <= 5 * tripMs, `${Math.max(...peer.waits)} ms`);
  assert.is(other.refused, 0, 'other peers are not affected');
  run(1_200, () => [capacity / 2]);
  run(1, () => [50_000]);
  assert.is(peer.refused, 0, 'the overload is over');
});

test('a peer with a high cost for each batch keeps three quarters of its capacity', () => {
  const { run, peer } = world();
  let [passedMs, dueMs, batch] = [0, 0, 0];
  peer.tripMs = 0;
  /** A batch has the calls that wait, and takes 6 ms besides their own time. */
  const offer = (calls: number) => () => {
    peer.perMs = 0;
    if (++passedMs < dueMs) return [calls];
    peer.perMs = batch;
    batch = peer.queue.length - batch;
    dueMs = passedMs + 6 + batch / capacity;
    return [calls];
  };
  const median = () => peer.waits.toSorted((a, b) => a - b)[peer.waits.length >> 1] ?? 0;
  run(3_000, offer(capacity / 2));
  const atHalf = median();
  run(15_000, offer(3 * capacity));
  run(1_000, offer(3 * capacity));
  assert.ok(peer.waits.length >= 0.75 * 1_000 * capacity, `${peer.waits.length} calls`);
  assert.ok(median() <= 5 * atHalf, `${median()} ms, and ${atHalf} ms at half the capacity`);
});

test('a peer that answers in large batches is protected, too', () => {
  const { run, peer } = world();
  peer.batchMs = 300;
  run(5_000, () => [1.5 * capacity]);
  assert.ok(peer.refused > 0);
});

test('so is one whose batches grow with its queue', () => {
  const { run, peer } = world();
  let [passedMs, dueMs] = [0, 0];
  let batch = 0;
  run(5_000, () => {
    peer.perMs = 0;
    if (++passedMs < dueMs) return [3 * capacity];
    peer.perMs = batch;
    batch = peer.queue.length - batch;
    dueMs = passedMs + tripMs + batch / capacity;
    return [3 * capacity];
  });
  assert.ok(peer.refused > 0);
});

test('callers that await their calls are never refused, however many they are', () => {
  const { run, peer, other } = world();
  run(5_000, () => [20_000 - peer.queue.length]);
  assert.is(peer.refused, 0, 'a deep pipeline');
  run(5_000, () => [peer.queue.length === 0 ? 10_000 : 0]);
  assert.is(peer.refused, 0, 'bursts');
  let burst = 500;
  run(10_000, () => {
    if (peer.queue.length > 0 || burst > 20_000) return [0];
    burst *= 2;
    return [burst];
  });
  assert.is(peer.refused, 0, 'ever larger bursts');
  peer.perMs = 2;
  run(5_000, () => {
    const half = Math.max(0, 12_000 - peer.queue.length - other.queue.length) / 2;
    return [Math.floor(half), Math.floor(half)];
  });
  assert.is(peer.refused + other.refused, 0, 'calls that gather at the slower peer');
});

test('rising traffic to a far peer is not refused', () => {
  const { run, peer } = world();
  peer.tripMs = 400;
  for (const calls of [1, 2, 4, 8]) {
    run(1_500, () => [calls]);
    assert.is(peer.refused, 0);
  }
});

test('refusals end after the way to a peer has become longer gradually', () => {
  for (const [everyMs, calls, rampMs] of [
    [12, 1, 2_000],
    [12, 1, 5_000],
    [1, 2, 3_000],
  ] as const) {
    const { run, peer } = world();
    let passedMs = 0;
    const offered = () => [++passedMs % everyMs === 0 ? calls : 0];
    run(1_000, offered);
    run(rampMs, () => {
      peer.tripMs += 1_200 / rampMs;
      return offered();
    });
    run(12_000, offered);
    run(5_000, offered);
    assert.is(peer.refused, 0, `${calls} in ${everyMs} ms, within ${rampMs} ms`);
    run(5_000, () => offered().map((one) => 3 * one));
    assert.is(peer.refused, 0, 'the new round trip is the usual one');
  }
});

test('so do those of an overload during which the way has become longer', () => {
  const { run, peer } = world();
  run(1_000, () => [capacity / 2]);
  run(4_000, () => [3 * capacity]);
  peer.tripMs = 200;
  run(20_000, () => [capacity / 2]);
  run(1_000, () => [capacity / 2]);
  assert.is(peer.refused, 0);
});

test('an overloaded peer that becomes slower is not taken for a far one', () => {
  const { run, peer } = world();
  run(1_000, () => [capacity / 2]);
  run(4_000, () => [3 * capacity]);
  let passedMs = 0;
  const offered = () => {
    peer.perMs = ++passedMs % 10 === 0 ? 1 : 0;
    return [1];
  };
  run(60_000, offered);
  run(10_000, offered);
  assert.is(peer.waits.length, 1_000);
  // The shortest queue, of 32 calls, takes 320 ms.
  assert.ok(Math.max(...peer.waits) <= 2 * 320, `${Math.max(...peer.waits)} ms`);
});

test('calls that pile up during an election are not refused', () => {
  const { run, peer } = world();
  run(1_000, () => [capacity / 2]);
  peer.perMs = 0;
  run(2_000, () => [capacity / 2]);
  assert.is(peer.refused, 0);
  peer.perMs = capacity;
  run(3_000, () => [capacity / 2]);
  assert.equal([peer.refused, peer.waits.at(-1)], [0, tripMs]);
});

test.run();
