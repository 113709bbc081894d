/** The address of a silent node may lead to the machine of another by now. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { whyNotPowerOff } from '../../../../src/cluster/member/failover/power-plan.ts';
import { addressOf, answersOf, clusterOf } from './views.ts';

test('a node is not powered off while another one answers at its address', () => {
  const topology = clusterOf(3, ['default']);
  const answers = answersOf(topology, [1, 2, 4]);
  const times = { nowMs: 0, wallMs: 0, afterMs: 0 };
  const view = { ...times, topology, answers, wasServing: new Map([[3, true]]), isBusy: false };
  assert.is(whyNotPowerOff(3, view), null);
  const moved = answers.map((one, at) => (at === 2 ? { ...one, address: addressOf(3) } : one));
  assert.is(whyNotPowerOff(3, { ...view, answers: moved }), 'node 4 answers at its address');
});

test.run();
