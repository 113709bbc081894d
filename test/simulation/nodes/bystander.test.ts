/** A client that is slow, far, stopped or dead adds at most 50 ms to a write of other keys. */
// long: a simulated cluster for each protocol
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import { withoutMachine } from '../determinism-guard.ts';
import { atTask } from '../simulation.ts';
import { BystanderSimulation } from './bystander-simulation.ts';

const addedMsMax = 50;
const kernel = loadKernel();

for (const [seed, protocol] of (['two-phase', 'percolator', 'three-phase'] as const).entries()) {
  test(`a client in trouble holds up no writes of other keys: ${protocol}`, async () => {
    const { failure, addedMs } = await atTask(() => {
      return withoutMachine(() => new BystanderSimulation(seed, protocol, kernel).run());
    });
    const figures = [...addedMs]
      .map(([trouble, ms]) => `${trouble} ${ms.toFixed(0)} ms`)
      .join(', ');
    assert.not.ok(failure, `${failure}`);
    assert.ok(Math.max(...addedMs.values()) <= addedMsMax, `added to a put: ${figures}`);
  });
}

test.run();
