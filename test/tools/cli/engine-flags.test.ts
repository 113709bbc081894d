/** The engine's options as flags. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { optionTable, validateOptions } from '../../../src/runtime/config/index.ts';
import {
  demoEngineFlags,
  engineFlags,
  engineOptions,
} from '../../../src/tools/cli/common/engine-flags.ts';
import { environmentName } from '../../../src/tools/cli/common/flag.ts';
import { resolveSettings } from '../../../src/tools/cli/common/settings.ts';

test('every option that a person can decide is a flag, with the engine’s own variable', () => {
  for (const flag of engineFlags) {
    const option = optionTable.find(({ name }) => name === flag.key);
    const variable = `THEMIS_${option?.name.replace(/[A-Z]/g, '_$&').toUpperCase()}`;
    assert.is(environmentName(flag), variable, flag.key);
  }
  const keys = engineFlags.map(({ key }) => key);
  for (const name of ['durability', 'syncMode', 'kernel', 'recovery', 'segmentBytes']) {
    assert.ok(keys.includes(name), name);
  }
  assert.not.ok(keys.includes('location'));
});

test('what was given reaches the engine in a form that it accepts, and nothing else does', () => {
  const settings = resolveSettings(engineFlags, engineFlags, {
    flags: { durability: 'buffered', cacheBytes: '128MiB' },
    env: { THEMIS_COMPUTE_THREADS: '3' },
    files: [{ path: 'x', values: { metricsHost: '127.0.0.2' } }],
  });
  const options = engineOptions(settings);
  assert.equal(options, {
    durability: 'buffered',
    cacheBytes: 128 * 1024 ** 2,
    computeThreads: 3,
    metricsHost: '127.0.0.2',
  });
  assert.is(validateOptions('/x', options).cacheBytes, 128 * 1024 ** 2);
});

test('defaults are shown in the unit in which they are given', () => {
  const cache = engineFlags.find(({ key }) => key === 'cacheBytes');
  assert.is(cache?.defaultText, '64 MiB');
});

test('the demo takes no device, no node and no redundancy of anybody', () => {
  const keys = demoEngineFlags.map(({ key }) => key);
  const own = ['devices', 'spares', 'redundancy', 'redundancyByPrefix', 'inlineBytesMax'];
  const left = [
    ...own,
    'replicas',
    'shards',
    'archive',
    'archiveKeyFile',
    'archiveRetentionSeconds',
  ];
  for (const name of left) assert.not.ok(keys.includes(name), name);
  assert.is(keys.length, engineFlags.length - left.length);
});

test.run();
