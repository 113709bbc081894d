/** Whether a node may lead: a log that owes, a full disk, a loop that stood still. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Fitness, fitnessBounds } from '../../../../src/cluster/replica/driver/fitness.ts';
import { limits } from '../../../../src/runtime/config/index.ts';

const bounds = { logStallMs: 100, loopStallMs: 50, recoveryMs: 200 };

test('a log that owes a record for too long, and a moment after it went on', () => {
  const fitness = new Fitness(bounds);
  assert.is(fitness.checkAtMs, Number.POSITIVE_INFINITY);
  fitness.appended(1_000);
  fitness.appended(1_090);
  assert.is(fitness.isFit(1_099), true);
  assert.is(fitness.checkAtMs, 1_100, 'the oldest one counts');
  assert.is(fitness.isFit(1_100), false);
  fitness.durable(1_150, false);
  assert.is(fitness.isFit(1_349), false);
  assert.is(fitness.checkAtMs, 1_350);
  fitness.checked(1_350);
  assert.is(fitness.isFit(1_350), true);
});

test('a stall is there at the moment that was foretold, however times are rounded', () => {
  for (let tenth = 1; tenth < 1_000; tenth++) {
    const fitness = new Fitness(bounds);
    fitness.appended(tenth * 0.1);
    assert.is(fitness.isFit(fitness.checkAtMs), false, `since ${tenth * 0.1} ms`);
  }
});

test('a log that goes on is fit, however much it owes', () => {
  const fitness = new Fitness(bounds);
  fitness.appended(0);
  for (let nowMs = 50; nowMs < 1_000; nowMs += 50) {
    fitness.durable(nowMs, true);
    assert.is(fitness.isFit(nowMs + 49), true);
  }
});

test('a full disk, until something is durable again', () => {
  const fitness = new Fitness(bounds);
  fitness.full();
  assert.is(fitness.isFit(10), false);
  fitness.durable(20, false);
  assert.is(fitness.isFit(20), true);
});

test('a timer that comes late, and a while after it', () => {
  const fitness = new Fitness(bounds);
  fitness.late(50, 1_000);
  assert.is(fitness.isFit(1_000), true);
  fitness.late(51, 1_000);
  assert.is(fitness.isFit(1_199), false);
  assert.is(fitness.isFit(1_200), true);
});

test('a stall that was seen is not due again and again while it lasts', () => {
  const fitness = new Fitness(bounds);
  fitness.appended(0);
  fitness.checked(100);
  assert.is(fitness.checkAtMs, Number.POSITIVE_INFINITY);
  assert.is(fitness.isFit(5_000), false);
  fitness.durable(5_000, true);
  assert.is(fitness.checkAtMs, 5_100);
});

test('a process that stood still does not blame its disk, unless the write stays out', () => {
  const fitness = new Fitness(bounds);
  const diagnosisAt = (nowMs: number) => [fitness.logState(nowMs), fitness.finding(nowMs) !== null];
  fitness.appended(0);
  assert.equal(diagnosisAt(500), ['ok', false], 'before the late timer has fired');
  fitness.late(480, 500);
  fitness.checked(500);
  assert.equal(diagnosisAt(599), ['ok', false]);
  assert.equal(diagnosisAt(600), ['hung', true]);
  fitness.durable(700, true);
  fitness.checked(800);
  assert.equal(diagnosisAt(800), ['hung', true], 'at once, while the loop is on time');
});

test('a stall that has ended well is outlasted the next time', () => {
  const fitness = new Fitness({ ...bounds, stallMsMax: 400 });
  fitness.late(80, 1_000);
  assert.equal([fitness.isFit(1_000), fitness.trouble(1_000, 300)], [false, 'stall']);
  fitness.late(80, 2_000);
  assert.is(fitness.isFit(2_000), true);
  fitness.appended(3_000);
  fitness.durable(3_150, false);
  assert.equal([fitness.isFit(3_150), fitness.trouble(3_150, 0)], [false, 'disk']);
  fitness.late(0, 3_350);
  fitness.appended(4_000);
  assert.equal([fitness.isFit(4_399), fitness.isFit(4_400)], [true, false]);
});

/** A node after ten writes of 600 ms, at the time 6,000. */
function afterSlowWrites(): Fitness {
  const fitness = new Fitness(fitnessBounds);
  for (let nowMs = 0; nowMs < 6_000; nowMs += 600) {
    fitness.appended(nowMs);
    fitness.durable(nowMs + 600, false);
  }
  return fitness;
}

test('a slow log does not hang in a step of many writes, but beyond it', () => {
  const fitness = afterSlowWrites();
  fitness.appended(6_000);
  assert.is(fitness.isFit(6_000 + 10 * 600), true);
  assert.is(fitness.checkAtMs, 6_000 + limits.stallWrites * 600);
  assert.is(fitness.isFit(fitness.checkAtMs), false);
});

test('a slow log recovers by a fast write, and not by a pause', () => {
  const fitness = afterSlowWrites();
  assert.is(fitness.logState(60_000), 'slow');
  fitness.appended(60_000);
  fitness.durable(60_001, false);
  assert.is(fitness.logState(60_001 + limits.slowDiskMs), 'ok');
});

test.run();
