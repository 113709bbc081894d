/** Every row of the table of code probes is enforced: by its test file, or by a chaos scenario. */
import { readFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { probes } from '../../src/runtime/base/index.ts';
import { chaosScenarios } from '../../src/tools/chaos/index.ts';
import { probeTable } from './probe-table.ts';

test('a test or a scenario fails to pass without each probe', () => {
  const ofChaos = chaosScenarios.flatMap((scenario) => scenario.probes ?? []);
  const unguarded = probes.filter((probe) => {
    if (probeTable[probe] === 'chaos') return !ofChaos.includes(probe);
    const source = readFileSync(new URL(`../${probeTable[probe]}.test.ts`, import.meta.url));
    return !source.includes('testProbes(test, import.meta.url');
  });
  assert.equal(unguarded, []);
});

test.run();
