/** Who hears whom: time-outs, links that work one way, restarts, pauses, and what is told when. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Connectivity, connectivityTiming } from '../../../src/protocols/consensus/connectivity.ts';
import type { Heartbeat } from '../../../src/protocols/consensus/message.ts';
import { limits } from '../../../src/runtime/config/index.ts';

const timing = { heartbeatMs: 10, heartbeatTimeoutMs: 35 };

function connectivity(peers: readonly number[] = [2, 3]) {
  const view = new Connectivity({ self: 1, boot: 5, timing });
  view.setPeers(new Set([1, ...peers]));
  view.beats(0);
  view.takeChanged();
  return view;
}

function beat(sequence: number, change: Partial<Heartbeat> = {}): Heartbeat {
  return { type: 'heartbeat', boot: 7, sequence, echo: 1, heard: [1, 2], fit: true, ...change };
}

const heardBy = (view: Connectivity, node: number) => [...view.heardBy(node)].sort();

test('a node knows itself, and nobody else before the first heartbeat', () => {
  const view = connectivity();
  assert.equal([view.hears(1), view.hears(2), view.fit], [true, false, true]);
  assert.equal([heardBy(view, 1), heardBy(view, 2)], [[1], []]);
  assert.equal([view.bootOf(1), view.bootOf(2)], [5, 0]);
  assert.equal([view.isFit(1), view.isFit(2)], [true, false]);
});

test('a heartbeat counts for the time-out, with all that it says', () => {
  const view = connectivity();
  const { version } = view;
  view.receive(2, beat(1, { heard: [1, 2, 3] }), 100);
  assert.ok(view.version > version);
  assert.equal([view.hears(2), view.isFit(2), view.bootOf(2)], [true, true, 7]);
  assert.equal(
    [heardBy(view, 1), heardBy(view, 2)],
    [
      [1, 2],
      [1, 2, 3],
    ],
  );
  assert.equal([...view.takeChanged()].sort(), [1, 2, 3]);
  view.receive(3, beat(1, { heard: [3], echo: 0 }), 100);
  assert.equal(
    [...view.takeChanged()].sort(),
    [1, 3],
    'whom this node hears concerns what it leads',
  );
  for (const nowMs of [110, 120, 130, 134]) view.tick(nowMs);
  assert.equal([view.hears(2), view.takeChanged()], [true, []]);
  view.tick(135);
  assert.equal(
    [view.hears(3), view.hears(2), heardBy(view, 2), view.bootOf(2)],
    [false, false, [], 7],
  );
  assert.equal([...view.takeChanged()].sort(), [1, 2, 3]);
});

test('what does not change is no news', () => {
  const view = connectivity();
  view.receive(2, beat(1), 100);
  view.takeChanged();
  const { version } = view;
  for (let i = 2; i < 50; i++) view.receive(2, beat(i), 100 + 10 * i);
  assert.equal([view.version, view.takeChanged()], [version, []]);
});

test('a link that works one way only is seen from both of its ends', () => {
  const view = connectivity();
  view.receive(2, beat(1, { heard: [2, 3], echo: 0 }), 100);
  assert.ok(view.hears(2));
  assert.not.ok(view.heardBy(2).has(1), 'node 2 does not hear this one');
  assert.ok(view.heardBy(2).has(3));
  assert.not.ok(view.hears(3), 'this node does not hear node 3, whoever else does');
  view.receive(2, beat(2, { heard: [1, 2, 3] }), 110);
  assert.ok(view.heardBy(2).has(1));
  assert.equal(view.takeChanged().includes(1), true);
});

test('that a peer heard this node before its restart does not count', () => {
  const view = connectivity();
  for (const echo of [0, 99]) {
    view.receive(2, beat(1 + echo, { echo }), 100);
    assert.not.ok(view.heardBy(2).has(1));
  }
  view.receive(2, beat(200, { echo: 1 }), 100);
  assert.ok(view.heardBy(2).has(1));
});

test('overtaken and repeated heartbeats say nothing', () => {
  const view = connectivity();
  view.receive(2, beat(5, { fit: false }), 100);
  view.receive(2, beat(4, { heard: [2] }), 120);
  view.receive(2, beat(5, { fit: true }), 120);
  assert.equal([view.isFit(2), heardBy(view, 2)], [false, [1, 2]]);
  view.tick(134);
  view.tick(135);
  assert.not.ok(view.hears(2), 'they did not count as signs of life');
});

test('a restart is news; heartbeats from before it are not', () => {
  const view = connectivity();
  view.receive(2, beat(90), 100);
  view.takeChanged();
  view.receive(2, beat(1, { boot: 8 }), 110);
  assert.equal([view.bootOf(2), view.takeChanged()], [8, [2]]);
  view.receive(2, beat(91), 111);
  assert.is(view.bootOf(2), 8);
  for (const nowMs of [120, 130, 140, 150]) view.tick(nowMs);
  view.receive(2, beat(92), 155);
  assert.is(view.bootOf(2), 7, 'a folder from yesterday is believed once the other is silent');
});

test('a node that lost its folder is heard, though it counts from the beginning', () => {
  const view = connectivity();
  view.receive(2, beat(1_000), 100);
  view.receive(2, beat(1), 110);
  view.tick(135);
  assert.not(view.hears(2));
  view.receive(2, beat(3), 140);
  assert.ok(view.hears(2));
});

test('fitness of others and of this node is news at once', () => {
  const view = connectivity();
  view.receive(2, beat(1), 100);
  view.beats(100);
  view.takeChanged();
  view.receive(2, beat(2, { fit: false }), 101);
  assert.equal(view.takeChanged(), [2]);
  assert.equal(view.beats(102), [], 'nothing is due');
  view.setFit(false);
  assert.equal([view.fit, view.isFit(1), view.takeChanged()], [false, false, [1]]);
  assert.is(view.beats(102)[0]?.[1].fit, false);
});

test('heartbeats go to peers only, at their pace, with what was heard', () => {
  const view = connectivity([3, 2]);
  assert.is(view.wakeAtMs, 10);
  assert.equal(view.beats(9), []);
  view.receive(3, beat(40, { heard: [3] }), 9);
  const beats = view.beats(10);
  assert.equal(beats.map(([to, { echo }]) => [to, echo]).sort(), [
    [2, 0],
    [3, 40],
  ]);
  const { boot, sequence, heard, fit } = beats[0]?.[1] ?? beat(0);
  assert.equal({ boot, sequence, heard, fit }, { boot: 5, sequence: 2, heard: [1, 3], fit: true });
  assert.is(view.wakeAtMs, 20);
  view.setPeers(new Set([1]));
  assert.equal([view.beats(99), view.wakeAtMs], [[], Number.POSITIVE_INFINITY]);
  assert.equal([view.hears(3), heardBy(view, 1)], [false, [1]]);
  view.receive(3, beat(50), 100);
  assert.not.ok(view.hears(3), 'a stranger');
});

test('it wakes when somebody would fall silent', () => {
  const view = connectivity();
  view.receive(2, beat(1), 0);
  view.beats(30);
  assert.is(view.wakeAtMs, 35);
});

test('a pause of this node is not the silence of others', () => {
  const view = connectivity();
  view.receive(2, beat(1), 100);
  view.tick(110);
  view.tick(5000);
  assert.ok(view.hears(2));
  for (const nowMs of [5010, 5020, 5030]) view.tick(nowMs);
  assert.not.ok(view.hears(2), 'but real silence is');
});

/** Nodes 1 and 2 with the timing of the product; each step delivers the heartbeats that are due. */
function pair(secondTiming = connectivityTiming) {
  const first = new Connectivity({ self: 1, boot: 1 });
  const second = new Connectivity({ self: 2, boot: 1, timing: secondTiming });
  for (const view of [first, second]) view.setPeers(new Set([1, 2]));
  const state = { nowMs: 0, isSecondUp: true, isWorking: false };
  /** Returns the heartbeats of the first. */
  const run = (forMs: number): Heartbeat[] => {
    const sent: Heartbeat[] = [];
    for (const endMs = state.nowMs + forMs; state.nowMs < endMs; state.nowMs++) {
      const { nowMs } = state;
      if (state.isWorking) first.worked();
      for (const view of [first, second]) if (view.wakeAtMs <= nowMs) view.tick(nowMs);
      for (const [, heartbeat] of first.beats(nowMs)) {
        sent.push(heartbeat);
        second.receive(1, heartbeat, nowMs);
      }
      if (!state.isSecondUp) continue;
      for (const [, heartbeat] of second.beats(nowMs)) first.receive(2, heartbeat, nowMs);
    }
    return sent;
  };
  run(2_000);
  return { first, second, state, run };
}

