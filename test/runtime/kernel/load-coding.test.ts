/**
 * The coding loader takes the best tier that works, apart from the checksum kernel, and never a
 * worse one in silence. How addons are found is load.test.ts's matter.
 */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isThemisError, messageOf } from '../../../src/runtime/base/index.ts';
import { loadCodingKernel, loadKernel } from '../../../src/runtime/kernel/index.ts';
import type { LoadOptions } from '../../../src/runtime/kernel/selection.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { fakeAddon } from './fake-addon.ts';

const own = ['portable', 'naive'];

function refusal(options: LoadOptions): string {
  try {
    loadCodingKernel(options);
  } catch (error) {
    assert.ok(isThemisError(error, 'THEMIS_KERNEL_UNAVAILABLE'), String(error));
    return messageOf(error);
  }
  return assert.unreachable('was not refused') as never;
}

test('forcing WebAssembly leaves the addon alone, even a fatal one', () => {
  const folder = temporaryFolder();
  const addonPath = join(folder, 'fatal.cjs');
  writeFileSync(addonPath, 'process.exit(86);');
  const { kernel, tiers } = loadCodingKernel({ force: 'wasm', addonPath });
  assert.is(kernel.name, 'wasm');
  assert.equal(tiers, ['wasm', ...own]);
});

test('a coder that computes wrongly is passed over loudly; checksums are as before', () => {
  const folder = temporaryFolder();
  const addonPath = fakeAddon(
    folder,
    [['sums', true]],
    [
      ['fast', false],
      ['slow', true],
    ],
  );
  const { kernel, reason, tiers } = loadCodingKernel({ addonPath });
  assert.is(kernel.name, 'addon/slow');
  assert.equal(tiers, ['addon/slow', ...own]);
  assert.match(reason, 'addon/future needs GFNI9, which this CPU lacks');
  assert.match(reason, 'addon/fast failed its self-test (3+2: verification is wrong)');
  assert.match(refusal({ addonPath, force: 'addon/fast' }), 'failed its self-test');
  assert.is(loadKernel({ addonPath }).kernel.name, 'addon/sums');
});

test('a plain CPU is named in the reason', () => {
  const folder = temporaryFolder();
  const addonPath = fakeAddon(folder, [['sums', true]]);
  const { reason } = loadCodingKernel({ addonPath });
  assert.is(reason, 'addon/fair: addon/future needs GFNI9, which this CPU lacks');
});

test('WebAssembly comes before the scalar tier, and is not tried beside vectors', () => {
  const cases = [
    { coders: ['quick', 'scalar'], tiers: ['addon/quick', 'addon/scalar'] },
    { coders: ['scalar'], tiers: ['wasm', 'addon/scalar'] },
  ];
  for (const { coders, tiers } of cases) {
    const folder = temporaryFolder();
    const sound = coders.map((name) => [name, true] as const);
    const addonPath = fakeAddon(folder, [['sums', true]], sound);
    assert.equal(loadCodingKernel({ addonPath }).tiers, [...tiers, ...own]);
    assert.equal(loadCodingKernel({ addonPath, force: 'wasm' }).tiers, ['wasm', ...own]);
  }
});

test.run();
