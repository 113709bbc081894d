/**
 * The loader takes the best kernel that works and never a worse one in silence. Addons that are
 * missing, broken or wrong are put in its way, as files and as whole installations.
 */

import { copyFileSync, cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isThemisError, messageOf } from '../../../src/runtime/base/index.ts';
import {
  type LoadedKernel,
  loadCodingKernel,
  loadKernel,
} from '../../../src/runtime/kernel/index.ts';
import type { LoadOptions } from '../../../src/runtime/kernel/selection.ts';
import { testAddon } from '../../fixtures/addon.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { addonFile } from './addon-file.ts';
import { fakeAddon } from './fake-addon.ts';

const portableUrl = new URL('../../../src/runtime/kernel/portable.ts', import.meta.url);
const best = loadKernel().tiers[0];

/** Calls the loader, which must refuse with THEMIS_KERNEL_UNAVAILABLE; returns the message. */
function refusal(
  options: LoadOptions,
  load: (options: LoadOptions) => unknown = loadKernel,
): string {
  try {
    load(options);
  } catch (error) {
    assert.ok(isThemisError(error, 'THEMIS_KERNEL_UNAVAILABLE'), String(error));
    return messageOf(error);
  }
  return assert.unreachable('was not refused') as never;
}

for (const load of [loadKernel, loadCodingKernel]) {
  test(`${load.name}: without options the best tier is taken, and the reason names it`, () => {
    const { kernel, reason, tiers } = load();
    assert.is(kernel.name, tiers[0]);
    assert.ok(reason.startsWith(`${kernel.name}: `), reason);
    assert.equal(tiers.slice(-2), ['portable', 'naive']);
  });

  test(`${load.name}: every tier that is listed can be forced, and no other`, () => {
    for (const tier of load().tiers) assert.is(load({ force: tier }).kernel.name, tier);
    assert.match(refusal({ force: 'addon/none' }, load), 'kernel addon/none cannot run here');
    assert.match(refusal({ force: '' }, load), 'portable, naive can.');
  });

  test(`${load.name}: \`addon\` forces its best tier, or is refused where there is none`, () => {
    if (addonFile === null) assert.match(refusal({ force: 'addon' }, load), 'does not exist');
    else assert.match(load({ force: 'addon' }).kernel.name, /^addon\//);
  });

  test(`${load.name}: forcing a TypeScript tier leaves the addon alone, even a fatal one`, () => {
    const folder = temporaryFolder();
    const addonPath = join(folder, 'fatal.cjs');
    writeFileSync(addonPath, 'process.exit(86);');
    for (const force of ['portable', 'naive']) {
      const { kernel, tiers } = load({ force, addonPath });
      assert.is(kernel.name, force);
      assert.equal([...tiers], ['portable', 'naive']);
    }
  });

  test(`${load.name}: an addon at a given path that does not exist is refused`, () => {
    const folder = temporaryFolder();
    assert.match(refusal({ addonPath: join(folder, 'absent.node') }, load), 'does not exist');
  });
}

test('a given path must work: corrupt and foreign files are refused', () => {
  const folder = temporaryFolder();
  const path = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  assert.match(refusal({ addonPath: path('corrupt.node', 'not ELF') }), 'does not load');
  assert.match(refusal({ addonPath: path('empty.node', '') }), 'does not load');
  assert.match(
    refusal({ addonPath: path('foreign.cjs', 'exports.hello = 1;') }),
    'is not the addon of this version',
  );
  const failing = path('failing.cjs', "throw new TypeError('broken inside');");
  assert.match(refusal({ addonPath: failing }), 'broken inside');
});

test('a tier that computes wrongly is passed over loudly, the next one is used', () => {
  const folder = temporaryFolder();
  const addonPath = fakeAddon(folder, [
    ['fast', false],
    ['slow', true],
  ]);
  const { kernel, reason, tiers } = loadKernel({ addonPath });
  assert.is(kernel.name, 'addon/slow');
  assert.equal([...tiers], ['addon/slow', 'portable', 'naive']);
  assert.match(reason, 'addon/fast failed its self-test');
  assert.match(refusal({ addonPath, force: 'addon/fast' }), 'failed its self-test');
});

test('when all tiers compute wrongly the portable kernel is used, loudly', () => {
  const folder = temporaryFolder();
  const addonPath = fakeAddon(folder, [['only', false]]);
  const { kernel, reason } = loadKernel({ addonPath });
  assert.is(kernel.name, 'portable');
  assert.match(reason, 'addon/only failed its self-test');
});

test('a plain CPU is named in the reason', () => {
  const folder = temporaryFolder();
  const addonPath = fakeAddon(folder, [['good', true]]);
  const { kernel, reason } = loadKernel({ addonPath });
  assert.is(kernel.name, 'addon/good');
  assert.is(reason, 'addon/good: addon/future needs AVX9, which this CPU lacks');
});

/** Copies the layers up to kernel into an installation of its own; returns its loader. */
async function install(folder: string): Promise<(options?: LoadOptions) => LoadedKernel> {
  const source = dirname(dirname(fileURLToPath(portableUrl)));
  for (const layer of ['base', 'config', 'io', 'kernel']) {
    cpSync(join(source, layer), join(folder, 'src/runtime', layer), { recursive: true });
  }
  writeFileSync(join(folder, 'package.json'), '{ "name": "themis-engine", "type": "module" }');
  const url = pathToFileURL(join(folder, 'src/runtime/kernel/load.ts')).href;
  const module: { loadKernel(options?: LoadOptions): LoadedKernel } = await import(url);
  return module.loadKernel;
}

function put(folder: string, place: string, content: string | null): void {
  mkdirSync(join(folder, place), { recursive: true });
  const path = join(folder, place, 'themis.node');
  if (content === null && addonFile !== null) copyFileSync(addonFile, path);
  else writeFileSync(path, content ?? '');
}

test('an installation without an addon is portable and says where it looked', async () => {
  const folder = temporaryFolder();
  const load = await install(folder);
  const { kernel, reason, tiers } = load();
  assert.is(kernel.name, 'portable');
  assert.equal([...tiers], ['portable', 'naive']);
  assert.match(reason, join('build', 'Release', 'themis.node'));
  assert.match(reason, join('prebuilds', `${process.platform}-${process.arch}`, 'themis.node'));
});

test('with a corrupt addon, checksums fall back to portable, and the reason says why', async () => {
  const folder = temporaryFolder();
  put(folder, 'build/Release', 'not a library');
  const load = await install(folder);
  const { kernel, reason } = load();
  assert.is(kernel.name, 'portable');
  assert.match(reason, 'does not load');
});

testAddon(
  'the prebuild is used where nothing was built, and past a broken build, loudly',
  async () => {
    const folder = temporaryFolder();
    put(folder, `prebuilds/${process.platform}-${process.arch}`, null);
    const load = await install(folder);
    assert.is(load().kernel.name, best);
    assert.not.match(load().reason, 'does not exist');
    put(folder, 'build/Release', 'not a library');
    const { kernel, reason } = load();
    assert.is(kernel.name, best);
    assert.match(reason, 'does not load');
  },
);

test.run();