test('idle nodes send a fifth of the heartbeats, and busy ones all', () => {
  const { first, second, state, run } = pair();
  const versions = [first.version, second.version];
  assert.is(run(10_000).length, 40);
  state.isWorking = true;
  run(500);
  assert.is(run(10_000).length, 200);
  state.isWorking = false;
  run(500);
  assert.is(run(10_000).length, 40);
  assert.equal([first.version, second.version], versions, 'nobody was missed');
});

test('resting nodes come to send their heartbeats at one moment', () => {
  const { first, second, state, run } = pair();
  for (let shifts = 0; shifts < 5; shifts++) {
    state.isWorking = true;
    run(1_000 + shifts * limits.heartbeatMs);
    state.isWorking = false;
    run(2_000);
    assert.ok(Math.abs(first.wakeAtMs - second.wakeAtMs) <= 1);
  }
});

test('a resting node that fails is missed within the longer timeout, and reported soon', () => {
  const { first, state, run } = pair();
  state.isSecondUp = false;
  const sent = run(limits.restingTimeoutMs + limits.heartbeatMs);
  assert.not.ok(first.hears(2));
  assert.equal(sent.at(-1)?.heard, [1]);
  assert.ok(
    run(5_000).every(({ pace }) => pace === 'usual'),
    'it may return as an older one',
  );
});

