/** Without tools, an installation says why and goes on, and a release fails. A compile error fails both. */

import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { hasAddon, testAddon } from '../../fixtures/addon.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { testIf, testUnix } from '../../runner/skip.ts';
import { addonFile, root } from './addon-file.ts';

interface Outcome {
  readonly status: number | null;
  readonly output: string;
}

/** Runs the build in a copy of the checkout with an empty PATH. */
function buildWithoutTools(
  folder: string,
  env: Record<string, string>,
  [script, ...args]: readonly string[] = ['build.mjs'],
): Outcome {
  cpSync(join(root, 'native'), join(folder, 'native'), { recursive: true });
  cpSync(join(root, 'binding.gyp'), join(folder, 'binding.gyp'));
  if (!existsSync(join(folder, 'node_modules'))) {
    symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'), 'junction');
  }
  const empty = join(folder, 'empty');
  mkdirSync(empty, { recursive: true });
  const result = spawnSync(process.execPath, [join(folder, `native/${script}`), ...args], {
    cwd: folder,
    encoding: 'utf8',
    env: { PATH: empty, HOME: folder, ...env },
  });
  return { status: result.status, output: `${result.stdout}${result.stderr}` };
}

/** These tests link folders, and expect the tools of Unix to be missed. */

testUnix('without a compiler one line says so, and the installation goes on', () => {
  const folder = temporaryFolder();
  const { status, output } = buildWithoutTools(folder, {});
  assert.is(output, 'themis: no C++ compiler found, using the portable kernel\n');
  assert.is(status, 0);
  assert.is(existsSync(join(folder, 'build/Release/themis.node')), false);
});

testUnix('THEMIS_REQUIRE_NATIVE=1 turns that into a failure', () => {
  const folder = temporaryFolder();
  const { status, output } = buildWithoutTools(folder, { THEMIS_REQUIRE_NATIVE: '1' });
  assert.is(status, 1);
  assert.match(output, 'no C++ compiler found, and THEMIS_REQUIRE_NATIVE=1 forbids');
});

/** Each tool has a version, and fails at any work. */
const brokenTool = `#!/bin/sh
if [ "$1" = --version ]; then echo version 3.25.1; exit; fi
echo 'error: no matching function' >&2
exit 1
`;

for (const [builder, tools] of [
  ['CMake', ['g++', 'make', 'cmake']],
  ['node-gyp', ['c++', 'make', 'python3']],
] as const) {
  testUnix(`an addon that does not compile fails the installation, with ${builder}`, () => {
    const folder = temporaryFolder();
    const bin = join(folder, 'bin');
    mkdirSync(bin);
    for (const tool of tools) writeFileSync(join(bin, tool), brokenTool, { mode: 0o755 });
    const gyp = join(bin, 'node-gyp.cjs');
    writeFileSync(gyp, "console.error('error: no matching function'); process.exitCode = 1;");
    const { status, output } = buildWithoutTools(folder, { PATH: bin, npm_config_node_gyp: gyp });
    assert.match(output, /no matching function(.*\n)+themis: the addon did not compile/);
    assert.is(status, 1);
  });
}

testAddon('an addon newer than its sources is packed and not built again', () => {
  const built = addonFile ?? '';
  const folder = temporaryFolder();
  cpSync(join(root, 'native'), join(folder, 'native'), {
    recursive: true,
    preserveTimestamps: true,
  });
  mkdirSync(join(folder, 'build/Release'), { recursive: true });
  cpSync(built, join(folder, 'build/Release/themis.node'));
  cpSync(join(root, 'binding.gyp'), join(folder, 'binding.gyp'), { preserveTimestamps: true });
  const result = spawnSync(process.execPath, [join(folder, 'native/build.mjs')], {
    encoding: 'utf8',
    env: { PATH: folder, THEMIS_REQUIRE_NATIVE: '1' },
  });
  assert.is(`${result.stdout}${result.stderr}`, '');
  assert.is(result.status, 0);
  const platform = `${process.platform}-${process.arch}`;
  assert.ok(existsSync(join(folder, 'prebuilds', platform, 'themis.node')));
});

testUnix('a release is refused before it compiles, with every tool that is missing', () => {
  const { status, output } = buildWithoutTools(temporaryFolder(), {}, ['release.mjs']);
  assert.is(status, 1);
  for (const name of ['linux-x64', 'linux-arm64', 'win32-x64']) {
    assert.match(output, `no release: ${name}: no compiler found (Debian has it as g++-`);
  }
  for (const name of ['darwin-arm64', 'darwin-x64']) {
    assert.match(output, `no release: ${name}: no compiler found (zig 0.15.2`);
  }
  assert.match(output, /no CMake found(.*\n)+.*qemu-user/);
});

testUnix(
  'a tarball that lacks a promised platform, or has a bad file for macOS, is no release',
  () => {
    const folder = temporaryFolder();
    for (const name of ['linux-x64', 'darwin-x64']) {
      mkdirSync(join(folder, 'package/prebuilds', name), { recursive: true });
      writeFileSync(join(folder, 'package/prebuilds', name, 'themis.node'), 'no addon');
    }
    spawnSync('tar', ['-czf', 'half.tgz', 'package'], { cwd: folder });
    const env = { PATH: process.env['PATH'] ?? '' };
    assert.equal(buildWithoutTools(folder, env, ['release.mjs', 'half.tgz']), {
      status: 1,
      output: ['linux-arm64', 'win32-x64', 'darwin-arm64']
        .map((name) => `${name}: its addon is not in the tarball`)
        .concat('darwin-x64: its addon is no whole Mach-O file (its magic number is wrong)')
        .map((line) => `themis: no release: ${line}\n`)
        .join(''),
    });
  },
);

// `npm pack` refuses other functions, and takes too long for a test.
const onLinux = testIf(hasAddon && process.platform === 'linux', 'the addon and Linux');
onLinux('the addon calls only functions that a packed one may call', async () => {
  const { importsOf, unportable } = await import(join(root, 'native/portable.mjs'));
  const called = (importsOf(addonFile) as string[]).map((name) =>
    name.replace(/@.*|64(v(?=2))?/g, ''),
  );
  // A packed addon has the C++ runtime inside, and native/prebuild has `stat`.
  const runtime = /^(_Z|__cxa_|__libc_single_threaded$|__stack_chk_|__\w+_chk$|stat$)/;
  assert.equal(unportable(called.filter((name) => !runtime.test(name))), []);
});

test.run();
