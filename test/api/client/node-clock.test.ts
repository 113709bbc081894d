/** A client's estimate of the nodes' clock, whatever its own one shows. */
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { NodeClock } from '../../../src/api/client/node-clock.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

const hourMs = 3_600_000;

/** `nodes` has the error of each node's clock; null for one that cannot answer. */
function clientWith(errorMs: number, nodes: readonly (number | null)[]) {
  const truth = new ManualClock();
  const own = { errorMs, sleptMs: 0 };
  const clock = {
    monotonicMs: () => truth.monotonicMs() - own.sleptMs,
    wallMs: () => truth.wallMs() + own.errorMs,
  };
  const answer = async (offMs: number | null) => {
    if (offMs === null) throw new Error('no such call');
    return truth.wallMs() + offMs;
  };
  const ask = () => nodes.map(answer);
  const estimate = new NodeClock({ clock, timers: memoryTimers(truth), ask });
  const errorOnceSet = async (): Promise<number> => {
    await estimate.whenSet();
    await setImmediate();
    return estimate.wallMs() - truth.wallMs();
  };
  return { truth, own, estimate, errorOnceSet };
}

test('it follows the median of the nodes, or the own clock if none answers', async () => {
  assert.is(await clientWith(-hourMs, [0, 0, 0]).errorOnceSet(), 0);
  assert.ok(Math.abs(await clientWith(hourMs, [9 * hourMs, 0, 0]).errorOnceSet()) <= 1);
  assert.is(await clientWith(-hourMs, [null, 0]).errorOnceSet(), 0);
  assert.is(await clientWith(-hourMs, [null, null]).errorOnceSet(), -hourMs);
});

test('a step of a shared clock during a sample leads to another sample', async () => {
  const nodes = [2 * hourMs];
  const { own, estimate, errorOnceSet } = clientWith(2 * hourMs, nodes);
  const sampled = estimate.whenSet();
  own.errorMs = nodes[0] = 0;
  await sampled;
  assert.is(await errorOnceSet(), 0);
});

test('calls wait for a sample only after a step, a sleep, or a long time', async () => {
  const { truth, own, estimate, errorOnceSet } = clientWith(0, [0]);
  const step = (): void => {
    own.errorMs -= hourMs;
  };
  const sleep = (): void => {
    truth.advance(hourMs);
    own.sleptMs += hourMs;
  };
  await errorOnceSet();
  for (const upset of [step, sleep, () => truth.advance(limits.clockTrustMs + 1)]) {
    assert.is(estimate.whenSet(), null);
    upset();
    assert.is.not(estimate.whenSet(), null);
    assert.is(await errorOnceSet(), 0);
  }
});

test.run();