test('the timeout follows the delays of a peer, and a closed connection counts at once', () => {
  const { first, state, run } = pair();
  const isHeardAfter = (silentMs: number): boolean => {
    state.isSecondUp = false;
    run(silentMs);
    const isHeard = first.hears(2);
    state.isSecondUp = true;
    run(100);
    return isHeard;
  };
  assert.is(first.graceMs, 0, 'the gaps of a resting peer are no delays');
  first.disconnected(2);
  assert.not.ok(isHeardAfter(1));
  assert.equal([isHeardAfter(600), isHeardAfter(600), first.graceMs > 0], [false, true, true]);
});

test('a busy node says so at once, and is then given the longest timeout', () => {
  const { first, second, state, run } = pair();
  second.setBusy(state.nowMs, state.nowMs + 100);
  run(1);
  state.isSecondUp = false;
  run(limits.adaptiveTimeoutMsMax - 1);
  assert.ok(first.hears(2));
  state.isSecondUp = true;
  run(100);
  state.isSecondUp = false;
  run(limits.restingTimeoutMs + 1);
  assert.not.ok(first.hears(2), 'the stall has not raised the usual timeout');
});

test('a resting node reports at once that it is unfit', () => {
  const { first, second, run } = pair();
  first.setFit(false);
  run(1);
  assert.not.ok(second.isFit(1));
});

test('a node does not rest beside one that knows a single interval', () => {
  const { heartbeatMs, heartbeatTimeoutMs } = connectivityTiming;
  const sent = pair({ heartbeatMs, heartbeatTimeoutMs }).run(10_000);
  assert.is(sent.filter(({ pace }) => pace === 'usual').length, 200);
});

test.run();
